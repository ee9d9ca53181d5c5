// Draws messages as arrows that grow from their senders and carry their content. A held one stops on the way, and a
// lost one ends in a cross.
import { colorOf } from './colors.js'
import { showMessage } from './details.js'
import { messagesWith, phrasesOf } from './excerpt.js'
import { holds, linkOf, memberOf } from './frame.js'
import { crowd, pathOf, pointsOf, wayBetween } from './layout.js'
import { partUpToCut } from './links.js'
import { fitted, widthOf } from './measure.js'
import { nextOf } from './controls.js'
import { classes, h } from './render.js'
import { arrowhead, clickable, path, rect, text } from './svg.js'
import { wordsOf } from './words.js'

/** @import { Message } from './types.js' */
/** @import { Point } from './layout.js' */
/** @import { Stage } from './picture.js' */
/**
 * @typedef {object} Arrow
 * @property {Message} message
 * @property {number} part How far it has got, from 0 to 1.
 * @property {'moving' | 'lost' | 'next' | 'held' | 'blocked'} state A blocked one is held on a link that is cut.
 * @property {number} behind How many more are held on its link.
 * @property {boolean} [isSpokenOf] By the step of a lesson.
 */

const heldAt = 0.8 // of the way
const ranks = { moving: 0, next: 1, lost: 2, held: 3, blocked: 4 } // who gets a link, and the room for a label
// A label tries these parts of its way. It first tries to stand beside the arrow, and then on it, shifted by these parts
// of its width and its height.
const labelParts = [0.4, 0.5, 0.3, 0.6, 0.2, 0.1, 0.7, 0.8, 0.9]
const shifts = [0, 0.25, -0.25, 0.48, -0.48].flatMap(right => [0, -0.4, 0.4].map(down => [right, down]))
// Between crowded nodes, a label that a lesson speaks of also tries these.
const farShifts = [-0.8, -1.1].flatMap(right => [0, 0.6, -0.6].map(down => [right, down]))
const widestLabel = 132
const clearance = 8 // between a label and an arrow, whose head is wider than its shaft
const arrowParts = Array.from({ length: 21 }, (_, i) => i / 20) // the points of an arrow that a label avoids
const stillness = matchMedia('(prefers-reduced-motion: reduce)')

/** @type {Map<string, number>} The place that the label of each link has had, so that labels do not jump. */
const lastPlaces = new Map()

/** @param {Message} m */
const directionOf = m => `${m.from} ${m.to}`

/** @param {Message} m */
const isHeartbeat = m => m.kind === 'heartbeat'

/**
 * Returns the fields of figure 2 by which the receiver of a request judges it.
 * @param {Message} m
 */
function checkedFields({ fields: { prevLogIndex, prevLogTerm, lastLogIndex, lastLogTerm } }) {
  if (prevLogIndex !== undefined) return `prevLog ${prevLogIndex}, term ${prevLogTerm}`
  if (lastLogTerm !== undefined) return `lastLog ${lastLogIndex}, term ${lastLogTerm}`
  return lastLogIndex === undefined ? '' : `lastLogIndex ${lastLogIndex}`
}

/**
 * Returns one arrow for each direction of a link, the most important one first: the message that moves there, or else
 * the held one that a lesson speaks of, or else the first one that is held.
 * @param {Stage} stage
 * @returns {Arrow[]}
 */
function arrowsOf(stage) {
  const { frame, flights, time, layout } = stage
  const next = nextOf(frame)
  const spoken = messagesWith(frame.held, phrasesOf(frame))
  const isDrawn = (/** @type {Message} */ m) =>
    // What a paused process sends does not leave it.
    layout.places.has(m.from) && layout.places.has(m.to) && memberOf(frame, m.from)?.state !== 'paused'
  const isCut = (/** @type {Message} */ m) => linkOf(frame, m.from, m.to)?.cut
  /** @type {Arrow[]} */
  const moving = flights
    .filter(isDrawn)
    .toReversed()
    .map(m => {
      const passed =
        stillness.matches || (m.was_held && m.isLost) ? 1 : Math.min(1, (1.3 * (time - m.sent)) / (m.arrives - m.sent))
      const end = isCut(m) ? partUpToCut(m.from, m.to, stage) : m.isLost ? heldAt : 1
      const begin = Math.min(end, m.was_held ? heldAt : 0.1)
      return {
        message: m,
        part: begin + (end - begin) * passed * (2 - passed),
        state: m.isLost && passed === 1 ? 'lost' : 'moving',
        behind: 0,
      }
    })
  /** @type {Arrow[]} */
  const held = [...Map.groupBy(frame.held.filter(isDrawn), directionOf).values()].map(all => {
    const named = all.find(m => spoken.includes(m))
    const message = named ?? all.find(m => m === next) ?? all.find(m => !isHeartbeat(m)) ?? all[0]
    const behind = all.filter(m => m !== message && !isHeartbeat(m)).length
    if (isCut(message)) return { message, part: partUpToCut(message.from, message.to, stage), state: 'blocked', behind }
    return { message, part: heldAt, state: message === next ? 'next' : 'held', behind, isSpokenOf: Boolean(named) }
  })
  const rank = (/** @type {Arrow} */ a) => ranks[a.state] + (a.state !== 'next' && isHeartbeat(a.message) ? 10 : 0)
  const age = (/** @type {Arrow} */ a) => (a.state === 'held' ? -(a.message.id ?? 0) : 0)
  const isAside = (/** @type {Arrow} */ a) => Number(!a.isSpokenOf && rank(a) > ranks.moving)
  const all = [...moving, ...held].sort((a, b) => isAside(a) - isAside(b) || rank(a) - rank(b) || age(a) - age(b))
  return [...Map.groupBy(all, a => directionOf(a.message)).values()].map(([first]) => first)
}

/**
 * Returns the forms of an arrow's label, the largest first. Each form is a list of lines.
 * @param {Arrow} arrow
 * @param {Stage} stage
 */
function labelsOf({ message, state, behind }, { frame, fields, isWelcome }) {
  const [name, ...content] = wordsOf(message, frame)
  const checked = fields ? checkedFields(message) : ''
  const body = { words: fitted(content, widestLabel, 13, true), size: 13, look: 'bold' }
  if (linkOf(frame, message.from, message.to)?.cut) return [] // the arrow is too short for a label
  if (!name) return isWelcome || state === 'next' ? [[{ ...body, size: 12, look: 'term bold' }]] : []
  const title = { words: behind ? `${name} +${behind}` : name, size: 12, look: 'term bold' }
  return [
    ...(checked ? [[title, body, { words: checked, size: 12, look: 'soft' }]] : []),
    [title, body],
    [{ ...body, size: 12 }],
  ]
}

/**
 * Returns the shifts that put a label next to an arrow. It touches an upright arrow with an edge, and a slanted one
 * with a corner.
 * @param {(part: number) => Point} way
 * @param {number} side See drawLabel. With 0, both sides are tried.
 * @param {number} width
 * @param {number} height
 */
function shiftsBeside(way, side, width, height) {
  const [from, to] = [way(0), way(1)]
  const slant = Math.sign(Math.round(to.x - from.x) * (to.y - from.y))
  const right = 0.5 + clearance / width
  const down = -slant * (0.5 + clearance / height / 2)
  const bothSides = slant ? [1, -1] : [-1, 1] // the outside of the curve comes first
  return (side ? [side] : bothSides).map(sign => [sign * right, sign * down])
}

/**
 * Draws the label of an arrow on its way or beside it, in the largest form for which there is room.
 * @param {Arrow} arrow
 * @param {(part: number) => Point} way
 * @param {number} side 1 or -1 if another arrow comes the other way, and the label should keep to the right or left.
 * @param {{own: Point[], others: Point[]}} points On the arrows of its own link, and of the others. It covers its own
 *   if it must, and the others only as a last resort, because it then seems to belong to them.
 * @param {Stage} stage
 */
function drawLabel(arrow, way, side, { own, others }, stage) {
  const link = directionOf(arrow.message)
  const isCrowded = arrow.isSpokenOf && stage.layout.places.size > crowd
  for (const lines of labelsOf(arrow, stage)) {
    const width = Math.max(...lines.map(l => widthOf(l.words, l.size, true))) + 14
    const height = lines.length * 15 + 7
    const beside = shiftsBeside(way, side, width, height)
    const elsewhere = [...(side ? [[side * 0.48, 0]] : []), ...shifts, ...(isCrowded ? farShifts : [])]
    // Anywhere else, the largest form would leave no room for the label of the opposed arrow.
    const allShifts = side && lines.length > 2 ? beside : [...beside, ...elsewhere]
    const boxes = allShifts.flatMap(([right, down]) =>
      labelParts.map(way).map(p => ({ x: p.x + right * width, y: p.y + down * height, width, height })),
    )
    const last = boxes[lastPlaces.get(link) ?? 0] ?? boxes[0] // there were more places beside an opposed arrow
    const wanted = [...boxes.slice(0, 1), last, ...boxes]
    /** @type {(points: Point[]) => (box: Point) => boolean} */
    const avoids = points => b =>
      points.every(p => Math.abs(p.x - b.x) > width / 2 + 4 || Math.abs(p.y - b.y) > height / 2 + 4)
    const clearOfOthers = wanted.filter(avoids(others))
    const box = stage.room.find([...clearOfOthers.filter(avoids(own)), ...clearOfOthers, ...wanted])
    if (!box) continue
    lastPlaces.set(link, boxes.indexOf(box))
    const top = box.y - height / 2
    return [
      rect(box.x - width / 2, top, width, height, lines.length > 1 ? 9 : 11, 'box'),
      lines.map((l, i) => text(box.x, top + 15.5 + i * 15, l.size, `middle ${l.look}`, l.words)),
    ]
  }
  return undefined
}

/** @param {Stage} stage */
export function drawMessages(stage) {
  const { layout, frame, room } = stage
  const arrows = arrowsOf(stage)
  const drawn = arrows.map(arrow => {
    const { from, to } = arrow.message
    const isOpposed = arrows.some(({ message }) => message.from === to && message.to === from)
    const way = wayBetween(layout, ...pointsOf(layout, from, to), isOpposed ? 7 : 0)
    // The head stays in view.
    if (arrow.state !== 'moving') room.take({ ...way(arrow.part - 0.03), width: 10, height: 10 })
    return { arrow, way, side: isOpposed ? Math.sign(way(0).y - way(1).y) : 0, key: `${from} ${to}` }
  })
  // At other times it would take the clicks that are meant for its link.
  const canBeClicked = holds(frame) || stage.isPast
  // Between crowded nodes, several labels would cover the arrows, so only the most important arrow has one.
  const isCrowded = layout.places.size > crowd
  const labels = drawn.map(({ arrow, way, side }) => {
    const { from, to } = arrow.message
    const own = drawn.filter(d => d.key === `${from} ${to}` || d.key === `${to} ${from}`)
    const points = {
      own: own.flatMap(d => arrowParts.map(d.way)),
      others: drawn.filter(d => !own.includes(d)).flatMap(d => arrowParts.map(d.way)),
    }
    const isMinor = (arrow.state === 'held' && arrows.some(a => a.isSpokenOf)) || (isCrowded && arrow !== arrows[0])
    const distracts = isMinor && !arrow.isSpokenOf
    return !layout.phone && !distracts && drawLabel(arrow, way, side, points, stage)
  })
  /** @type {(arrow: Arrow) => import('./render.js').Attributes} */
  const attributes = ({ message: m, state, isSpokenOf }) => ({
    class: classes(
      'message',
      state,
      (isHeartbeat(m) || state === 'blocked') && 'thin',
      m.response && 'response',
      isSpokenOf && 'spoken',
    ),
    ...colorOf(m.term),
    onclick: canBeClicked && (() => showMessage(m)),
  })
  return [
    h(
      'g',
      { key: 'arrows' },
      drawn.map(({ arrow, way, key }) => {
        const { message: m, part, state } = arrow
        const tip = way(part)
        const label = `${state === 'moving' ? 'Message' : `Message, ${state}`}, ${m.from} to ${m.to}: ${m.text}`
        return h(
          'g',
          { key, ...(canBeClicked && clickable(label, () => showMessage(m))), ...attributes(arrow) },
          arrow.isSpokenOf && path(pathOf(way, part), 'pen'),
          path(pathOf(way, Math.max(0, part - 0.02)), 'shaft'),
          state === 'lost'
            ? path(`M${tip.x - 7} ${tip.y - 7}l14 14m0-14l-14 14`, 'cross')
            : arrowhead(way(part - 0.02), tip, isHeartbeat(m) || state === 'blocked' ? 0.8 : 1),
        )
      }),
    ),
    h(
      'g',
      { key: 'labels' },
      drawn.map(({ arrow, key }, i) => labels[i] && h('g', { key, ...attributes(arrow) }, labels[i])),
    ),
  ]
}
