// What a click shows of a member or a message: the fields of figure 2 of the Raft paper.
import { $, byIndex, make, say, list } from './dom.js'

/** @typedef {{name: string, value: string}} Fact See facts.go. */
/** @typedef {{title: string, facts: Fact[]}} About */
/** @typedef {() => About | undefined} Subject */
/** @typedef {{from: string, to: string, kind: string, text: string, reason: string, facts: Fact[]}} Message */

/** @type {Subject | undefined} */
let subject

/**
 * @param {Message} message
 * @returns {About}
 */
export const aboutMessage = ({ from, to, text, facts }) => ({ title: `${from} → ${to}: ${text}`, facts })

/**
 * @param {{name: string, facts: Fact[] | null} | undefined} member
 * @returns {About | undefined}
 */
export const aboutMember = member => member?.facts ? { title: member.name, facts: member.facts } : undefined

/**
 * Chooses what the menu tells about. It is asked again for each drawing, so an open menu follows the cluster.
 * @param {Subject} [about]
 */
export function showFacts(about) {
  subject = about
  drawFacts()
}

export function drawFacts() {
  const about = subject?.()
  $('#facts').hidden = !about
  if (!about) return
  say($('#facts h2'), about.title)
  /** @type {(row: HTMLElement, fact: Fact) => void} */
  const update = (row, { name, value }) => {
    say(row.firstChild, name)
    say(row.lastChild, value)
  }
  list($('#facts dl'), about.facts, byIndex, () => make('div', {}, make('dt'), make('dd')), update)
}
