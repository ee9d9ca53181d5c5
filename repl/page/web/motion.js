// Slow motion: its control, and the caption of the message that is being delivered. The state is the playground's; each
// button runs a command.
import { $, set, say } from './dom.js'
import { aboutMessage } from './facts.js'
import { openMenu, run } from './shell.js'

/** @typedef {import('./facts.js').Message} Message */
/**
 * @typedef {object} Frame See frame.go.
 * @property {boolean} playground
 * @property {{from: string, to: string, held: boolean, cut: boolean}[]} links
 * @property {Message[]} held
 * @property {number} [waiting] How many are held, with those that are not shown yet.
 * @property {{playing: boolean, timeout: string} | null} slow_motion
 * @property {{done: boolean, step: number, commands: string} | null} lesson
 */

const play = 'hold -pace 1.5s', stop = 'hold -pace step'

/** @type {HTMLButtonElement[]} */
const [normal, step, toggle] = $('#motion').children
/** @type {HTMLButtonElement} */ const delivered = $('#caption button')
/** @type {Message | undefined} */
let captioned

/** @param {Frame} frame */
export const holds = frame => frame.links.some(l => l.held)

/**
 * Returns the command by which the step of a lesson goes on delivering, and its message.
 * @param {Frame} frame
 */
function askedFor({ held, lesson }) {
  for (const command of lesson?.commands.split('; ') ?? []) {
    const [name, from, to] = command.split(' ')
    const message = held.find(m => from === '-n' || m.from === from && m.to === to && m.kind !== 'heartbeat')
    if (name === 'deliver' && message) return { command, message }
  }
}

/**
 * Returns the message that the next step would deliver.
 * @param {Frame} frame
 */
export const nextOf = frame =>
  askedFor(frame)?.message ?? frame.held.find(m => !frame.links.some(l => l.cut && l.from === m.from && l.to === m.to))

/**
 * Reports whether a lesson says which messages to deliver. Any other could take the nodes off its path.
 * @param {Frame} frame
 */
const isGuided = frame => holds(frame) && !frame.slow_motion && frame.lesson?.done === false

/**
 * Returns the command for the next step, '' if there is none.
 * @param {Frame} frame
 */
function stepOf(frame) {
  if (isGuided(frame)) return askedFor(frame)?.command ?? ''
  return nextOf(frame) ? 'deliver' : frame.slow_motion?.timeout ? `elect ${frame.slow_motion.timeout}` : ''
}

/**
 * Gives a button its words and its command. It stays the same element, and so keeps the focus.
 * @param {HTMLButtonElement} button
 * @param {string} words
 * @param {string} command Without one, the button does nothing.
 * @param {string} [shown]
 */
function offer(button, words, command, shown = command) {
  say(button.firstChild, words)
  say(button.lastChild, shown)
  set(button, { value: command, 'aria-disabled': !command && 'true' })
}

/** @param {Frame} frame */
export function drawControl(frame) {
  const slow = frame.slow_motion, next = stepOf(frame)
  $('#motion').hidden = !frame.playground
  normal.hidden = step.hidden = !holds(frame)
  toggle.hidden = isGuided(frame)
  offer(normal, 'Normal speed', 'release')
  offer(step, 'Step', slow?.playing ? [stop, next].filter(Boolean).join('; ') : next, next || 'deliver')
  if (slow?.playing) offer(toggle, 'Stop', stop)
  else offer(toggle, slow ? 'Continue' : 'Slow motion', play)
}

/**
 * Says what happens next.
 * @param {Frame} frame
 */
function outlook(frame) {
  const { slow_motion: slow, held } = frame, next = nextOf(frame)
  if (next) return `Next: ${next.from} → ${next.to}, ${next.text}`
  if ((frame.waiting ?? 0) > held.length) return ''
  if (slow?.timeout) return `Next: the election timer of ${slow.timeout} runs out.`
  if (held.length) return 'Messages wait on cut links only.'
  return slow ? 'No message waits. Those that change nothing pass unseen.' : 'No message waits. Election timers stand still.'
}

/**
 * @param {Frame} frame
 * @param {Message | undefined} message The last one that was delivered from a hold.
 */
export function drawCaption(frame, message) {
  if (isGuided(frame) && frame.lesson?.step === 1) message = undefined // it has prepared the lesson
  captioned = message
  $('#caption').hidden = !holds(frame)
  set(delivered, { class: message ? undefined : 'none' })
  say(delivered, message ? `${message.from} → ${message.to}: ${message.text}${message.reason && ` (“${message.reason}”)`}` : '')
  say($('#caption p'), outlook(frame))
}

for (const button of [normal, step, toggle]) button.addEventListener('click', () => {
  if (button.value) run(button.value)
  if (button === normal) toggle.focus() // this one disappears
})
delivered.addEventListener('click', () => {
  const message = captioned
  if (message) openMenu(delivered, [], () => aboutMessage(message))
})
