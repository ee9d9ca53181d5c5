// What a click on the picture shows: the facts of a node, a link, an entry or a message, and the commands for it. They
// take the place of the shell's output, so that nothing covers the picture.
import { noteOn } from './arranged.js'
import { ofLink, ofMember, ofMessage } from './commands.js'
import { $ } from './dom.js'
import { entryAt, memberOf, stateAt } from './frame.js'
import { isPast } from './playback.js'
import { h, render } from './render.js'
import { button, run } from './shell.js'
import { visible } from './words.js'

/** @import { Frame } from './frame.js' */
/** @import { Fact, Message } from './types.js' */
/** @import { Content } from './render.js' */
/** @typedef {{title: Content, facts: Fact[], offers: import('./controls.js').Offer[], content?: Content}} About */

/** @type {HTMLElement} */ const panel = $('#details')

/** @typedef {(frame: Frame) => About | undefined} Subject */
/** @type {Subject | undefined} It is asked for each drawing, so it follows the cluster. */
let subject
/** @type {Frame | undefined} */
let shown
/** @type {Element | null} What had the focus. */
let opener = null

/** @param {Subject} about */
export function showDetails(about) {
  subject = about
  opener = document.activeElement
  if (shown) drawDetails(shown)
  panel.focus()
}

function close() {
  const hadFocus = panel.contains(document.activeElement)
  subject = undefined
  document.body.classList.remove('detailed')
  if (hadFocus) (opener instanceof SVGElement && opener.isConnected ? opener : $('#picture')).focus()
}

export const hasDetails = () => subject !== undefined

/** @param {string} name */
export const showMember = name =>
  showDetails(frame => {
    const member = memberOf(frame, name)
    return member && { title: name, facts: member.facts ?? [], offers: ofMember(frame, member) }
  })

/**
 * @param {string} a
 * @param {string} b
 */
export const showLink = (a, b) =>
  showDetails(frame => ({ title: `The link between ${a} and ${b}`, facts: [], offers: ofLink(frame, a, b) }))

/** @param {Message} message */
export const showMessage = message =>
  showDetails(frame => ({
    title: `${message.from} → ${message.to}: ${message.text}`,
    facts: message.facts,
    offers: ofMessage(frame, message),
  }))

/**
 * @param {string} name
 * @param {number} index
 */
export const showEntry = (name, index) =>
  showDetails(frame => {
    const member = memberOf(frame, name)
    const entry = member && entryAt(member, index)
    if (!member || !entry) return undefined
    const state = stateAt(frame, member, index)
    const note = noteOn(frame, member, entry)
    const commands = entry.details?.length && !note ? entry.details : [entry.text]
    const more = entry.commands - commands.length
    const end = note || (more > 0 && `and ${more} more`)
    const facts = [...commands, ...(end ? [end] : [])].map(value => ({ name: '', value }))
    return { title: `Entry ${index} of ${name}, term ${entry.term}, ${state}`, facts, offers: [] }
  })

const mostListed = 50 // entries of a fold

/**
 * @param {string} name
 * @param {number} from
 * @param {number} to
 */
export const showFold = (name, from, to) => run(`log ${name} ${Math.max(from, to - mostListed + 1)} ${to}`)

/** @param {Frame} frame */
export function drawDetails(frame) {
  shown = frame
  const about = subject?.(frame)
  if (!about) return subject && close()
  document.body.classList.add('detailed')
  render(
    panel,
    h('h3', { 'aria-level': 2 }, about.title),
    h(
      'dl',
      { translate: 'no' },
      about.facts.map(({ name, value }) =>
        h('div', {}, name && h('dt', {}, name), h('dd', {}, value.split('\n').map(visible).join('; '))),
      ),
    ),
    about.content,
    h('div', { class: 'offers' }, !isPast() && about.offers.map(offer => button(offer, { key: offer.command }))),
    h('button', { type: 'button', class: 'close', onclick: close }, 'Close'),
  )
}

addEventListener('command', close)
$('nav').addEventListener('click', close) // on a phone, the details take the place of the column
addEventListener('keydown', event => {
  if (event.key === 'Escape') close()
})
