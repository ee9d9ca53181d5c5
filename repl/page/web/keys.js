// The list of keys. While one is selected, each member is asked for its own value of it.
import { openBrowser } from './browser.js'
import { $, make, set, say, list, grouped } from './dom.js'
import { values } from './server.js'
import { textOf } from './text.js'

/** @typedef {{bytes: string, key: string, value: string}} Key See keys.go. The bytes are in base64. */
/** @typedef {{bytes: string, prefix: string, count: number}} Group */
/** @typedef {{value: string, exists: boolean, old: boolean, bytes?: string}} OwnValue */
/** @typedef {{name: string, state: string, applied: number, last: number, own?: OwnValue}} Member */

const pause = 200 // ms between two questions to the members

/** @type {Key | undefined} */
let selected
/** @type {Map<string, OwnValue>} The last answers, by member. */
let answers = new Map()
/** @type {string[]} */
let running = []

/** Returns the name of the selected key. */
export const selectedKey = () => selected?.key

/**
 * Gives the members of a new frame their own values, so that a replay has them, too.
 * @param {Member[]} members
 */
export function addOwnValues(members) {
  running = members.filter(m => m.state === 'running').map(m => m.name)
  for (const m of members) m.own = m.state === 'running' ? answers.get(m.name) : undefined
}

/**
 * Returns a member's own value of the selected key.
 * @param {Member} member
 */
export const ownValue = ({ own }) => selected && own?.bytes === selected.bytes ? own : undefined

/**
 * Selects a key, or none if it is the selected one.
 * @param {Key} key
 */
async function toggle(key) {
  const mine = selected = key.bytes === selected?.bytes ? undefined : { ...key }
  while (mine && mine === selected) {
    /** @type {Record<string, OwnValue>} */
    const byMember = await values(mine.bytes, running).catch(() => ({})) // the page reports a lost connection
    if (mine === selected) answers = new Map(Object.entries(byMember).map(([name, own]) => [name, { ...own, bytes: mine.bytes }]))
    await new Promise(resolve => setTimeout(resolve, pause))
  }
}

/**
 * Opens the browser of keys, which can select one.
 * @param {string} folder
 */
const browse = folder => openBrowser(folder, key => {
  if (btoa(key) !== selected?.bytes) toggle({ bytes: btoa(key), key: textOf(key), value: '' })
})
$('#keys h2 button').addEventListener('click', () => browse(''))

/**
 * @param {() => void} click
 * @param {string} name
 */
function createRow(click, name) {
  const button = make('button', { type: 'button' }, make('span', {}, name), make('code'))
  button.addEventListener('click', click)
  return make('li', {}, button)
}

/**
 * Draws the keys of a frame. The selected key stays in the list, even if it was deleted: a member may still have it.
 * @param {{keys: Key[], groups: Group[], key_count: number, unlisted: boolean, members: Member[]}} frame
 */
export function drawKeys({ keys, groups, key_count: count, unlisted, members }) {
  const none = members.some(m => m.state === 'running' && m.applied === m.last) ? 'none yet' : 'none applied yet' // as after a restart
  say($('#keys small'), count ? `${grouped(count)}${keys.length && !selected ? ', click one' : ''}` : unlisted ? 'Browse lists them' : none)
  const kept = selected && !keys.some(k => k.bytes === selected?.bytes) ? [{ ...selected, value: '' }] : []
  /** @param {Key | Group} row */
  const create = row => 'prefix' in row ? createRow(() => browse(atob(row.bytes)), `${row.prefix}…`) : createRow(() => toggle(row), row.key)
  /** @type {(li: HTMLElement, row: Key | Group) => void} */
  const update = ({ children: [button] }, row) => {
    set(button, 'prefix' in row ? { class: 'group' } : { 'aria-pressed': String(row.bytes === selected?.bytes) })
    say(button.lastChild, 'prefix' in row ? `${grouped(row.count)} ${row.count === 1 ? 'key' : 'keys'}` : row.value)
  }
  list($('#keys ul'), [...kept, ...keys, ...groups], (/** @type {Key | Group} */ row) => 'prefix' in row ? `${row.bytes}…` : row.bytes, create, update)
}
