// Decides which controls the page has, which of them are enabled, and what they run. It uses no DOM, so Node.js can
// test it. commands.js has the commands for the nodes and the links.
import { holds, isRunning } from './frame.js'
import { lastStage, writeOf } from './write.js'

/** @import { Frame } from './frame.js' */
/** @import { Lesson, Message } from './types.js' */
/**
 * @typedef {object} Offer A command behind a button.
 * @property {string} words
 * @property {string} command '' if the button does nothing at the moment.
 * @property {string} [shown] What the button and the output show in place of the command.
 * @property {boolean} [isQuiet] The button has only its words, and its command is in a tooltip.
 * @property {boolean} [keepsPlace] Its output does not push later answers out of view.
 * @property {string} [question] What is asked first.
 * @property {string} [group] Only one button of a group runs at a time. By default, a command is its own group.
 */

const pause = 'hold -pace step'

/** @param {number} ms The time between two messages. */
export const playAt = ms => `hold -pace ${ms / 1000}s`

/** @param {Frame} frame */
const isPlaying = frame => Boolean(frame.slow_motion?.pace_ms)

/**
 * Reports whether a lesson holds the messages, and says which of them to deliver. Any other could take the nodes off
 * the lesson's path. A pause by the person is no such hold, and the person can end it.
 * @param {Frame} frame
 */
export const isGuided = frame => Boolean(frame.lesson?.holds) && holds(frame) && !isPlaying(frame)

/**
 * Returns the message that `deliver FROM TO` delivers. '' stands for any node.
 * @param {Frame} frame
 * @param {string} from
 * @param {string} to
 */
const firstOn = ({ held }, from, to) =>
  held.find(m => (!from || m.from === from) && (!to || m.to === to) && m.kind !== 'heartbeat')

/**
 * Returns the message that the next step would deliver.
 * @param {Frame} frame
 * @returns {Message | undefined}
 */
export function nextOf(frame) {
  const { lesson, held } = frame
  if (!lesson || !isGuided(frame)) return held.find(m => m.next)
  return lesson.delivery && lesson.delivery_from ? firstOn(frame, lesson.delivery_from, lesson.delivery_to) : undefined
}

/**
 * Returns the command that takes one step, '' if there is none to take.
 * @param {Frame} frame
 */
function stepOf(frame) {
  if (isGuided(frame)) return frame.lesson?.delivery ?? ''
  const next = nextOf(frame)
  if (!next) return frame.slow_motion?.timeout ? 'elect' : ''
  // Names are easier to read than an ID, and they stay true when a link plays the commands again.
  return next === firstOn(frame, next.from, next.to) ? `deliver ${next.from} ${next.to}` : `deliver ${next.id}`
}

/**
 * Returns the buttons of slow motion. While it plays, Step only pauses: its message may be gone before the click.
 * @param {Frame} frame
 * @param {number} pace The ms at which Play goes on.
 * @returns {{toggle: Offer, step: Offer, release: Offer}}
 */
export function motionOf(frame, pace) {
  const isPaused = holds(frame) && !isPlaying(frame)
  const toggle = isPaused ? playAt(pace) : pause
  const step = isPlaying(frame) ? pause : stepOf(frame)
  const unlessGuided = (/** @type {string} */ command) => (isGuided(frame) ? '' : command)
  const release = holds(frame) ? unlessGuided('release') : ''
  const motion = { group: 'motion', isQuiet: true }
  return {
    toggle: { words: isPaused ? 'Play' : 'Pause', command: unlessGuided(toggle), shown: toggle, ...motion },
    step: { words: 'Step', command: step, shown: step || 'deliver', ...motion },
    release: { words: 'Real time', command: release, shown: 'release', isQuiet: true },
  }
}

/**
 * Reports whether slow motion plays, but has nothing left to show.
 * @param {Frame} frame
 */
export const isAtRest = frame =>
  isPlaying(frame) && !nextOf(frame) && !frame.slow_motion?.timeout && frame.request?.state !== 'waiting'

/**
 * Returns the offer of a command of the course. kv runs only one of these at a time.
 * @param {string} words
 * @param {string} argument
 * @param {boolean} [isEnabled]
 * @returns {Offer}
 */
export const learn = (words, argument, isEnabled = true) => ({
  words,
  command: isEnabled ? `learn ${argument}` : '',
  shown: `learn ${argument}`,
  group: 'learn',
  isQuiet: true,
})

/**
 * Returns the next thing to do in a lesson. A prediction has its choices instead.
 * @param {Lesson} lesson
 * @returns {Offer | undefined}
 */
export function onwardOf({ done, challenge, choices, commands, next, next_place: place }) {
  if (done && !next) return learn('Back to the playground', 'stop')
  if (done) return learn(`Next: ${place.includes('.') ? `${place} ` : 'the challenge, '}${next} →`, 'next')
  if (challenge) return learn('Give me a hint', 'hint')
  return choices ? undefined : { ...learn('Do it', 'skip'), shown: commands, isQuiet: false }
}

/**
 * Returns the ways out of a step.
 * @param {Lesson} lesson
 */
export const exitsOf = ({ challenge, choices, can_back: canBack }) => [
  ...(challenge ? [] : [learn('Back', 'back', canBack)]),
  learn('Again', 'again'),
  ...(choices ? [learn('Skip', 'skip')] : []),
  learn('End', 'stop'),
]

/**
 * Reports whether the playground is still as it began. A command that only looks changes nothing.
 * @param {Frame} frame
 */
export const isWelcome = frame =>
  frame.playground &&
  !frame.lesson &&
  !frame.arranged &&
  !frame.load &&
  frame.request?.operation !== 'put' &&
  frame.links.length === 0 &&
  frame.leaders.length <= 1 &&
  frame.members.every(m => isRunning(m) && !m.fault && m.revision <= 1)

/**
 * Reports whether the column has the meters. An idle playground has nothing to measure.
 * @param {Frame & {busy: boolean}} frame It is busy if some program writes a lot.
 */
export const hasMeters = frame => !frame.playground || frame.load || frame.busy

const partOfWrite = ['hold', 'deliver', 'release', 'put']

/**
 * Returns the write whose stages the column shows. It stays until the person turns to something else after its end.
 * @param {Frame} frame
 * @param {number} slowWrite The ID of the last request that was seen in slow motion.
 */
export function followedWrite(frame, slowWrite) {
  const { request, commands, lesson } = frame
  if (request?.id !== slowWrite || lesson) return undefined
  const write = writeOf(frame)
  const hasTurned = commands.some(c => c.time >= request.began && !partOfWrite.includes(c.name))
  return hasTurned && (write?.stage === lastStage || !holds(frame)) ? undefined : write
}
