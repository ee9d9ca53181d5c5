// The list of keys. While one is selected, the data column shows each member's own value of it.
import { openBrowser } from './browser.js'
import { $ } from './dom.js'
import { currentTab, openTab } from './panes.js'
import { h, render } from './render.js'
import { values } from './server.js'
import { textOf } from './text.js'
import { count, visible } from './words.js'

/** @import { Frame, Member, OwnValue } from './frame.js' */
/** @import { Key } from './types.js' */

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
export const ownValue = ({ own }) => (selected && own?.bytes === selected.bytes ? own : undefined)

/**
 * Selects a key, or none if it is the selected one.
 * @param {Key} key
 */
async function toggle(key) {
  const mine = (selected = key.bytes === selected?.bytes ? undefined : { ...key })
  while (mine && mine === selected) {
    /** @type {Record<string, OwnValue>} */
    const byMember = await values(mine.bytes, running).catch(() => ({})) // the page reports a lost connection
    if (mine === selected)
      answers = new Map(Object.entries(byMember).map(([name, own]) => [name, { ...own, bytes: mine.bytes }]))
    await new Promise(resolve => setTimeout(resolve, pause))
  }
}

/**
 * Shows a folder in the browser of keys, which can select a key.
 * @param {string} folder
 */
const browse = folder =>
  openBrowser(folder, key => {
    if (btoa(key) !== selected?.bytes) toggle({ bytes: btoa(key), key: textOf(key), value: '' })
    openTab('cluster')
  })
addEventListener('tab', () => {
  if (currentTab() === 'keys') browse('')
})

/**
 * Draws the keys of a frame. The selected key stays in the list, even if it was deleted: a member may still have it.
 * @param {Frame} frame
 */
export function drawKeys({ keys, groups, key_count: total, unlisted, members, status_only: statusOnly }) {
  // As after a restart.
  const none = members.some(m => m.state === 'running' && m.applied === m.last) ? 'No keys yet' : 'No keys applied yet'
  const kept = selected && !keys.some(k => k.bytes === selected?.bytes) ? [{ ...selected, value: '' }] : []
  /**
   * @type {(key: string, name: string, value: string, attributes: import('./render.js').Attributes) =>
   *   import('./render.js').Shape}
   */
  const row = (key, name, value, attributes) =>
    h(
      'li',
      { key },
      h('button', { type: 'button', ...attributes }, h('span', {}, visible(name)), h('code', {}, visible(value))),
    )
  const select = (/** @type {Key} */ key) => {
    toggle(key)
    if (selected) openTab('cluster')
  }
  render(
    $('#keys'),
    h('h2', { 'aria-level': 1 }, total ? count(total, 'key') : unlisted ? 'Keys' : none),
    keys.length + kept.length > 0 &&
      !statusOnly &&
      h('small', {}, 'Click a key to follow it on each node, and again to stop.'),
    h(
      'ul',
      { translate: 'no' },
      [...kept, ...keys].map(key =>
        row(key.bytes, key.key, key.value, {
          'aria-pressed': String(key.bytes === selected?.bytes),
          onclick: () => select(key),
        }),
      ),
      groups.map(({ bytes, prefix, count: number }) =>
        row(`${bytes}…`, `${prefix}…`, count(number, 'key'), { onclick: () => browse(atob(bytes)) }),
      ),
    ),
  )
}
