// Decides which controls are enabled, and what they run. It uses no DOM, so Node.js can test it.
import { holds, linkOf } from './frame.js'

/** @import { Frame } from './frame.js' */
/** @import { Message } from './types.js' */

/**
 * Returns the command by which the step of a lesson goes on delivering, and its message.
 * @param {Frame} frame
 */
export function askedFor({ held, lesson }) {
  for (const command of lesson?.commands.split('; ') ?? []) {
    const [name, from, to] = command.split(' ')
    const isAny = from === undefined || from === '-n'
    const message = held.find(m => isAny || (m.from === from && m.to === to && m.kind !== 'heartbeat'))
    if (name === 'deliver' && message) return { command, message }
  }
  return undefined
}

/**
 * Reports whether a lesson says which messages to deliver. Any other could take the nodes off its path.
 * @param {Frame} frame
 */
export const isGuided = frame => holds(frame) && frame.lesson?.done === false && !frame.lesson.challenge

/**
 * Returns the message that the next step would deliver.
 * @param {Frame} frame
 * @returns {Message | undefined}
 */
export const nextOf = frame =>
  isGuided(frame) && !frame.slow_motion?.pace_ms
    ? askedFor(frame)?.message
    : frame.held.find(m => !linkOf(frame, m.from, m.to)?.cut)
