// The command line. Whatever the person clicks is run here, so that they see the command for it.
import { $, say } from './dom.js'
import { confirm, start } from './output.js'
import { show } from './playback.js'
import { h } from './render.js'
import { complete } from './server.js'
import { readList, writeList } from './stored.js'

/**
 * @typedef {object} Offer A command behind a button.
 * @property {string} words
 * @property {string} command '' if the button does nothing at the moment.
 * @property {string} [shown] What the button and the output show in place of the command.
 * @property {string} [question] What is asked first.
 */

/** @type {HTMLInputElement} */ const line = $('#line')

const mostRemembered = 200
/** @type {string[]} Earlier commands, for the arrow keys. They outlast a reload. */
const typed = readList('sessionStorage', 'history')
let recalled = typed.length
let draft = '' // what the line held before a command was recalled, or shown as a preview
let isPreview = false

/**
 * @typedef {object} Started The detail of the event `command`.
 * @property {string} command
 * @property {string} shown
 * @property {Promise<unknown>} ended
 */

/**
 * Runs a command, and returns when it has ended.
 * @param {string} command
 * @param {string} [shown] Stands in its place in the output and the history.
 */
export function run(command, shown = command) {
  if (typed.at(-1) !== shown) typed.push(shown)
  typed.splice(0, typed.length - mostRemembered)
  writeList('sessionStorage', 'history', typed)
  recalled = typed.length
  show(Infinity) // the effect is to be seen now
  const ended = start(command, shown)
  dispatchEvent(new CustomEvent('command', { detail: { command, shown, ended } }))
  return ended
}

/**
 * Shows a command that is not run yet. '' brings back what the person has typed.
 * @param {string} command
 */
export function preview(command) {
  if (!isPreview) draft = line.value
  isPreview = command !== ''
  line.value = command || draft
}

/**
 * Describes the button for a command.
 * @param {Offer} offer
 * @param {import('./render.js').Attributes} [attributes]
 */
export function button({ words, command, shown = command, question }, attributes = {}) {
  const onclick = async () => {
    if (command && (!question || (await confirm(question, command)))) run(command, shown)
  }
  return h(
    'button',
    { type: 'button', class: 'button', 'aria-disabled': !command && 'true', onclick, ...attributes },
    h('span', {}, words),
    h('code', {}, shown),
  )
}

/** Appends what all words that may follow have in common, and lists them if there are several. */
async function completeLine() {
  const before = line.value.slice(0, line.selectionStart ?? undefined)
  const whole = line.value
  /** @type {import('./types.js').Candidate[]} */
  const found = await complete(before).catch(() => []) // the page reports a lost connection
  if (line.value !== whole || !found.length) return
  let common = [...found[0].tail]
  while (!found.every(({ tail }) => tail.startsWith(common.join('')))) common = common.slice(0, -1)
  line.setRangeText(common.join(''), before.length, before.length, 'end')
  say($('#candidates'), found.length > 1 ? found.map(({ word }) => word).join('  ') : '')
}

/**
 * The command line has one line, and would join pasted ones by spaces. So several lines that are pasted as an argument
 * become one quoted word, as in the terminal. Anywhere else they are refused.
 * @param {ClipboardEvent} event
 */
function paste(event) {
  const text = event.clipboardData?.getData('text/plain') ?? ''
  if (!/[\r\n]/.test(text.replace(/[\r\n]+$/, ''))) return
  event.preventDefault()
  const [from, to] = [line.selectionStart ?? 0, line.selectionEnd ?? 0]
  const before = line.value.slice(0, from)
  const beginsArgument = /[^\s;]\s+$/.test(before) && !/['"#]/.test(before.replace(/'[^']*'|"(\\.|[^"\\])*"/g, 'x'))
  if (!beginsArgument) {
    return say($('#candidates'), 'Nothing was pasted. Several lines can only be a value, as after `put KEY `.')
  }
  const hex = (/** @type {string} */ c) => c.charCodeAt(0).toString(16).padStart(2, '0')
  const escaped = text
    .replace(/["\\$]/g, '\\$&')
    .replaceAll('\n', '\\n')
    .replace(/[^ -\uffff]/g, c => `\\x${hex(c)}`)
  line.setRangeText(`"${escaped}"`, from, to, 'end')
}

/** @param {number} step */
function recall(step) {
  if (recalled === typed.length) draft = line.value
  recalled = Math.max(0, Math.min(typed.length, recalled + step))
  line.value = typed[recalled] ?? draft
}

$('#prompt').addEventListener('submit', (/** @type {Event} */ event) => {
  event.preventDefault()
  if (line.value.trim()) run(line.value.trim())
  line.value = ''
})
line.addEventListener('keydown', event => {
  say($('#candidates'), '')
  if (event.key === 'Tab' && !event.shiftKey && line.value)
    completeLine() // in an empty line, Tab moves the focus
  else if (event.key === 'ArrowUp') recall(-1)
  else if (event.key === 'ArrowDown') recall(1)
  else if (event.key === 'Escape') line.blur()
  else return
  event.preventDefault()
})
line.addEventListener('paste', paste)
line.addEventListener('blur', () => say($('#candidates'), ''))
addEventListener('keydown', event => {
  if (event.key === '/' && !(event.target instanceof HTMLInputElement) && !$('#question').open) {
    event.preventDefault()
    line.focus()
  }
})
