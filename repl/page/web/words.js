// Puts numbers, names and entries into words.
import { grouped } from './dom.js'

/** @import { Entry } from './frame.js' */

const longValue = 24 // bytes; of a longer value, the size says more than the beginning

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
const size = bytes => (bytes < 1024 ? `${bytes} B` : `${Math.round(bytes / 1024)} KiB`)

/**
 * Returns what an entry does, in the longest and then in shorter forms.
 * @param {Entry} entry
 * @returns {string[]}
 */
export function formsOf({ put, housekeeping, commands, text }) {
  if (put && put.size > longValue) return [`${put.key}, ${size(put.size)}`, put.key]
  if (put?.conditional) return [`${put.key} = ${put.value}, if…`, `${put.key}=${put.value} if…`, `${put.value}, if…`]
  if (put) return [`${put.key} = ${put.value}`, `${put.key}=${put.value}`, put.value]
  if (!housekeeping) return [commands > 1 ? count(commands, 'write') : text]
  return [text, text.replace(/^(start of term) \d+$/, '$1')]
}

/**
 * Shows control and format characters, such as those that reverse the direction of a line, as a box.
 * @param {string} text
 */
export const visible = text => text.replace(/[\p{Cc}\p{Cf}]/gu, '\ufffd')
