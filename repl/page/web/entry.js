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

$('#logs .rows').addEventListener('click', (/** @type {MouseEvent & {target: Element}} */ { target }) => {
  const square = squares.get(target)
  if (!square) return
  const { member, begin, end, state, entry } = square
  if (!entry && state !== 'snapshot') return run(`log ${member} ${begin} ${end}`)
  const facts = entry ? [`term ${entry.term}`, state, entry.housekeeping && 'housekeeping'] : []
  say($('#entry small'), [`Entry ${end} of ${member}`, ...facts].filter(Boolean).join(', '))
  say($('#entry pre'), entry ? commandsOf(entry) : 'Only its result is left, in a snapshot.')
  openBeside($('#entry'), target, true)
})
