// Chooses the columns of the logs. An index has the same column in all lanes. What does not fit is folded: first the
// old entries that all logs share, then the data column goes, then housekeeping folds, and then entries narrow.
import { entryAt, isRunning } from './frame.js'

/** @import { Member } from './frame.js' */
/** @import { Moment } from './playback.js' */
/** @typedef {{from: number, to: number, isFold: boolean, x: number, width: number}} Column Its x is its left edge. */
/** @typedef {{columns: Column[], gap: number, dataX: number}} Columns Without a data column, dataX is 0. */
/**
 * @typedef {{index: number, isNews: boolean, isWrite: boolean, isConflict: boolean}} Item An index at which some entry
 *   is known.
 */

const widest = 124
const wide = 100
const narrow = 80
const narrowest = 52
const dataWidth = 112

/**
 * Returns the last index up to which all logs are known to be the same.
 * @param {Member[]} members
 */
function sharedUpTo(members) {
  const agree = (/** @type {number} */ index) => new Set(members.flatMap(m => entryAt(m, index)?.term ?? [])).size <= 1
  let index = Math.min(...members.map(m => m.last))
  while (!agree(index)) index--
  return index
}

/**
 * Returns the indexes that could have a column. One is news if the logs differ or have just differed there, or if a
 * member is still applying it.
 * @param {Moment} frame
 * @returns {Item[]}
 */
function itemsOf(frame) {
  const members = frame.members.filter(m => m.last > 0)
  if (!members.length) return []
  const applying = members.filter(m => isRunning(m) && m.applied > 0)
  const settled = Math.min(
    sharedUpTo(members),
    ...frame.disputed.map(index => index - 1),
    ...applying.map(m => m.applied),
  )
  const byIndex = Map.groupBy(
    members.flatMap(m => m.log),
    e => e.index,
  )
  const items = [...byIndex]
    .sort(([a], [b]) => a - b)
    .map(([index, entries]) => ({
      index,
      isNews: index > settled,
      isWrite: entries.some(e => !e.housekeeping),
      isConflict: frame.disputed.includes(index) || entries.some(e => e.term !== entries[0].term),
    }))
  const first = items.findIndex(item => item.isNews || item.isWrite) // what comes before has set the cluster up
  return first < 0 ? [] : items.slice(first)
}

/**
 * Gives some indexes a column each, and each run of the others one fold.
 * @param {Iterable<number>} shown
 * @param {number} last
 */
function runsOf(shown, last) {
  const runs = []
  let next = 1
  for (const index of [...new Set(shown)].sort((a, b) => a - b)) {
    if (index > next) runs.push({ from: next, to: index - 1, isFold: true })
    runs.push({ from: index, to: index, isFold: false })
    next = index + 1
  }
  return next <= last ? [...runs, { from: next, to: last, isFold: true }] : runs
}

/**
 * @param {Moment} frame
 * @param {import('./layout.js').Layout} layout
 * @param {number[]} marked Indexes that must have a column.
 * @param {boolean} wantsData
 * @returns {Columns}
 */
export function chooseColumns(frame, { logLeft, logRight, phone }, marked, wantsData) {
  const last = Math.max(0, ...frame.members.map(m => m.last))
  const gap = phone ? 5 : 8
  const foldWidth = phone ? 26 : 46
  const whole = logRight - logLeft
  if (frame.busy || frame.status_only) {
    // one wide fold, whose numbers run
    const width = Math.min(whole, 250)
    const dataX = wantsData && whole >= width + dataWidth ? logLeft + width + 2 * gap : 0
    return { columns: [{ from: 1, to: last, isFold: true, x: logLeft, width }], gap, dataX }
  }

  /** @type {(shown: number[], room: number) => number} Returns how wide entries can be. */
  const widthWith = (shown, room) => {
    const runs = runsOf(shown, last)
    const folds = runs.filter(r => r.isFold).length
    return (room - folds * foldWidth - (runs.length - 1) * gap) / Math.max(runs.length - folds, 1)
  }
  const items = itemsOf(frame)
  const indexes = (/** @type {Item[]} */ some) => some.map(item => item.index)
  const news = items.filter(item => item.isNews)
  const old = items.filter(item => !item.isNews).reverse()
  const all = [...marked, ...indexes(news)]
  const writes = [...marked, ...indexes(news.filter(item => item.isWrite))]
  const conflicts = [...marked, ...indexes(news.filter(item => item.isConflict))]
  const newest = indexes(news).reverse()
  const plans = [
    { needed: all, room: wantsData ? whole - dataWidth : -1, least: wide },
    { needed: all, room: whole, least: narrow },
    { needed: [...writes, ...conflicts], room: whole, least: narrow, optional: newest },
    // A log that is only short needs no narrow entries.
    { needed: conflicts, room: whole, least: narrow, optional: newest },
    { needed: marked, room: whole, least: narrowest, optional: [...conflicts, ...writes, ...newest] },
  ]
  const plan = plans.find(p => widthWith(p.needed, p.room) >= p.least) ?? plans[plans.length - 1]

  // What room is left goes to the last write, and then to the entries before the news, the newest first.
  let shown = plan.needed
  const tryToAdd = (/** @type {number} */ index, /** @type {number} */ least) => {
    const fits = widthWith([...shown, index], plan.room) >= least
    if (fits) shown = [...shown, index]
    return fits
  }
  plan.optional?.forEach(index => tryToAdd(index, plan.least))
  if (plan.least > narrowest) {
    indexes(old.filter(item => item.isWrite)).every(index => tryToAdd(index, wide))
    const oldest = Math.min(...shown)
    const housekeeping = indexes(old).filter(index => index > oldest || oldest === Infinity)
    if (widthWith([...shown, ...housekeeping], plan.room) >= wide) shown = [...shown, ...housekeeping]
  }

  // With the data column, entries keep the width that two of them would have, so that a write moves nothing.
  const hasData = plan === plans[0]
  const steady = (plan.room - foldWidth - 2 * gap) / 2
  const width = Math.max(24, Math.min(widest, widthWith(shown, plan.room), hasData && steady >= wide ? steady : widest))
  let x = logLeft
  const columns = runsOf(shown, last).map(run => {
    const column = { ...run, x, width: run.isFold ? foldWidth : width }
    x += column.width + gap
    return column
  })
  return { columns, gap, dataX: hasData ? logRight - dataWidth + 2 * gap : 0 }
}

/**
 * Returns the place right after an index. If the index is inside of a fold, that is the middle of the fold.
 * @param {Columns} columns
 * @param {number} index
 */
export function edgeAfter({ columns, gap }, index) {
  const column = columns.find(c => index <= c.to) ?? columns.at(-1)
  if (!column) return 0
  if (index === 0) return column.x - gap / 2
  return index < column.to ? column.x + column.width / 2 : column.x + column.width + gap / 2
}
