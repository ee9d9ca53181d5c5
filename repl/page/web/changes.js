// The revisions of a folder in the browser of keys, and the buttons that take back a revision or put back a version.
import { compact } from './panes.js'
import { h } from './render.js'
import { running } from './shell.js'
import { textOf } from './text.js'
import { stampText } from './time.js'
import { count } from './words.js'

/** @import { Offer } from './controls.js' */
/** @import { FolderRevision, NamedKeys } from './types.js' */

/**
 * Describes the button for a command. A list is not drawn for each frame, so the button finds out at a click whether
 * it is busy. In a small window, the output is out of view until it gets room.
 * @param {Offer} offer
 */
function commandButton(offer) {
  const onclick = (/** @type {MouseEvent} */ { currentTarget, detail: clicks }) => {
    const current = running(offer, () => {
      document.body.classList.toggle('reading', compact.matches)
      // The focus would hold the list still, and hide the result. Only the keyboard needs to keep its place.
      if (clicks > 0 && currentTarget instanceof HTMLElement) currentTarget.blur()
    })
    if (current.onclick) current.onclick()
  }
  const attributes = { type: 'button', class: 'button', title: offer.command, onclick }
  return h('button', attributes, h('span', {}, offer.words), h('code', {}, offer.command))
}

/**
 * Describes the button that puts back a version. On the page, `revert` asks its own question.
 * @param {string} argument The key, as kv has quoted it for the shell.
 * @param {number} revision
 */
export const revertButton = (argument, revision) =>
  commandButton({ words: 'Put back', command: `revert ${argument} ${revision}` })

/**
 * Describes a revision. Its keys appear with a click, unless it has only one. `undo` asks its own question. There is
 * no button for an undo that would be refused.
 * @param {FolderRevision} row
 * @param {string} prefix That of the list.
 * @param {boolean} isWritable The user may write all keys with that prefix, and so expects a button.
 * @param {(key: string) => void} openKey
 */
export function drawRevision(row, prefix, isWritable, openKey) {
  const { revision, put, deleted, outside, denied, lock, lease_ended: leaseEnded } = row
  const isLost = row.partial || row.lost
  const canUndo = !isLost && !leaseEnded && !lock && !denied
  const beyond = outside ? `This revision also changed ${count(outside, 'key')} outside ${textOf(prefix)}.` : ''
  /** @type {(verb: string, keys: NamedKeys) => import('./render.js').Content} */
  const drawKeys = (verb, { count: total, first = [] }) => [
    first.map(atob).map(key =>
      h('button', { type: 'button', class: 'key', onclick: () => openKey(key) }, `${verb} `, h('bdi', {}, textOf(key))),
    ),
    total > first.length && h('small', {}, `${verb} ${count(total - first.length, 'more key')}. Use Find for these.`),
  ]
  const keys = [drawKeys('deleted', deleted), drawKeys('put', put)]
  const counts = Object.entries({ put, deleted }).map(([verb, { count: n }]) => n && `${verb} ${count(n, 'key')}`)
  const summary = h('summary', {}, counts.filter(Boolean).join(', '))
  return h(
    'li',
    { key: revision },
    h(
      'div',
      {},
      h('small', {}, h('strong', { title: 'Revision' }, revision), ` · ${stampText(row)}`),
      put.count + deleted.count === 1 ? keys : h('details', {}, summary, keys),
      beyond && h('small', { class: 'beyond' }, beyond),
      isLost && h('small', {}, 'Other changes of this revision are lost.'),
      leaseEnded && h('small', {}, 'A lease has ended.'),
      lock && h('small', {}, 'Locks and elections are not taken back.'),
      denied && isWritable && h('small', {}, 'It also changed keys that you may not change.'),
    ),
    canUndo && commandButton({ words: 'Take back', command: `undo ${revision}`, remark: beyond }),
  )
}
