// The list of the newest keys, beside the browser of keys. A click follows one.
import { openBrowser } from './browser.js'
import { $ } from './dom.js'
import { follow, followedKey, stopFollowing } from './follow.js'
import { LiveList } from './live.js'
import { currentTab, openTab } from './panes.js'
import { h, render } from './render.js'
import { textOf } from './text.js'
import { count, visible } from './words.js'

/** @import { Frame } from './frame.js' */
/** @typedef {{key: string, name: string, value: string, attributes: import('./render.js').Attributes}} Row */

/** @param {string} bytes Those of a key, in base64. */
function showOnEachNode(bytes) {
  follow(bytes)
  openTab('cluster')
}

const longestName = 240 // bytes; the column has no room for more

/**
 * Writes a key as the browser of keys does, which stands beside this list.
 * @param {string} bytes In base64.
 */
const nameOf = bytes => textOf(atob(bytes).slice(0, longestName))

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
  const kept = followed && !keys.some(k => k.bytes === followed.bytes) ? [{ ...followed, value: '' }] : []
  /** @type {Row[]} */
  const rows = [
    ...[...kept, ...keys].map(({ bytes, value }) => {
      const name = nameOf(bytes)
      const onclick = () => (bytes === followed?.bytes ? stopFollowing() : showOnEachNode(bytes))
      return { key: bytes, name, value, attributes: { 'aria-pressed': String(bytes === followed?.bytes), onclick } }
    }),
    ...groups.map(({ bytes, count: number }) => {
      const attributes = { onclick: () => browse([atob(bytes)]) }
      return { key: `${bytes}…`, name: `${nameOf(bytes)}…`, value: count(number, 'key'), attributes }
    }),
  ]
  /** @param {Row} row While the list holds still, it may be an old one, whose value may have been erased since. */
  const drawRow = row => {
    const value = h('code', {}, rows.includes(row) && visible(row.value))
    const button = h('button', { type: 'button', ...row.attributes }, h('span', {}, row.name), value)
    return h('li', { key: row.key }, button)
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
