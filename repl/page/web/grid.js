// Chooses the columns of an arranged cluster. Its logs are the question, so they are shown whole, in narrow cells that
// have only the term. If they are too long even for that, their ends stay, because those decide the votes.
import { isGiven } from './arranged.js'
import { dataWidth, runsOf } from './columns.js'

/** @import { Columns, Run } from './columns.js' */
/** @import { Frame } from './frame.js' */

const widestCell = 44
const narrowestCell = 18 // it has room for two digits
const writeWidth = 72 // of the column of a write that the user has made
const mostWrites = 4 // that get such a column
export const votesWidth = 196
const mostForVotes = 1.5 * votesWidth // if the logs leave room, the votes get larger letters
const gap = 2

/**
 * Returns the indexes in the order in which they get a column: marks, the ends of the logs, the entries at which logs
 * begin to differ, and then all from the newest one back.
 * @param {Frame} frame
 * @param {number[]} marked
 */
function byImportance({ members }, marked) {
  const entries = members.flatMap(m => m.log)
  const termsAt = (/** @type {number} */ index) => new Set(entries.filter(e => e.index === index).map(e => e.term)).size
  const known = [...new Set(entries.map(e => e.index))].sort((a, b) => b - a)
  const ends = known.filter(index => members.some(m => m.last === index))
  const forks = known.filter(index => termsAt(index) > Math.max(1, termsAt(index - 1)))
  return { first: [...marked, ...ends, ...forks.reverse()], known }
}

/**
 * @param {Frame} frame
 * @param {Pick<import('./layout.js').Layout, 'logLeft' | 'logRight' | 'phone'>} layout
 * @param {number[]} marked Indexes that must have a column.
 * @param {boolean} wantsData
 * @returns {Columns}
 */
export function chooseGrid(frame, { logLeft, logRight, phone }, marked, wantsData) {
  const last = Math.max(0, ...frame.members.map(m => m.last))
  const { first, known } = byImportance(frame, marked)
  const isWrite = (/** @type {number} */ index) =>
    frame.members.some(m => m.log.some(e => e.index === index && !e.housekeeping && !isGiven(frame, e)))
  const writes = known.filter(isWrite).slice(0, mostWrites)

  /** @type {(shown: number[], wide: number[]) => Run[]} A fold of one entry would be no narrower than its cell. */
  const runsWith = (shown, wide) =>
    runsOf(shown, new Set(), last).map(run => {
      const isCell = run.kind === 'fold' ? run.from === run.to : !wide.includes(run.from)
      return isCell ? { ...run, kind: 'cell' } : run
    })
  /** @type {(runs: Run[], room: number) => number} Returns how wide cells and folds can be. */
  const cellWidthOf = (runs, room) => {
    const wide = runs.filter(run => run.kind === 'entry').length
    return (room + gap - wide * (writeWidth + gap)) / Math.max(1, runs.length - wide) - gap
  }
  /** @type {(shown: number[], wide: number[], room: number) => boolean} */
  const fits = (shown, wide, room) => cellWidthOf(runsWith(shown, wide), room) >= narrowestCell

  // The room for the votes is kept from the start, so that the logs do not move, unless the logs need it until then.
  let room = logRight - logLeft
  const hasVotes = !phone && (Boolean(frame.arranged?.votes.length) || fits(known, [], room - votesWidth))
  if (hasVotes) room -= votesWidth
  const isDataOfInterest = writes.length > 0 || frame.members.some(m => m.own)
  const hasData = wantsData && isDataOfInterest && fits(known, writes, room - dataWidth)
  if (hasData) room -= dataWidth

  let shown = fits(known, [], room) ? known : []
  /** @type {number[]} */
  let wide = []
  const tryToShow = (/** @type {number} */ index) => {
    if (fits([...shown, index], wide, room)) shown = [...shown, index]
  }
  first.forEach(tryToShow)
  for (const index of writes) {
    if (fits([...shown, index], [...wide, index], room)) [shown, wide] = [[...shown, index], [...wide, index]]
  }
  known.forEach(tryToShow)

  const runs = runsWith(shown, wide)
  const cellWidth = Math.min(widestCell, cellWidthOf(runs, room))
  let x = logLeft
  const columns = runs.map(run => {
    const column = { ...run, x, width: run.kind === 'entry' ? writeWidth : cellWidth }
    x += column.width + gap
    return column
  })
  const spare = hasVotes ? Math.max(0, Math.min(mostForVotes - votesWidth, logLeft + room - x)) : 0
  const votesX = hasVotes ? logRight - votesWidth - spare + 14 : 0
  return { columns, gap, dataX: hasData ? logLeft + room - spare + 15 : 0, votesX }
}
