// How far the client's write has got, and the words for each of its stages.
import { entryAt, isRunning, leaderOf } from './frame.js'
import { capitalized, listed, spelled } from './words.js'

/** @import { Frame, Member } from './frame.js' */
/**
 * @typedef {object} Write
 * @property {number} stage From 0, sent, to 4, everywhere.
 * @property {string} headline
 * @property {string} remark
 * @property {{name: string, text: string}[]} stages
 */

export const lastStage = 4

/** @param {Member[]} members */
const namesOf = members => listed(members.map(m => m.name))

/** @type {(members: Member[], one: string, many: string) => string} */
const they = (members, one, many) => `${namesOf(members)} ${members.length === 1 ? one : many}`

/**
 * Returns the last write of the client. There is none if it has failed, or if another leader has taken over.
 * @param {Frame} frame
 * @returns {Write | undefined}
 */
export function writeOf(frame) {
  const { request, members, quorum } = frame, leader = leaderOf(frame)
  if (request?.operation !== 'put' || request.state === 'failed' || !leader) return undefined
  const { index, term } = request, { name } = leader
  if (index ? term !== leader.term : request.state !== 'waiting') return undefined

  const others = members.filter(m => m !== leader && isRunning(m))
  const has = (/** @type {Member} */ m) => index > 0 && entryAt(m, index)?.term === term
  const stored = members.filter(m => m.voter && has(m)), lacking = others.filter(m => !has(m))
  const unaware = others.filter(m => m.applied < index)
  const stage = !has(leader) ? 0 : leader.commit < index ? 1 : leader.applied < index ? 2 : unaware.length ? 3 : lastStage
  const share = stored.length === quorum.voters && stored.length > 2 ? 'All' : `${capitalized(spelled(stored.length))} of`
  const copies = `${share} ${spelled(quorum.voters)} ${stored.length === 1 ? 'has' : 'have'} the write.`
  const missing = lacking.length ? `${they(lacking, 'does', 'do')} not have the entry yet.` : ''
  const [headline, remark] = [
    [`The client asks ${request.member || name}.`, 'It waits until a majority has stored the write.'],
    stored.length < quorum.needed
      ? [`${copies} It needs ${spelled(quorum.needed)}.`, `${name} has added entry ${index} to its log. ${missing}`]
      : [`${copies} ${name} does not know that yet.`, 'A leader commits an entry when a majority has answered.'],
    [`${copies} It is committed.`, `Only ${name} knows that so far. ${missing}`],
    [`${name} has applied the write.`, unaware.length ? `${they(unaware, 'has', 'have')} not applied it yet. ${missing}` : ''],
    [`${others.length + 1 === members.length ? 'Every node' : 'Every running node'} has applied the write.`, `They have the same entry at index ${index}, and so the same data.`],
  ][stage]
  const stages = [
    { name: 'Sent', text: `The client asks ${request.member && request.member !== name ? `${request.member}, which passes the write on to ` : ''}the leader.` },
    { name: 'Stored', text: `${name} adds ${index ? `entry ${index}` : 'an entry'} to its log, and sends it to the others.` },
    { name: 'Committed', text: `A majority has this entry of ${name}’s own term, so no later leader can lack it. ${name} need not wait for the rest.` },
    { name: 'Applied', text: `${name} changes its data, and tells the client OK.` },
    { name: 'Everywhere', text: others.length ? `${they(others, 'hears', 'hear')} of the commit, and ${others.length === 1 ? 'applies' : 'apply'} the entry, too.` : 'No other node runs.' },
  ]
  return { stage, headline, remark: remark.trim(), stages }
}
