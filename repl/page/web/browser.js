// The browser of keys: the folders of `tree`, the matches of `find`, the changes of a folder, and the `history` of a
// key. Each is read again when the keys have changed.
import { drawRevision, revertButton } from './changes.js'
import { $, say, grouped } from './dom.js'
import { LiveList } from './live.js'
import { h, render } from './render.js'
import { browse } from './server.js'
import { readList, writeList } from './stored.js'
import { bytesOf, indented, textOf } from './text.js'
import { stampText } from './time.js'
import { mayWrite, unreadable } from './values.js'

/** @import { Content } from './render.js' */
/** @import { Stamp } from './time.js' */
/** @import { FolderRevision, ListHead } from './types.js' */
/** @import { Source } from './values.js' */
/** @typedef {import('./text.js').Data} Data */
/** @typedef {{key: Data, folder?: boolean, keys?: number, deleted_key?: string}} Row A line of `tree` or `find`. */
/** @typedef {{revision: number, value: Data, deleted?: boolean, has_lease?: boolean} & Stamp} Version */
/** @typedef {{command: string, word: string, value?: string, regex?: boolean}} Query See browse.go. The word has a character per byte. */

/** @type {HTMLFormElement} */ const form = $('#search')
/** @type {HTMLInputElement} */ const pattern = $('#pattern')
/** @type {HTMLInputElement} */ const value = $('#value')
/** @type {HTMLInputElement} */ const regex = $('#regex')

const firstRows = 100, firstVersions = 10, firstRevisions = 20
const mostRows = 4999 // the server allows one more
const mostText = 100_000 // characters of a value

const aboutSets = '[ is a wildcard, as in [a-c]. For the bracket itself, write \\[. '

const leastPause = 300 // ms between two reads of a list
const pauseFactor = 5 // after a slow read, the cluster gets so many times as long for its users
const longestPause = 10_000 // ms, for changes and versions: after one slow read, an erased value must not stay for long

/** @type {(key: string) => void} Shows each member's own value of a key. */
let compare = () => {}
/** @type {Source} */
let source = unreadable('Connecting to kv…')
/** @type {string | undefined} The key whose versions are shown. */
let opened

/**
 * @param {string} words
 * @param {() => void} onclick
 * @param {import('./render.js').Attributes} [attributes]
 * @param {Content} [more]
 */
const button = (words, onclick, attributes, more) =>
  h('button', { type: 'button', onclick, ...attributes }, h('span', {}, words), more)

/** A list that shows the answer to one query at a time. */
class Answer {
  /** @type {{query: Query, limit: number, drawLine: (line: any, index: number) => Content} | undefined} */
  asked
  /** @type {unknown[]} */
  lines = []
  /** @type {ListHead} */
  head = {}
  failure = ''
  state = '' // of the source, when the last read began
  at = '' // the member that it has asked
  /** @type {AbortController | undefined} That of the read that is going on. */
  reading
  isAwaited = false // the person has started that read
  isCanceled = false
  nextRead = 0 // the earliest time for a read that the page starts
  none = 'No keys. '

  /**
   * @param {HTMLElement} section
   * @param {string} noun What a line stands for.
   * @param {(line: any) => unknown} keyOf
   */
  constructor(section, noun, keyOf) {
    this.list = new LiveList(`live-${section.id}`, noun, keyOf)
    this.rows = /** @type {HTMLElement} */ (section.querySelector('.rows'))
    this.status = /** @type {HTMLElement} */ (section.querySelector('[role=status]'))
  }

  /**
   * @template T
   * @param {Query} query
   * @param {number} limit
   * @param {(line: T, index: number) => Content} drawLine
   */
  show(query, limit, drawLine) {
    this.close()
    this.asked = { query, limit, drawLine }
    this.read(true)
  }

  close() {
    this.reading?.abort()
    this.asked = this.reading = undefined
    this.lines = []
    this.head = { unsupported: this.head.unsupported }
    render(this.rows)
  }

  /** Reports whether the lines are the current ones, or are about to be replaced by them. */
  isCurrent = () => !source.doubt && !this.failure && (this.state === source.state || !source.isCostly)

  /** Reads again if the keys have changed. A read does not wait for a member that has fallen silent. */
  keepUp() {
    if (!this.asked) return
    if (this.list.isBehind && !this.list.isInUse()) this.draw()
    const isOutdated = this.state !== source.state && !this.isCanceled && !source.isCostly && !document.hidden
    const isDue = this.reading ? !source.answering.includes(this.at) : performance.now() >= this.nextRead
    if (isOutdated && isDue) this.read(false)
    else this.drawStatus()
  }

  /**
   * Asks for one line more than the limit, to know whether there are more. The old lines stay until the end. An empty
   * list fills as the lines come.
   * @param {boolean} isAwaited
   * @param {number} [through] The newest revision of the changes or versions to read.
   */
  async read(isAwaited, through) {
    if (!this.asked) return
    const { query, limit } = this.asked
    const { state, at, obstacle } = source
    const began = performance.now()
    this.reading?.abort()
    const reading = new AbortController()
    /** @type {unknown[]} */
    const lines = []
    if (!this.lines.length) this.lines = lines
    Object.assign(this, { state, at, reading, isAwaited, isCanceled: false })
    this.drawStatus()
    const drawing = setInterval(() => this.lines === lines && this.draw(isAwaited), leastPause)
    const deleted = query.command === 'find' && !query.value && !source.doubt // the history needs a leader
    const request = { ...query, word: btoa(query.word), limit: limit + 1, at, through, deleted }
    const take = (/** @type {{head?: ListHead}} */ line) => {
      if (reading !== this.reading) return
      if (line.head) this.head = line.head
      else lines.push(line)
    }
    const failure = obstacle ?? (await browse(request, reading.signal, take))
    clearInterval(drawing)
    if (reading !== this.reading) return
    Object.assign(this, { lines, failure, reading: undefined, isCanceled: reading.signal.aborted })
    const pause = Math.max(leastPause, pauseFactor * (performance.now() - began))
    const isOfKeys = query.command === 'tree' || query.command === 'find' // such a read may visit all keys
    this.nextRead = performance.now() + (isOfKeys ? pause : Math.min(pause, longestPause))
    if (through) this.state = '' // the newer changes are still to be counted
    this.draw(isAwaited)
  }

  /** @param {boolean} [isAwaited] The person has asked for these lines, so they appear even in a list that is in use. */
  draw(isAwaited) {
    if (!this.asked) return
    if (isAwaited) this.list.release()
    const { limit, drawLine } = this.asked
    const options = { isCut: this.lines.length > limit, redraw: () => this.draw() }
    render(this.rows, this.list.draw(this.lines.slice(0, limit), drawLine, options))
    this.drawStatus()
  }

  drawStatus() {
    if (this.asked) render(this.status, this.statusOf(this.asked))
  }

  /**
   * @param {{query: Query, limit: number}} asked
   * @returns {Content}
   */
  statusOf(asked) {
    const { query, limit } = asked
    if (this.reading && this.isAwaited)
      return [query.command === 'find' ? 'Searching… ' : 'Reading… ', button('Cancel', () => this.reading?.abort())]
    const again = button('Read again', () => this.read(true))
    if (this.failure) return [`${this.failure} `, !source.obstacle && again]
    const readMore = () => {
      asked.limit = Math.min(3 * limit, mostRows)
      // The older changes or versions continue those that the person sees, however many have come since.
      const through = this.list.shown[0]?.revision
      if (through) this.list.hold()
      this.read(true, through)
    }
    const more = limit < mostRows ? button('Show more', readMore) : 'Search for the others.'
    return [
      this.lines.length === 0 && (query.command === 'find' ? 'Nothing matches. ' : this.none),
      query.command === 'find' && !query.regex && /(?<!\\)\[/.test(query.word) && aboutSets,
      this.lines.length > limit && [`The first ${grouped(limit)}. `, more, ' '],
      source.isCostly && this.state !== source.state ? ['The keys may have changed. ', again] : source.doubt,
    ]
  }
}

/** The changes of a folder. No member tells them from its own state, so they wait while the keys are in doubt. */
class Changes extends Answer {
  none = 'No changes. '

  keepUp() {
    if (source.doubt) this.read(false)
    else super.keepUp()
  }

  /** @type {Answer['read']} */
  async read(isAwaited, through) {
    if (!source.doubt) return super.read(isAwaited, through)
    this.reading?.abort()
    Object.assign(this, { reading: undefined, state: '' })
    this.drawStatus()
  }

  /** @param {{query: Query, limit: number}} asked */
  statusOf(asked) {
    if (source.doubt) return 'New changes appear once a leader is in contact with a majority, and no messages are held.'
    const { compacted, losses, readable = [] } = this.head
    const isAtEnd = !this.failure && !(this.reading && this.isAwaited) && this.lines.length <= asked.limit
    const gone = this.head.begins_at_grant
      ? `The list begins with your grant, after revision ${compacted}. An admin can read further back.`
      : `Older changes are gone: the history begins after revision ${compacted}.`
    const others = readable.slice(1).map(atob).map(prefix => [button(textOf(prefix), () => openFolder([prefix])), ' '])
    return [
      others.length > 0 && ['You may also read ', others],
      super.statusOf(asked),
      losses && `${losses} `,
      isAtEnd && compacted !== undefined && gone,
    ]
  }

  /** The first of the parts that the user may read stands for a prefix that the user may not read whole. */
  prefix = () => (this.head.readable ? atob(this.head.readable[0]) : (this.asked?.query.word ?? ''))

  /** @param {boolean} [isAwaited] */
  draw(isAwaited) {
    super.draw(isAwaited)
    render($('#changes h3'), 'Changes of ', this.prefix() ? h('bdi', {}, `${textOf(this.prefix())}…`) : 'all keys')
    $('#browser').classList.toggle('without-changes', this.head.unsupported === true)
  }
}

const found = new Answer($('#found'), 'key', row => JSON.stringify([row.key, row.folder, row.deleted_key]))
const versions = new Answer($('#versions'), 'version', version => version.revision)
versions.none = 'No version is kept. '
const changes = new Changes($('#changes'), 'change', row => row.revision)

/**
 * Keeps the open lists up to date.
 * @param {Source} latest That of each frame.
 */
export function readFrom(latest) {
  const wasCurrent = versions.isCurrent()
  if (JSON.stringify(latest.writable) !== JSON.stringify(source.writable)) outdateLists() // for their buttons
  source = latest
  found.keepUp()
  versions.keepUp()
  changes.keepUp()
  if (versions.isCurrent() !== wasCurrent) versions.draw()
}

/** Lets the open lists read again, although the keys seem to be the same. */
export function outdateLists() {
  for (const list of [found, versions, changes]) list.state = ''
}

/**
 * @param {Row} row
 * @param {string[]} path The folders that lead to the row, from the top.
 */
function drawRow({ key, folder, keys = 0, deleted_key: deleted }, path) {
  const bytes = deleted ? atob(deleted) : bytesOf(key), name = textOf(bytes.slice(path.at(-1)?.length) || bytes)
  const count = h('small', {}, `${grouped(keys)} ${keys === 1 ? 'key' : 'keys'}`)
  if (folder) return h('li', { key: `folder ${bytes}` }, button(name, () => openFolder([...path, bytes]), {}, count))
  const attributes = { 'aria-current': bytes === opened && 'true' }
  const remark = deleted && h('small', {}, 'deleted')
  return h('li', { key: `key ${bytes}` }, button(name, () => openKey(bytes), attributes, remark))
}

/** @param {string[]} path The prefixes of the folders from the top, which is none. */
function openFolder(path) {
  form.reset()
  writeList('sessionStorage', 'folder', path)
  const nameOf = (/** @type {number} */ i) => textOf(path[i].slice(path[i - 1]?.length))
  showPath(path.map((_, i) => button(nameOf(i), () => openFolder(path.slice(0, i + 1)), { translate: 'no' })))
  found.show({ command: 'tree', word: path.at(-1) ?? '' }, firstRows, (/** @type {Row} */ row) => drawRow(row, path))
  showChanges(path.at(-1) ?? '')
}

/** @param {string} prefix */
function showChanges(prefix) {
  const drawLine = (/** @type {FolderRevision} */ row) =>
    drawRevision(row, changes.prefix(), mayWrite(source, changes.prefix()), openKey)
  changes.show({ command: 'changes', word: prefix }, firstRevisions, drawLine)
  changes.draw()
}

/** @param {Content} steps */
function showPath(steps) {
  const hadFocus = $('#found').contains(document.activeElement) // on a button that is about to go
  render($('#path'), button('All keys', () => openFolder([])), steps)
  if (hadFocus) $('#path button:last-of-type').focus()
  closeKey()
}

/**
 * The newest version is open, and the others open with a click. While the list holds still, a version keeps its row
 * even after it was erased, but not its value.
 * @param {Version} version
 * @param {number} index
 */
function drawVersion(version, index) {
  const { revision, value, deleted, has_lease: hasLease } = version
  const { argument = '', newest, kept_from: keptFrom = 0 } = versions.head
  const bytes = bytesOf(value), text = textOf(bytes.slice(0, mostText), true)
  const age = index ? '' : revision !== newest ? 'old' : versions.isCurrent() ? 'now' : 'last known'
  const absence = deleted ? 'deleted' : revision < keptFrom && 'no longer kept'
  const facts = [`revision ${revision}`, absence || `${grouped(bytes.length)} B`, hasLease ? 'with a lease' : '']
  const stamp = h('span', { class: 'stamp' }, stampText(version))
  const title = h('span', {}, age && [h('span', { class: 'age' }, age), ' · '], `${facts.filter(Boolean).join(' · ')} · `, stamp)
  if (absence) return h('li', { key: revision, class: 'deleted' }, title)
  const shown = bytes.length > mostText ? `${text}…\n(get KEY -raw in the shell prints all of it)` : indented(text)
  const summary = h('summary', {}, title, h('code', {}, text.slice(0, 200)))
  const mayRevert = index > 0 && mayWrite(source, opened ?? '')
  // The time of an old version can run out without a change in the store, so the page cannot promise a revert.
  const command = h('code', {}, `revert ${argument} ${revision}`)
  const aboutLease = mayRevert && hasLease && h('small', {}, command, ' tries to put it back.')
  const attributes = { open: index === 0, class: index === 0 && 'newest' }
  const details = h('details', attributes, summary, h('pre', {}, shown), aboutLease)
  return h('li', { key: revision }, details, mayRevert && !hasLease && revertButton(argument, revision))
}

/** @param {string} key */
function openKey(key) {
  opened = key
  found.draw()
  $('#versions').hidden = false
  say($('#versions h3'), textOf(key))
  $('#compare').onclick = () => compare(key)
  versions.show({ command: 'history', word: key }, firstVersions, drawVersion)
}

function closeKey() {
  opened = undefined
  versions.close()
  $('#versions').hidden = true
  found.draw()
}

/**
 * Opens the browser.
 * @param {string[] | undefined} path See openFolder. Without it, the folder that was open last is opened again.
 * @param {(key: string) => void} onCompare
 */
export function openBrowser(path, onCompare) {
  compare = onCompare
  openFolder(path ?? readList('sessionStorage', 'folder'))
}

form.addEventListener('submit', event => {
  event.preventDefault()
  if (!pattern.value && !value.value) return openFolder([])
  showPath(h('small', {}, 'search'))
  const query = { command: 'find', word: bytesOf(pattern.value), value: value.value, regex: regex.checked }
  found.show(query, firstRows, (/** @type {Row} */ row) => drawRow(row, []))
  showChanges(regex.checked ? '' : query.word.replace(/[*?[\\].*/s, '')) // up to the first wildcard
})
$('#back').addEventListener('click', closeKey)
addEventListener('tab', () => {
  if ($('#browser').checkVisibility()) return
  found.close()
  changes.close()
  closeKey()
})
