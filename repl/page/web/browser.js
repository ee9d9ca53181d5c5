// The browser of keys: the folders of `tree`, the matches of `find`, and the `history` of a key.
import { $, make, say, grouped } from './dom.js'
import { browse } from './server.js'
import { bytesOf, indented, textOf } from './text.js'

/** @typedef {import('./text.js').Data} Data */
/** @typedef {{key: Data, folder?: boolean, keys?: number}} Row A line of `tree` or `find`. */
/** @typedef {{type: string, value: Data | null, revision: number, lease: number | null}} Version A line of `history`. */
/** @typedef {{command: string, word: string, value?: string, regex?: boolean}} Query See browse.go. The word has a character per byte. */

/** @type {HTMLFormElement} */ const form = $('#search')
/** @type {HTMLInputElement} */ const pattern = $('#pattern')
/** @type {HTMLInputElement} */ const value = $('#value')
/** @type {HTMLInputElement} */ const regex = $('#regex')

const firstRows = 100, firstVersions = 10
const mostRows = 4999 // the server allows one more
const mostText = 100_000 // characters of a value

/** @type {(key: string) => void} Shows each member's own value of a key. */
let compare = () => {}

/** A list that shows the answer to one query at a time. */
class Answer {
  connection = new AbortController()

  /** @param {HTMLElement} section */
  constructor(section) {
    this.rows = /** @type {HTMLElement} */ (section.querySelector('ul'))
    this.status = /** @type {HTMLElement} */ (section.querySelector('[role=status]'))
  }

  /**
   * Shows the lines of an answer as they come. One more than the limit is asked for, to know whether there are more.
   * @template T
   * @param {Query} query
   * @param {number} limit
   * @param {(line: T, index: number) => HTMLElement} create
   * @param {number} [scrolled] Where the list was, if it is read again with a higher limit.
   */
  async show(query, limit, create, scrolled = 0) {
    this.connection.abort()
    const connection = this.connection = new AbortController()
    this.rows.replaceChildren()
    this.status.replaceChildren(query.command === 'find' ? 'Searching… ' : 'Reading… ', button('Cancel', () => connection.abort()))
    let count = 0
    const failure = await browse({ ...query, word: btoa(query.word), limit: limit + 1 }, connection.signal, (/** @type {T} */ line) => {
      if (!connection.signal.aborted && count++ < limit) this.rows.append(create(line, count - 1))
    })
    if (connection !== this.connection) return
    if (scrolled) this.rows.scrollTop = scrolled
    const more = () => this.show(query, Math.min(3 * limit, mostRows), create, this.rows.scrollTop)
    const none = query.command === 'find' ? 'Nothing matches.' : 'No keys.'
    if (failure || count <= limit) this.status.replaceChildren(failure || (count ? '' : none))
    else this.status.replaceChildren(`The first ${grouped(limit)}. `, limit < mostRows ? button('Show more', more) : 'Search for the others.')
  }
}

const found = new Answer($('#found')), versions = new Answer($('#versions'))

/**
 * @param {string} words
 * @param {() => void} click
 * @param {(Node | string)[]} more
 */
function button(words, click, ...more) {
  const element = make('button', { type: 'button' }, make('span', {}, words), ...more)
  element.addEventListener('click', click)
  return element
}

/**
 * @param {Row} row
 * @param {string[]} path The folders that lead to the row, from the top.
 */
function createRow({ key, folder, keys = 0 }, path) {
  const bytes = bytesOf(key), name = textOf(bytes.slice(path.at(-1)?.length) || bytes)
  if (folder) return make('li', {}, button(name, () => openFolder([...path, bytes]), make('small', {}, `${grouped(keys)} ${keys === 1 ? 'key' : 'keys'}`)))
  const element = button(name, () => {
    found.rows.querySelector('[aria-current]')?.removeAttribute('aria-current')
    element.setAttribute('aria-current', 'true')
    openKey(bytes)
  })
  return make('li', {}, element)
}

/** @param {string[]} path The prefixes of the folders from the top, which is none. */
function openFolder(path) {
  form.reset()
  const steps = path.map((prefix, i) => button(textOf(prefix.slice(path[i - 1]?.length)), () => openFolder(path.slice(0, i + 1))))
  for (const step of steps) step.translate = false
  showPath(...steps)
  found.show({ command: 'tree', word: path.at(-1) ?? '' }, firstRows, (/** @type {Row} */ row) => createRow(row, path))
}

/** @param {(Node | string)[]} steps */
function showPath(...steps) {
  const hadFocus = $('#found').contains(document.activeElement) // on a button that is about to go
  $('#path').replaceChildren(button('All keys', () => openFolder([])), ...steps)
  if (hadFocus) $('#path button:last-of-type').focus()
  closeKey()
}

/**
 * The newest version is open, and the others open with a click.
 * @param {Version} version
 * @param {number} index
 */
function createVersion({ type, value, revision, lease }, index) {
  const bytes = bytesOf(value ?? ''), text = textOf(bytes.slice(0, mostText), true)
  const facts = [index ? '' : 'now', `revision ${revision}`, type === 'delete' ? 'deleted' : `${grouped(bytes.length)} B`, lease ? 'with a lease' : '']
  const title = facts.filter(Boolean).join(' · ')
  if (type === 'delete') return make('li', { class: 'deleted' }, title)
  const shown = bytes.length > mostText ? `${text}…\n(get KEY -raw in the shell prints all of it)` : indented(text)
  const summary = make('summary', {}, make('span', {}, title), make('code', {}, text.slice(0, 200)))
  return make('li', {}, make('details', { open: index === 0 }, summary, make('pre', {}, shown)))
}

/** @param {string} key */
function openKey(key) {
  $('#versions').hidden = false
  say($('#versions h3'), textOf(key))
  $('#compare').onclick = () => compare(key)
  versions.show({ command: 'history', word: key }, firstVersions, createVersion)
}

function closeKey() {
  versions.connection.abort()
  $('#versions').hidden = true
}

/**
 * Opens the browser.
 * @param {string} folder The prefix to begin with, a character per byte; '' for the top.
 * @param {(key: string) => void} onCompare
 */
export function openBrowser(folder, onCompare) {
  compare = onCompare
  openFolder(folder ? [folder] : [])
}

form.addEventListener('submit', event => {
  event.preventDefault()
  if (!pattern.value && !value.value) return openFolder([])
  showPath(make('small', {}, 'search'))
  const query = { command: 'find', word: bytesOf(pattern.value), value: value.value, regex: regex.checked }
  found.show(query, firstRows, (/** @type {Row} */ row) => createRow(row, []))
})
$('#back').addEventListener('click', closeKey)
addEventListener('tab', () => {
  if ($('#browser').checkVisibility()) return
  found.connection.abort()
  closeKey()
})
