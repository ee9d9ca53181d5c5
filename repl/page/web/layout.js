// Where things stand in the picture. Each member has a lane. The nodes stand on a curve that opens to the left, so that
// links cross no log. On a phone they form a column. There and in a crowd, links bend around the nodes.
//
// A unit is a pixel at 1280 by 720. A larger window has larger units.

/** @typedef {{x: number, y: number}} Point */
/** @typedef {{x: number, y: number, width: number, height: number}} Box Its x and y are those of its middle. */
/**
 * @typedef {object} Layout
 * @property {number} width
 * @property {number} height
 * @property {number} scale Pixels for each unit.
 * @property {boolean} phone
 * @property {Map<string, Point & {textX: number}>} places The middle of each node, and where its words begin.
 * @property {number} radius Of a node with its ring.
 * @property {number} pitch The distance between two lanes.
 * @property {number} laneHeight
 * @property {number} entryHeight
 * @property {boolean} hasMarkLabels There is room for words above and below each log.
 * @property {number} headY The baseline of the indexes.
 * @property {number} logLeft
 * @property {number} logRight
 */

export const crowd = 5 // of more members, a straight link would cross the nodes between its ends
export const clientX = 60
export const tallEntry = 54 // from this height on, an entry has three lines
export const tallestEntry = 70 // this one has room for four

export const captionHeight = 18 // of the line below the logs of an arranged cluster

const curveLeft = 158
const textWidth = 114
const markRows = 34 // one row above a log, and one below
const leastPitch = 52
const leastPitchOfCells = 44
const leastWidth = 860
const tallPhonePitch = 108

/**
 * @param {string[]} names
 * @param {number} pixelsWide
 * @param {number} pixelsHigh
 * @param {number} unit Pixels for each unit, if there is enough room.
 * @param {boolean} [hasCells] The cluster is arranged. Its logs need more width and less height, and have a caption.
 * @returns {Layout}
 */
export function arrange(names, pixelsWide, pixelsHigh, unit, hasCells = false) {
  const count = Math.max(names.length, 1)
  const top = 28
  const bottom = hasCells ? captionHeight : 0
  const leastHeight = top + count * (hasCells ? leastPitchOfCells : leastPitch) + bottom
  const scale = Math.max(0.05, Math.min(unit, pixelsWide / leastWidth, pixelsHigh / leastHeight))
  const width = pixelsWide / scale
  const height = pixelsHigh / scale
  const pitch = Math.min(150, (height - top - bottom) / count)
  const hasMarkLabels = pitch >= 40 + markRows
  const entryHeight = Math.min(tallestEntry, pitch - (hasMarkLabels ? markRows : 16))
  const laneHeight = Math.min(84, Math.max(pitch - 24, entryHeight + 8))
  const radius = Math.min(31, pitch * 0.36)
  const deepest = hasCells ? 94 : 160
  const depth = count < 3 ? 0 : Math.min(deepest, width * 0.17) + Math.max(0, width - 1000) * 0.15
  const points = names.map((_, i) => {
    const across = count === 1 ? 0 : (2 * i) / (count - 1) - 1
    return { x: curveLeft + depth * (1 - across * across), y: top + (i + 0.5) * pitch }
  })
  const places = new Map(points.map((p, i) => [names[i], { ...p, textX: clearOfLinks(p, points, radius, laneHeight) }]))
  const logLeft = Math.max(curveLeft + 130, ...[...places.values()].map(p => p.textX)) + textWidth
  return {
    width,
    height,
    scale,
    phone: false,
    places,
    radius,
    pitch,
    laneHeight,
    entryHeight,
    hasMarkLabels,
    headY: 21,
    logLeft,
    logRight: width - 26,
  }
}

/**
 * Returns where the words of a node can begin, to the right of its links.
 * @param {Point} node
 * @param {Point[]} all
 * @param {number} radius
 * @param {number} laneHeight
 */
function clearOfLinks(node, all, radius, laneHeight) {
  const reach = all.filter(p => p.x > node.x + 1).map(p => ((p.x - node.x) / Math.abs(p.y - node.y)) * laneHeight * 0.4)
  return node.x + Math.max(radius, ...reach) + 12
}

/**
 * @param {string[]} names
 * @param {number} width
 * @param {number} wantedHeight If tall lanes would exceed it, the lanes are low, and have no words above and below.
 * @param {boolean} [hasCells] The cluster is arranged. Its lanes can be lower still, and have a caption.
 * @returns {Layout}
 */
export function arrangeOnPhone(names, width, wantedHeight, hasCells = false) {
  const count = Math.max(names.length, 1)
  const top = 46
  const hasMarkLabels = count <= 3 && top + count * tallPhonePitch <= wantedHeight
  const lowPitch = hasCells && count > 3 ? (count <= 5 ? 56 : leastPitchOfCells) : count <= 5 ? 68 : 56
  const pitch = hasMarkLabels ? tallPhonePitch : lowPitch
  const height = top + count * pitch + (hasCells ? captionHeight : 0)
  const entryHeight = hasMarkLabels ? tallEntry : Math.max(20, pitch - 28)
  const y = (/** @type {number} */ i) => top + i * pitch + (hasMarkLabels ? 34 : 20) + entryHeight / 2
  return {
    width,
    height,
    scale: 1,
    phone: true,
    pitch,
    entryHeight,
    hasMarkLabels,
    laneHeight: Math.max(pitch - 4, entryHeight + 22),
    places: new Map(names.map((name, i) => [name, { x: 48, y: y(i), textX: 84 }])),
    radius: Math.min(22, Math.max(17, pitch / 3)),
    headY: 40,
    logLeft: 86,
    logRight: width - 10,
  }
}

/**
 * Returns the top of a member's lane.
 * @param {Layout} layout
 * @param {Point} place
 */
export const laneTop = ({ phone, hasMarkLabels, entryHeight, laneHeight }, { y }) =>
  phone ? y - entryHeight / 2 - (hasMarkLabels ? 34 : 20) : y - laneHeight / 2

/**
 * Returns the places of two members that the layout has.
 * @param {Layout} layout
 * @param {string} a
 * @param {string} b
 */
export const pointsOf = ({ places }, a, b) =>
  /** @type {[Point, Point]} */ (/** @type {unknown} */ ([places.get(a), places.get(b)]))

/**
 * Returns the way from one node to another, as a function from 0 to 1. It begins and ends outside of their rings.
 * @param {Layout} layout
 * @param {Point} a
 * @param {Point} b
 * @param {number} [aside] Keeps the two directions apart.
 * @returns {(part: number) => Point}
 */
export function wayBetween({ phone, pitch, places, radius }, a, b, aside = 0) {
  const length = Math.hypot(b.x - a.x, b.y - a.y)
  const x = (b.x - a.x) / length
  const y = (b.y - a.y) / length
  const skipped = Math.round(Math.abs(b.y - a.y) / pitch) - 1
  const bendAround = phone ? Math.min(42, radius + 6 + 4 * skipped) : places.size > crowd ? radius : 0
  const bend = skipped > 0 ? bendAround : 0
  const gap = ((radius + 3) / length) * (bend ? 0.8 : 1)
  return part => {
    const t = gap + part * (1 - 2 * gap)
    return { x: a.x + x * length * t - y * aside - bend * 4 * t * (1 - t), y: a.y + y * length * t + x * aside }
  }
}

/**
 * Returns the SVG path of a way up to a part of it.
 * @param {(part: number) => Point} way
 * @param {number} [end]
 */
export function pathOf(way, end = 1) {
  const [p, m, q] = [0, end / 2, end].map(way)
  const round = (/** @type {number} */ n) => n.toFixed(1)
  const control = [2 * m.x - (p.x + q.x) / 2, 2 * m.y - (p.y + q.y) / 2]
  return `M${round(p.x)} ${round(p.y)}Q${control.map(round).join(' ')} ${round(q.x)} ${round(q.y)}`
}

/** Keeps labels from covering each other, or anything else. */
export class Room {
  /** @type {Box[]} */
  taken = []

  /** @param {Layout} layout */
  constructor(layout) {
    this.layout = layout
  }

  /** @param {Box} box */
  take(box) {
    this.taken.push(box)
  }

  /**
   * Takes the first of some places that is free, and returns it.
   * @param {Box[]} boxes
   */
  find(boxes) {
    const { logLeft, height } = this.layout
    const gap = 2
    /** @type {(a: Box, b: Box) => boolean} */
    const overlap = (a, b) =>
      Math.abs(a.x - b.x) < (a.width + b.width) / 2 + gap && Math.abs(a.y - b.y) < (a.height + b.height) / 2 + gap
    const isInside = (/** @type {Box} */ b) =>
      b.x > b.width / 2 && b.x + b.width / 2 < logLeft - 8 && b.y > b.height / 2 && b.y + b.height / 2 < height
    const free = boxes.find(box => isInside(box) && !this.taken.some(other => overlap(box, other)))
    if (free) this.take(free)
    return free
  }
}
