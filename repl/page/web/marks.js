// What is drawn on a member besides its role: the time since its last heartbeat, and its own value of a key.
import { make, set, say } from './dom.js'
import { ownValue } from './keys.js'

/** @typedef {import('./keys.js').Member & {silence_ms: number, timeout_ms: number}} Member See frame.go. */

const usual = 0.4 // the part of the timeout up to which a silence is the pause between two heartbeats
const alarming = 0.75 // and from which it is put into words
const mostCharacters = 14 // of a value

export const createMarks = () => [
  make('circle', { class: 'silence', pathLength: 1, transform: 'rotate(-90)' }),
  make('g', { class: 'own' }, make('rect'), make('text'), make('title')),
]

/**
 * Returns for how long a member has missed heartbeats, '' if it has not.
 * @param {Member} member
 */
export function silenceOf({ silence_ms: ms, timeout_ms: timeout }) {
  return timeout && ms > alarming * timeout ? `no heartbeat for ${(ms / 1000).toFixed(ms < 3 * timeout ? 1 : 0)} s` : ''
}

/**
 * Draws the marks of a member, and returns them in words. The ring is full when the member may start an election.
 * @param {Element[]} marks
 * @param {Member} member
 * @param {number} radius
 */
export function updateMarks([ring, badge], member, radius) {
  const part = member.timeout_ms ? Math.min(1, member.silence_ms / member.timeout_ms) : 0
  set(ring, { class: part > usual ? 'silence late' : 'silence', r: radius + 7, 'stroke-dasharray': `${part.toFixed(2)} 1` })
  const own = ownValue(member), [box, label, title] = badge.children
  set(badge, { class: own?.old ? 'own old' : 'own', display: own ? undefined : 'none' })
  if (!own) return [silenceOf(member)]
  const value = own.exists ? own.value || '(empty)' : '(no such key)', age = own.old ? ' (old)' : ''
  const characters = [...value], text = (characters.length > mostCharacters ? `${characters.slice(0, mostCharacters - 1).join('')}…` : value) + age
  const width = [...text].length * 8 + 14
  set(badge, { transform: `translate(0 ${Math.max(radius * 0.84, radius * 0.36 + 18)})` })
  set(box, { x: -width / 2, y: -11, width, height: 22, rx: 5 })
  say(label, text)
  say(title, value + age)
  return [silenceOf(member), `value ${value}${age}`]
}
