// What a click on a square of a log shows.
import { $, say } from './dom.js'
import { openBeside, run } from './shell.js'

/** @typedef {{term: number, text: string, housekeeping: boolean, commands: number, details?: string[]}} Entry See logs.go. */
/** @typedef {{member: string, begin: number, end: number, state: string, entry?: Entry}} Square It has an entry if it is just one. */

/** @type {WeakMap<EventTarget, Square | undefined>} What each cell stands for at the moment. */
export const squares = new WeakMap()

/** @param {Entry} entry */
function commandsOf({ text, commands, details }) {
  if (!details) return text
  return details.join('\n') + (commands > details.length ? `\n… in all: ${text}` : '')
}

/** @param {Element} target */
function show(target) {
  const square = squares.get(target)
  if (!square) return
  const { member, begin, end, state, entry } = square
  if (!entry && state !== 'snapshot') return run(`log ${member} ${begin} ${end}`)
  const facts = entry ? [`term ${entry.term}`, state, entry.housekeeping && 'housekeeping'] : []
  say($('#entry small'), [`Entry ${end} of ${member}`, ...facts].filter(Boolean).join(', '))
  say($('#entry pre'), entry ? commandsOf(entry) : 'Only its result is left, in a snapshot.')
  openBeside($('#entry'), target, true)
}

/** @type {HTMLElement} */ const rows = $('#logs .rows')
rows.addEventListener('click', event => show(/** @type {Element} */ (event.target)))

// The logs are one stop for the Tab key. The arrow keys move a cursor over the entries, which begins at the last one.
let row = 0, column = Infinity

/** @type {Record<string, number[] | undefined>} */
const moves = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0], Enter: [0, 0], ' ': [0, 0] }

/**
 * Moves the cursor, and returns its cell.
 * @param {number[]} by Rows and columns.
 */
function move([down, right]) {
  const logs = [...rows.querySelectorAll('[role=listitem]')]
  row = Math.max(0, Math.min(logs.length - 1, row + down))
  const cells = [...logs[row]?.querySelectorAll('i') ?? []].filter(cell => squares.get(cell))
  column = Math.max(0, Math.min(cells.length - 1, column + right))
  rows.querySelector('[data-cursor]')?.removeAttribute('data-cursor')
  cells[column]?.setAttribute('data-cursor', '')
  return cells.at(column)
}

rows.addEventListener('focus', () => move([0, 0]))
rows.addEventListener('keydown', event => {
  const by = moves[event.key], cell = by && move(by)
  if (by) event.preventDefault()
  if (cell && (!event.key.startsWith('Arrow') || $('#entry').matches(':popover-open'))) show(cell)
})
