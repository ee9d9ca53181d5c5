// Commands that run, and their answers. A short answer stands beside the command line. A long one, and a command that
// takes its time, get a card above it.
import { $, make, say, list } from './dom.js'
import { run, signal } from './server.js'

/**
 * @typedef {object} Job A command that runs or has ended.
 * @property {string} title The commands as they are shown.
 * @property {string} text The output so far.
 * @property {boolean} slow It ran for long enough to get a card.
 * @property {boolean} canceled
 * @property {AbortController} connection
 * @property {number} [id] Its name at the server.
 * @property {number} [code] The exit code, once it has ended.
 */

/** @typedef {{id?: number, erase?: number, output?: string, question?: string, code?: number}} Reply See run.go. */

/** @type {HTMLOutputElement} */ const beside = $('#shell output')
/** @type {HTMLElement} */ const cards = $('#answer')
/** @type {HTMLDialogElement} */ const dialog = $('#question')

const patience = 400 // ms after which a command gets a card
const mostRunning = 3 // each takes a connection, and a browser opens six to a server
const movesMessages = /^(hold|deliver|release|elect)\b/ // the others may wait for such a command, so it is never refused
const mostText = 200_000 // characters of an answer; the oldest are dropped

/** @type {Job[]} */
let jobs = []
/** @type {Job | undefined} The job of the command line. */
let current
let isDue = false // a drawing is requested
let asked = Promise.resolve(false) // the last question; the next one waits for it

/** @param {Job} job */
const isRunning = job => job.code === undefined

/**
 * Runs a line of the shell and shows its answer. Earlier commands go on.
 * @param {string} line
 * @param {string} title What is shown in its place.
 */
export async function start(line, title) {
  /** @type {Job} */
  const job = current = { title, text: '', slow: false, canceled: false, connection: new AbortController() }
  jobs = [...jobs.filter(isRunning), job]
  if (jobs.length > mostRunning && !movesMessages.test(line)) return take(job, { output: `${mostRunning} commands are running. Cancel one first.`, code: 1 })
  const timer = setTimeout(() => {
    job.slow = true
    draw()
  }, patience)
  draw()
  await run(line, columns(), job.connection.signal, (/** @type {Reply} */ reply) => take(job, reply))
  clearTimeout(timer)
}

/** Removes the answers of the commands that have ended. */
export function clear() {
  jobs = jobs.filter(isRunning)
  current = undefined
  draw()
}

/**
 * @param {Job} job
 * @param {Reply} reply
 */
function take(job, { id, erase, output = '', question, code }) {
  job.id ??= id
  job.code ??= code
  if (erase) job.text = job.text.split(/(?<=\n)/).slice(0, -erase).join('')
  job.text += output
  if (job.text.length > mostText) job.text = `(earlier output is left out)\n…${job.text.slice(-mostText / 2)}`
  if (question) confirm(question, job.title).then(yes => signal(job.id, yes ? 'yes' : 'no'))
  if (!isDue) requestAnimationFrame(draw)
  isDue = true
}

/**
 * Cancels a command as Ctrl-C does in a terminal, so that it can still say how it ended. The second time, or if the
 * server cannot be told, it closes the connection.
 * @param {Job} job
 */
async function cancel(job) {
  const again = job.canceled
  job.canceled = true
  draw()
  if (again || !job.id || !await signal(job.id, 'cancel')) job.connection.abort()
}

/**
 * Asks whether a command shall run, once the earlier questions are answered.
 * @param {string} question
 * @param {string} command
 */
export const confirm = (question, command) => asked = asked.then(() => ask(question, command))

/**
 * @param {string} question
 * @param {string} command
 * @returns {Promise<boolean>}
 */
function ask(question, command) {
  say($('#asked'), question)
  say($('#question code'), command)
  dialog.returnValue = 'no' // Escape leaves it as it is
  dialog.showModal()
  return new Promise(resolve => dialog.addEventListener('close', () => resolve(dialog.returnValue === 'yes'), { once: true }))
}

/** Returns how many characters fit in a line of a card. */
function columns() {
  const style = getComputedStyle(cards), ruler = new OffscreenCanvas(1, 1).getContext('2d')
  if (!ruler) return 80
  ruler.font = `${style.fontSize} ${style.fontFamily}`
  const room = parseFloat(style.maxWidth) - 2 * parseFloat(style.paddingLeft) - 16 // borders and a scroll bar
  return Math.floor(room / ruler.measureText('0').width)
}

/**
 * Returns the output of a job without what the page shows elsewhere.
 * @param {Job} job
 */
function textOf({ title, text, code }) {
  const echo = `> ${title}\n` // of `learn skip`
  const rest = (text.startsWith(echo) ? text.slice(echo.length) : text).trimEnd()
  const isOnRing = code === 0 && $('#lesson').hidden && /^(hold -pace step; )?(deliver|discard)( \d+)?$/.test(title)
  return isOnRing ? 'OK' : rest
}

/**
 * Puts the answer of the current job beside the command line, and reports whether all of it is there.
 * @param {Job} job
 */
function drawBeside(job) {
  const text = textOf(job)
  say(beside, isRunning(job) ? '…' : text.slice(0, 1000))
  if (isRunning(job)) return !job.slow
  const fits = !text.includes('\n') && beside.scrollWidth <= beside.clientWidth
  if (!fits) say(beside, job.code ? 'failed' : '')
  return fits
}

function draw() {
  isDue = false
  beside.classList.toggle('failed', Boolean(current?.code))
  if (!current) say(beside, '')
  const shown = jobs.filter(job => job === current ? !drawBeside(job) : job.slow || job.code)
  const appears = cards.hidden && shown.length > 0
  cards.hidden = shown.length === 0
  list(cards, shown, (/** @type {Job} */ job) => job, createCard, updateCard)
  if (appears) cards.firstElementChild?.firstElementChild?.scrollIntoView({ block: 'nearest' }) // on a narrow screen it may be in the text
}

/** @param {Job} job */
function createCard(job) {
  const button = make('button', { type: 'button' })
  button.addEventListener('click', () => {
    if (isRunning(job)) return cancel(job)
    jobs = jobs.filter(other => other !== job)
    draw()
  })
  return make('article', {}, make('div', { class: 'command' }, job.title), button, make('pre', { tabindex: 0 }))
}

/**
 * @param {HTMLElement} card
 * @param {Job} job
 */
function updateCard(card, job) {
  const [, button, pre] = card.children
  const follows = isRunning(job) && pre.scrollHeight - pre.scrollTop - pre.clientHeight < 8 // unless the reader has scrolled up
  say(button, !isRunning(job) ? 'Close' : job.canceled ? 'Canceling…' : 'Cancel')
  say(pre, textOf(job) || (isRunning(job) ? 'Waiting for the answer…' : ''))
  if (follows) pre.scrollTop = pre.scrollHeight
}

addEventListener('keydown', event => {
  if ($('dialog[open]')) return
  if (event.key === 'Escape') clear()
  const job = jobs.findLast(isRunning), copies = event.target !== $('#line') && String(getSelection()) !== ''
  if (event.key === 'c' && event.ctrlKey && job && !copies) {
    event.preventDefault()
    cancel(job)
  }
})
