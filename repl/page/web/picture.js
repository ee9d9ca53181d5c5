// The picture: the client, the nodes with their lanes, and the messages between them.
import { drawClient } from './client.js'
import { chooseColumns } from './columns.js'
import { $, set } from './dom.js'
import { drawLegends } from './figure.js'
import { moveFocusWithin } from './focus.js'
import { followedKey } from './follow.js'
import { hides, markedIndexes } from './frame.js'
import { chooseGrid } from './grid.js'
import { drawBands, drawHead, drawLane } from './lanes.js'
import { Room, arrange, arrangeOnPhone } from './layout.js'
import { drawLinks, drawSliceHint, drawSplit } from './links.js'
import { drawMessages } from './messages.js'
import { drawNode } from './nodes.js'
import { compact } from './panes.js'
import { flightsAt, isPast } from './playback.js'
import { drawQuotedLogs, heightOnPhone } from './quoted.js'
import { h, render } from './render.js'
import { allowSlices } from './slice.js'

/** @import { Flight, Moment } from './playback.js' */
/**
 * @typedef {object} Stage What all parts of one drawing share.
 * @property {Moment} frame
 * @property {number} time
 * @property {Flight[]} flights
 * @property {import('./layout.js').Layout} layout
 * @property {import('./columns.js').Columns} columns
 * @property {Room} room
 * @property {boolean} fields The names of figure 2 are shown.
 * @property {boolean} isWelcome This is the first screen.
 * @property {boolean} isPast
 */

const mostForKey = 200 // the width of the column of a followed key
const welcomeLinger = 2200 // ms for which the first screen keeps a heartbeat, so that its name can be read

/** @type {SVGSVGElement} */ const svg = $('#picture')
/** @type {SVGGElement} */ const still = $('#still')
/** @type {SVGGElement} */ const moving = $('#messages')

/** @type {Stage | undefined} That of the last drawing, without its messages. */
let stage

/** @type {import('./render.js').Content} The lines that split the network. Their words lie above the messages. */
let split

/**
 * @param {Moment} frame
 * @param {boolean} fields The names of figure 2 need tall lanes.
 */
function layoutFor({ members, arranged, quoted_logs: quoted }, fields) {
  const names = members.map(m => m.name)
  const { width, height } = svg.getBoundingClientRect()
  const growth = parseFloat(getComputedStyle(document.documentElement).fontSize) / 10
  // In a large window the picture grows half as much as the text around it, so that the logs show more entries.
  const unit = document.body.classList.contains('projector') ? growth : (1 + growth) / 2
  const wantedHeight = innerHeight > innerWidth ? 0.45 * innerHeight : innerHeight - 60
  const layout = compact.matches
    ? arrangeOnPhone(names, width, fields ? Infinity : wantedHeight, Boolean(arranged))
    : arrange(names, width, height, unit, Boolean(arranged))
  if (layout.phone && quoted.length) layout.height = heightOnPhone(quoted)
  set(svg, { viewBox: `0 0 ${layout.width.toFixed(1)} ${layout.height.toFixed(1)}` })
  svg.style.height = layout.phone ? `${layout.height}px` : ''
  return layout
}

/**
 * A followed key always has its column, and the logs get the rest.
 * @param {Moment} frame
 * @param {import('./layout.js').Layout} layout
 */
function columnsFor(frame, layout) {
  const marked = markedIndexes(frame)
  if (followedKey()) {
    const logRight = layout.logRight - Math.min(mostForKey, 0.45 * (layout.logRight - layout.logLeft))
    return { ...chooseColumns(frame, { ...layout, logRight }, marked, false), dataX: logRight + 15 }
  }
  const choose = frame.arranged && !frame.busy ? chooseGrid : chooseColumns
  return choose(frame, layout, marked, !layout.phone && !hides(frame, 'data'))
}

/**
 * Draws all but the messages.
 * @param {Moment} frame
 * @param {number} time
 * @param {{fields: boolean, isWelcome: boolean}} options
 */
export function drawPicture(frame, time, options) {
  if (!svg.checkVisibility()) return
  const layout = layoutFor(frame, options.fields)
  if (frame.quoted_logs.length) {
    stage = undefined
    svg.classList.remove('sliceable')
    render(moving)
    render(still, drawQuotedLogs(frame.quoted_logs, layout))
    return
  }
  const columns = columnsFor(frame, layout)
  const now = (stage = {
    ...options,
    frame,
    time,
    layout,
    columns,
    flights: flightsAt(time),
    room: new Room(layout),
    isPast: isPast(),
  })

  // What is described first takes its room first.
  const nodes = frame.members.map(m => drawNode(m, now))
  const client = drawClient(now)
  const head = [drawHead(now), drawLegends(now)]
  const lanes = frame.members.map(m => drawLane(m, now))
  split = drawSplit(now)
  const links = drawLinks(now)
  const layers = { bands: drawBands(now), links, hint: drawSliceHint(now), client, nodes, head, lanes }
  render(
    still,
    Object.entries(layers).map(([key, content]) => h('g', { key }, content)),
  )
  svg.classList.toggle('sliceable', frame.playground && !isPast())
}

/**
 * Draws the messages where they are at a time, and reports whether some are moving.
 * @param {number} time
 */
export function drawMotion(time) {
  if (!stage) return false
  const room = new Room(stage.layout)
  const flights = flightsAt(time, stage.isWelcome ? welcomeLinger : undefined)
  room.taken = [...stage.room.taken]
  render(moving, drawMessages({ ...stage, time, flights, room }), h('g', { key: 'split' }, split))
  return flights.some(m => time < m.arrives)
}

moveFocusWithin(svg)
allowSlices(svg, () => stage)
