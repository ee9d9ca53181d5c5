// Puts numbers, names, entries and messages into words.
import { grouped } from './dom.js'
import { entryAt, hides, isRunning, memberOf } from './frame.js'
import { escaped } from './text.js'

/** @import { Entry, Frame } from './frame.js' */
/** @import { Message } from './types.js' */

const longValue = 24 // bytes; of a longer value, the size says more than the beginning
const abbreviations = new Map([
  ['transaction', 'txn'],
  ['start of term', 'start'],
  ['leader ready', 'ready'],
])

/**
 * Returns "1 key" or "1,200 keys".
 * @param {number} number
 * @param {string} one
 * @param {string} [many]
 */
export const count = (number, one, many = `${one}s`) => `${grouped(number)} ${number === 1 ? one : many}`

/**
 * Returns "n1, n2 and n3".
 * @param {string[]} names
 */
export const listed = names =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`

/**
 * Returns a small number as a word.
 * @param {number} number
 */
export const spelled = number =>
  ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine'][number] ?? String(number)

/** @param {string} text */
export const capitalized = text => text.charAt(0).toUpperCase() + text.slice(1)

/**
 * Returns "17" or "17–19".
 * @param {number} from
 * @param {number} to
 */
export const range = (from, to) => (from === to ? `${from}` : `${from}–${to}`)

/** @param {number} bytes */
export const size = bytes => (bytes < 1024 ? `${bytes} B` : `${Math.round(bytes / 1024)} KiB`)

/**
 * Returns what an entry does, in the longest and then in shorter forms. A put with a condition may change nothing, so
 * it ends with a question mark.
 * @param {Entry} entry
 * @returns {string[]}
 */
export function formsOf({ put, housekeeping, commands, text, voters }) {
  if (voters?.added) return [`add voter ${voters.added}`, `add ${voters.added}`, `+${voters.added}`]
  if (voters?.demoted) return [`demote ${voters.removed}`, 'demote', `↓${voters.removed}`]
  if (voters?.removed) return [`remove ${voters.removed}`, `−${voters.removed}`]
  if (voters) return [text, 'members', 'config']
  if (put && put.size > longValue) return [`${put.key}, ${size(put.size)}`, put.key]
  if (put?.conditional) return [`${put.key} = ${put.value}?`, `${put.key}=${put.value}?`, `${put.value}?`]
  if (put) return [`${put.key} = ${put.value}`, `${put.key}=${put.value}`, put.value]
  if (!housekeeping && commands > 1) return [count(commands, 'write'), `${commands}×`]
  const short = text.replace(/^(start of term) \d+$/, '$1')
  return [text, short, abbreviations.get(short) ?? short]
}

/**
 * Returns the entries of all logs that hold one command of a user.
 * @param {Frame} frame
 */
export const writesOf = frame => frame.members.flatMap(m => m.log).filter(e => !e.housekeeping && e.commands === 1)

/**
 * Returns the keys and values in the logs, by which a lesson names its writes. Very short ones are left out: after
 * `put a 1`, the "a" of a sentence is still no key.
 * @param {Frame} frame
 */
export const namesOfWrites = frame =>
  writesOf(frame)
    .flatMap(({ put }) => (put ? [put.key, put.value] : []))
    .filter(word => word.length > 2)

/**
 * Returns what an append carries, in the longest and then in shorter forms.
 * @param {Message} m
 * @param {Frame} frame
 */
function cargoOf(m, frame) {
  if (m.entries > 1) return [`entries ${range(m.index, m.index + m.entries - 1)}`]
  if (m.entries === 0) return [hides(frame, 'commit') || !m.index ? 'no entries' : `${m.index} is committed`]
  const sender = memberOf(frame, m.from)
  const entry = sender && entryAt(sender, m.index)
  if (!entry || entry.term !== m.entry_terms[0]) return [`entry ${m.index}`]
  return formsOf(entry).map(form => `${m.index}: ${form}`)
}

/**
 * Returns what a candidate asks for or, if it claims a longer log than it has, that claim.
 * @param {Message} m
 * @param {Frame} frame
 */
function requestForVote({ from, term, fields: { lastLogIndex } }, frame) {
  const sender = memberOf(frame, from)
  return sender?.lie && lastLogIndex > sender.last ? `claims ${lastLogIndex}` : `${from} for term ${term}?`
}

/**
 * Returns the name of a message, followed by its content in the longest and then in shorter forms.
 * @param {Message} m
 * @param {Frame} frame
 * @returns {string[]}
 */
export function wordsOf(m, frame) {
  switch (m.kind) {
    case 'heartbeat':
      return ['', m.response ? 'reply' : 'heartbeat']
    case 'append':
      if (!m.response) return [m.call, ...cargoOf(m, frame)]
      return ['reply', m.fields.success ? `has up to ${m.index}` : 'refuses']
    case 'vote':
    case 'pre-vote':
      if (!m.response) return [m.call, requestForVote(m, frame)]
      return [m.kind, m.granted ? 'yes' : 'no']
    case 'snapshot':
      return m.response ? ['reply', m.text] : [m.call, m.index ? `up to ${m.index}` : 'data']
    case 'forwarded':
      return m.response ? ['reply', `to ${m.call}`] : [m.call, 'passed on']
    default:
      return [m.response ? 'reply' : m.call, m.text]
  }
}

/**
 * Says whether one side of a split network is a majority.
 * @param {Frame} frame
 * @param {string[]} side
 */
export function verdictOf({ members, quorum }, side) {
  const voters = members.filter(m => side.includes(m.name) && m.voter && isRunning(m)).length
  return `${voters} of ${quorum.voters}: ${voters >= quorum.needed ? 'a' : 'no'} majority`
}

/**
 * Returns the part of a member's name that tells it from the others: "9091" of node-9091, beside node-9090. If no part
 * differs, it returns the last one.
 * @param {string} name
 * @param {string[]} names Those of all members.
 */
export function shortName(name, names) {
  const partsOf = (/** @type {string} */ text) => text.split(/[-_.]/)
  const parts = partsOf(name)
  const own = parts.filter((part, i) => names.some(other => partsOf(other)[i] !== part))
  return own.join('-') || parts[parts.length - 1]
}

/**
 * Shows control and format characters, such as those that reverse the direction of a line, as a box.
 * @param {string} text
 */
export const visible = text => escaped(text, () => '\ufffd')

/**
 * Reports whether two texts begin with the same sentence, however they are wrapped.
 * @param {string} a
 * @param {string} b
 */
export function beginsAlike(a, b) {
  const [first, second] = [a, b].map(text => text.split(/\.(?:\s|$)/, 1)[0].replace(/\s+/g, ' '))
  return first === second
}
