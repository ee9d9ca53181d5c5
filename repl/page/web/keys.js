// The list of the newest keys, beside the browser of keys. A click follows one.
import { openBrowser } from './browser.js'
import { $ } from './dom.js'
import { follow, followedKey, stopFollowing } from './follow.js'
import { LiveList } from './live.js'
import { currentTab, openTab } from './panes.js'
import { h, render } from './render.js'
import { count, visible } from './words.js'

/** @import { Frame } from './frame.js' */
/** @typedef {{key: string, name: string, value: string, attributes: import('./render.js').Attributes}} Row */

/** @param {string} bytes Those of a key, in base64. */
function showOnEachNode(bytes) {
  follow(bytes)
  openTab('cluster')
}

/** @type {LiveList<Row>} */
const list = new LiveList('live-keys', 'key', row => row.key)

/** @param {string[]} [path] */
const browse = path => openBrowser(path, key => showOnEachNode(btoa(key)))
addEventListener('tab', () => {
  if (currentTab() === 'keys') browse()
})

/**
 * Draws the keys of a frame. The followed key stays in the list, even if it was deleted: a member may still have it.
 * @param {Frame} frame
 */
export function drawKeys({ keys, groups, key_count: total, unlisted, members, status_only: statusOnly }) {
  // As after a restart.
  const none = members.some(m => m.state === 'running' && m.applied === m.last) ? 'No keys yet' : 'No keys applied yet'
  const followed = followedKey()
  const kept = followed && !keys.some(k => k.bytes === followed.bytes) ? [{ ...followed, key: followed.name, value: '' }] : []
  /** @type {Row[]} */
  const rows = [
    ...[...kept, ...keys].map(({ bytes, key: name, value }) => {
      const onclick = () => (bytes === followed?.bytes ? stopFollowing() : showOnEachNode(bytes))
      return { key: bytes, name, value, attributes: { 'aria-pressed': String(bytes === followed?.bytes), onclick } }
    }),
    ...groups.map(({ bytes, prefix, count: number }) => {
      const attributes = { onclick: () => browse([atob(bytes)]) }
      return { key: `${bytes}…`, name: `${prefix}…`, value: count(number, 'key'), attributes }
    }),
  ]
  /** @param {Row} row While the list holds still, it may be an old one, whose value may have been erased since. */
  const drawRow = row => {
    const value = h('code', {}, rows.includes(row) && visible(row.value))
    const name = h('span', {}, visible(row.name))
    return h('li', { key: row.key }, h('button', { type: 'button', ...row.attributes }, name, value))
  }
  render(
    $('#keys'),
    h('h2', { 'aria-level': 1 }, total ? count(total, 'key') : unlisted ? 'Keys' : none),
    list.draw(rows, drawRow, { attributes: { translate: 'no' }, isCut: total > rows.length }),
    // This comes and goes with the keys, so above the list it would move the rows.
    keys.length + kept.length > 0 &&
      !statusOnly &&
      h('small', {}, 'Click a key to follow it on each node, and again to stop.'),
  )
}
