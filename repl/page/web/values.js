// Decides which member the browser of keys reads from, and how the members' own values of a key are told apart. It uses
// no DOM, so Node.js can test it.
import { holds, isRunning, leaderOf } from './frame.js'
import { charactersOf, textOf } from './text.js'

/** @import { Frame } from './frame.js' */
/** @import { OwnValue } from './types.js' */
/**
 * @typedef {object} Source The state from which the keys are read.
 * @property {string} state It changes whenever the keys may have changed.
 * @property {string} at The member that is asked; '' for any.
 * @property {string[]} answering Those that could be asked.
 * @property {string} doubt Why its keys may be old; '' if they are the current ones.
 * @property {string} [obstacle] Why nothing can be read.
 * @property {string[]} [writable] As in a frame.
 * @property {boolean} [isCostly] A read can hold up the writers, so only the person starts one.
 */
/**
 * @typedef {object} Variant One of the values that the members have for a key.
 * @property {string[]} members
 * @property {string} letter Tells it from the other variants; '' if there are none.
 * @property {boolean} exists
 * @property {number} size In bytes.
 * @property {string} text
 * @property {number} differsAt How much of its text it shares with the most similar variant.
 */

const longestForm = 100 // no column has room for more of a text
const contexts = [16, 8, 3] // characters that are shown before a difference, if there is room

/** @type {(obstacle: string) => Source} */
export const unreadable = obstacle => ({ state: obstacle, at: '', answering: [], doubt: '', obstacle })

/**
 * Chooses the member that has applied most. It answers at once, even without a majority or while messages are held.
 * @param {Frame} frame
 * @returns {Source}
 */
export function sourceOf(frame) {
  const leader = leaderOf(frame)
  const running = frame.members.filter(m => isRunning(m) && !m.outside)
  const [ahead] = running.sort((a, b) => b.revision - a.revision || Number(b === leader) - Number(a === leader))
  if (!ahead && frame.playground) return unreadable('No node answers.')
  const at = ahead?.name ?? ''
  const hasLeader = leader?.reachable && frame.quorum.reachable >= frame.quorum.needed
  // Of a member that tells only its status, no more is known than whether it names a leader.
  const isCurrent = !ahead || (frame.status_only ? !ahead.commit || ahead.role !== 'unknown' : hasLeader && !holds(frame))
  return {
    // Without a revision, only time tells that the keys may have changed. An erasure need not make a revision, but it
    // is an entry of the log.
    state: [frame.cluster, at, ahead?.revision || Math.floor(frame.time / 5000), ahead?.applied].join(),
    at,
    answering: [at, ...running.map(m => m.name)],
    doubt: isCurrent ? '' : `${at} answers from its own state, which may be old.`,
    isCostly: frame.status_only && frame.unlisted,
    writable: frame.writable,
  }
}

/**
 * Reports whether the user may write a key, or all keys with a prefix.
 * @param {{writable?: string[]}} source Or a frame.
 * @param {string} key A character per byte.
 */
export const mayWrite = ({ writable }, key) => writable?.some(prefix => key.startsWith(atob(prefix))) ?? true

/**
 * Returns the length of the beginning that two texts share, in whole characters.
 * @param {string} a
 * @param {string} b
 */
function sharedLength(a, b) {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  const from = Math.max(0, length - longestForm)
  const [ours, theirs] = [a, b].map(text => charactersOf(text.slice(from, length + longestForm)))
  const first = ours.findIndex((character, i) => character !== theirs[i])
  return first < 0 ? length : from + ours.slice(0, first).join('').length
}

/**
 * Groups the members by their value.
 * @param {Record<string, OwnValue>} answers By member.
 * @returns {Variant[]}
 */
export function variantsOf(answers) {
  const byValue = Map.groupBy(Object.keys(answers), name => (answers[name].exists ? (answers[name].value ?? '') : null))
  const variants = [...byValue].map(([base64, members], i) => {
    const bytes = atob(base64 ?? '')
    const letter = byValue.size > 1 ? String.fromCharCode(65 + i) : ''
    return { members, letter, exists: base64 !== null, size: bytes.length, text: textOf(bytes, true) }
  })
  return variants.map(variant => {
    const shared = variants.filter(other => other !== variant).map(other => sharedLength(variant.text, other.text))
    return { ...variant, differsAt: Math.max(0, ...shared) }
  })
}

/**
 * Returns a variant in one line, in the longest and then in shorter forms. Each form reaches the place where it differs
 * from the others.
 * @param {Variant} variant
 */
export function formsOfVariant({ exists, text, differsAt }) {
  if (!text) return [exists ? '(empty)' : 'no such key']
  const before = charactersOf(text.slice(Math.max(0, differsAt - longestForm), differsAt))
  const rest = text.slice(differsAt, differsAt + longestForm) + (text.length > differsAt + longestForm ? '…' : '')
  const beginnings = contexts.filter(length => length + 1 < before.length).map(length => `…${before.slice(-length).join('')}`)
  const longest = (differsAt > longestForm ? '…' : '') + before.join('')
  return [longest, ...beginnings].map(beginning => (beginning + rest).replace(/\n/g, '↵').replace(/\t/g, '→'))
}
