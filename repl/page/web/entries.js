// Draws the cells of a log: entries, the folds that stand for several, and the places of entries that are on their way.
import { showEntry, showFold } from './details.js'
import { colorOf, grouped } from './dom.js'
import { entryAt, hides, isMarked, isRunning, linkOf, stateAt } from './frame.js'
import { tallEntry } from './layout.js'
import { classes, h } from './render.js'
import { at, clickable, path, rect, span, text } from './svg.js'
import { count, fitted, formsOf, range, widthOf } from './words.js'

/** @import { Entry, Frame, Member } from './frame.js' */
/** @import { Column } from './columns.js' */
/** @import { Stage } from './picture.js' */

const ticks = { stored: '', committed: '✓', applied: '✓✓' }

/**
 * @param {Member} member
 * @param {Entry} entry
 * @param {number} width
 * @param {Stage} stage
 */
function drawEntry(member, entry, width, { frame, layout: { entryHeight: height } }) {
  const state = stateAt(frame, member, entry.index), marked = isMarked(frame, member, entry)
  const said = entry.replaced ? 'replaced' : marked && hides(frame, 'commit') ? 'state: ?' : state, tick = entry.replaced ? '' : ticks[state]
  const middle = width / 2, top = -height / 2, inner = width - 8, forms = formsOf(entry)
  const sizes = entry.housekeeping ? [14, 12] : [15.5, 14, 12]
  const size = sizes.find(s => widthOf(forms[0], s, !entry.housekeeping) <= inner && s <= height / 2.8) ?? 12
  const what = fitted(forms, inner, size, !entry.housekeeping), look = entry.housekeeping ? 'soft italic' : 'bold'
  const term = `term ${entry.term}`, isTall = height >= tallEntry
  const words = isTall ? [
    marked && rect(middle - Math.min(30, inner / 2), top + 4, Math.min(60, inner), 17, 8.5, 'pill'),
    text(middle, top + 17, inner < 60 ? 12 : 13, 'term bold middle', term),
    text(middle, 6.5, size, `what middle ${look}`, what),
    text(middle, -top - 6.5, 12, 'soft middle', fitted([`${tick} ${said}`.trim(), said, tick || said], inner, 12)),
  ] : [
    text(middle, -2, size, `what middle ${look}`, what),
    text(middle, 13, 12, 'middle', span('term bold', term), [` ${said}`, ` ${tick}`]
      .filter(end => widthOf(term, 12, true) + widthOf(end, 12) <= inner).slice(0, 1).map(end => span('soft', end))),
  ]
  const label = `Entry ${entry.index} of ${member.name}, ${term}, ${forms[0]}, ${said}`
  const kinds = classes('entry', state, entry.housekeeping && 'housekeeping', marked && 'marked', entry.replaced && 'replaced')
  return h('g', {
    key: `term ${entry.term}`, class: classes(kinds, isTall && 'tall'), 'data-index': entry.index, ...colorOf(entry.term),
    ...clickable(label, () => showEntry(member.name, entry.index)),
  }, rect(0, top, width, height, 8, 'box'), words)
}

/**
 * Returns the two lines of a fold that is as wide as the log, under a load or where members tell only their status.
 * @param {Member} member
 * @param {Frame} frame
 */
function totalsOf(member, frame) {
  const about = (/** @type {number} */ number) => Number(number.toPrecision(2)) // members are asked at different moments
  if (!frame.status_only) return [`about ${count(about(member.last), 'entry', 'entries')}`, `about ${grouped(about(member.applied))} applied`]
  if (!isRunning(member) || !member.commit) return ['not known', '']
  return [`committed up to ${grouped(member.commit)}`, `applied up to ${grouped(member.applied)}`]
}

/**
 * Draws the entries of a column that a member has, as a stack with their count.
 * @param {Member} member
 * @param {Column} column
 * @param {Stage} stage
 */
function drawFold(member, { from, to, width }, { frame, layout: { entryHeight: height } }) {
  const last = Math.min(to, member.last), number = last - from + 1, top = -height / 2, middle = 3 + width / 2
  const known = member.log.filter(e => from <= e.index && e.index <= last)
  const isSetup = from === 1 && known.length === number && known.every(e => e.housekeeping)
  const term = from > 1 && known.length === number && known.every(e => e.term === known[0].term) ? known[0].term : 0
  const kind = last <= member.snapshot && !known.length ? 'snap.' : isSetup ? 'setup' : term && term < 10 ? `term ${term}` : 'more'
  const short = number < 1000 ? `${number}` : `${Math.round(number / 1000)}k`
  const isWhole = frame.busy || frame.status_only, isWide = !isWhole && width > 70
  const [first, second] = isWhole ? totalsOf(member, frame)
    : isWide ? ['in the', kind === 'snap.' ? 'snapshot' : 'log'] : [short, width > 40 ? kind : '']
  const label = `Entries ${range(from, last)} of ${member.name}`
  return h('g', { key: 'fold', class: classes('fold', term && 'of-term'), ...colorOf(term), ...!frame.status_only && clickable(label, () => showFold(member.name, from, last)) },
    path(`M3 ${top + 5}v${height - 10}M0 ${top + 9}v${height - 18}`, 'edge'),
    rect(6, top + 1, width - 6, height - 2, 6, 'edge'),
    isWhole ? text(middle, second ? -2 : 5, 14, 'bold middle', first)
      : text(middle, second ? -2 : 4, 12, 'soft bold middle', fitted([first, '··'], width - 8, 12, true)),
    second && text(middle, 13, 12, 'soft middle', second))
}

/**
 * Draws the place of an entry that is not there yet.
 * @param {string[]} lines
 * @param {number} width
 * @param {number} height
 */
export function drawGhost(lines, width, height) {
  const size = height >= tallEntry && lines.every(words => widthOf(words, 14) <= width - 8) ? 14 : 12
  const top = 5 - (lines.length - 1) * (size + 2) / 2
  return h('g', { key: 'ghost', class: 'ghost' }, rect(0, -height / 2, width, height, 8, ''),
    lines.map((words, i) => text(width / 2, top + i * (size + 2), size, 'soft middle', fitted([words], width - 8, size))))
}

/**
 * Returns the entry that a message is taking to an index of a member's log, if there is one.
 * @param {Member} member
 * @param {number} index
 * @param {Stage} stage
 */
function arriving(member, index, { frame, flights }) {
  for (const m of [...flights.filter(f => !f.isLost), ...frame.held.filter(m => !linkOf(frame, m.from, m.to)?.cut)]) {
    const sender = frame.members.find(other => other.name === m.from), entry = sender && entryAt(sender, index)
    if (m.to === member.name && entry && m.entry_terms[index - m.index] === entry.term) return entry
  }
  return undefined
}

/**
 * Draws what a member has in a column.
 * @param {Member} member
 * @param {Column} column
 * @param {Stage} stage
 */
export function drawCell(member, column, stage) {
  const { from, isFold, width } = column, entry = isFold ? undefined : entryAt(member, from)
  const coming = !isFold && from > member.last && width >= 70 && arriving(member, from, stage)
  const cell = entry ? drawEntry(member, entry, width, stage)
    : from <= member.last || stage.frame.status_only ? drawFold(member, column, stage)
      : coming && drawGhost([fitted(formsOf(coming), width - 8, 12), 'on its way'], width, stage.layout.entryHeight)
  return cell && h('g', { key: from, class: 'slides', ...at(column.x, 0) }, cell)
}
