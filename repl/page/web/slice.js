// Lets the person draw a line through links. The command line shows the command meanwhile, and runs it at the end.
import { $, set } from './dom.js'
import { pointsOf, wayBetween } from './layout.js'
import { pairsOf } from './links.js'
import { preview, run } from './shell.js'

/** @import { Point } from './layout.js' */
/** @import { Stage } from './picture.js' */

const leastLength = 8 // units; anything shorter is a click

/**
 * Reports on which side of the line from a to b a point is.
 * @type {(a: Point, b: Point, point: Point) => boolean}
 */
const isLeft = (a, b, point) => (b.x - a.x) * (point.y - a.y) - (b.y - a.y) * (point.x - a.x) > 0

/**
 * Returns the links that a line crosses.
 * @param {Point} start
 * @param {Point} stop
 * @param {Stage} stage
 */
const crossedBy = (start, stop, { frame, layout }) =>
  pairsOf(frame).filter(pair => {
    const [from, to] = pointsOf(layout, pair[0], pair[1])
    const points = [from, ...[0, 0.25, 0.5, 0.75, 1].map(wayBetween(layout, from, to)), to]
    return points.slice(1).some((b, i) => {
      const a = points[i]
      return isLeft(start, stop, a) !== isLeft(start, stop, b) && isLeft(a, b, start) !== isLeft(a, b, stop)
    })
  })

/**
 * Returns a partition if the links are all those between two sides, and otherwise a cut for each.
 * @param {string[][]} crossed
 * @param {string[]} names
 */
function commandFor(crossed, names) {
  const isCrossed = (/** @type {string} */ a, /** @type {string} */ b) =>
    crossed.some(pair => pair.includes(a) && pair.includes(b))
  const far = names.slice(1).filter(name => isCrossed(names[0], name))
  const near = names.filter(name => !far.includes(name))
  const isPartition =
    far.length > 0 && crossed.length === near.length * far.length && near.every(a => far.every(b => isCrossed(a, b)))
  return isPartition
    ? `partition ${near.join(' ')} | ${far.join(' ')}`
    : crossed.map(pair => `cut ${pair.join(' ')}`).join('; ')
}

/**
 * @param {SVGSVGElement} svg
 * @param {() => Stage | undefined} currentStage
 */
export function allowSlices(svg, currentStage) {
  /** @type {Point | undefined} */
  let start
  /** @type {string | undefined} Undefined until the line is long enough. */
  let command
  const pointOf = (/** @type {PointerEvent} */ event) =>
    new DOMPoint(event.clientX, event.clientY).matrixTransform(svg.getScreenCTM()?.inverse())
  const end = (/** @type {boolean} */ isFinished) => {
    set($('#slice'), { d: undefined })
    if (command !== undefined) preview('')
    if (isFinished && command) run(command)
    start = command = undefined
  }
  svg.addEventListener('pointerdown', event => {
    if (event.isPrimary && event.button === 0 && svg.classList.contains('sliceable')) start = pointOf(event)
  })
  svg.addEventListener('pointermove', event => {
    const stop = pointOf(event)
    const stage = currentStage()
    if (!start || !stage || (command === undefined && Math.hypot(stop.x - start.x, stop.y - start.y) < leastLength))
      return
    svg.setPointerCapture(event.pointerId)
    set($('#slice'), { d: `M${start.x} ${start.y}L${stop.x} ${stop.y}` })
    command = commandFor(crossedBy(start, stop, stage), [...stage.layout.places.keys()])
    preview(command)
  })
  addEventListener('pointerup', () => end(true))
  addEventListener('pointercancel', () => end(false))
  addEventListener('keydown', event => {
    if (event.key === 'Escape') end(false)
  })
}
