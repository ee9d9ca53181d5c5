// A frame as the page keeps it, and what many modules ask of one. types.js has what kv sends.

/** @import * as Sent from './types.js' */
/** @typedef {Sent.Entry & {replaced?: boolean}} Entry playback.js marks an entry that is about to leave the log. */
/**
 * @typedef {{bytes: string, letter: string, exists: boolean, old: boolean, forms: string[]}} OwnValue What the picture
 *   shows of a Variant in values.js. The bytes are those of its key.
 */
/**
 * @typedef {Omit<Sent.Member, 'log'> & {log: Entry[], own?: OwnValue}} Member follow.js adds the member's own value of
 *   the followed key.
 */
/** @typedef {Omit<Sent.Frame, 'members'> & {members: Member[]}} Frame */

/** @param {Member} member */
export const isRunning = member => member.state === 'running'

/**
 * Reports whether a member has no vote, for good or because it is still joining.
 * @param {Member} member
 */
export const isLearner = ({ voter, learner, role }) => learner || (!voter && role === 'learner')

/**
 * Reports whether a node can never vote again, because its data is gone or differs from that of the others.
 * @param {Member} member
 */
export const isBeyondRepair = ({ state }) => state === 'wiped' || state === 'diverged'

/**
 * Returns the voters that are beyond repair, if the others are too few for a majority.
 * @param {Frame} frame
 */
export function lostMajority({ members, quorum: { voters, needed, reachable } }) {
  const lost = members.filter(m => m.voter && isBeyondRepair(m)).map(m => m.name)
  // A node that is not listed as a voter may know a newer list.
  const mayKnowMore = members.some(m => !m.voter && !m.learner && !m.outside && !isBeyondRepair(m) && m.state !== 'removed')
  return reachable < needed && voters - lost.length < needed && !mayKnowMore ? lost : []
}

/**
 * Returns what the question of a button relies on, as a text that can be compared.
 * @param {Frame} frame
 */
export const premiseOf = ({ cluster, members }) =>
  JSON.stringify([cluster, members.map(m => [m.name, m.state, m.voter, m.outside, m.role === 'leader'])])

/**
 * Reports whether the messages of some link are held. A single node has no link, but its timer waits.
 * @param {Frame} frame
 */
export const holds = frame => frame.timers_wait || frame.links.some(l => l.held)

/**
 * @param {Frame} frame
 * @param {string} from
 * @param {string} to
 */
export const linkOf = (frame, from, to) => frame.links.find(l => l.from === from && l.to === to)

/**
 * Reports whether the link between two members is cut in both directions.
 * @param {Frame} frame
 * @param {string} a
 * @param {string} b
 */
export const isCut = (frame, a, b) => Boolean(linkOf(frame, a, b)?.cut && linkOf(frame, b, a)?.cut)

/**
 * Returns the groups of members between which all links are cut.
 * @param {Frame} frame
 */
export function sidesOf(frame) {
  /** @type {string[][]} */
  let sides = []
  for (const { name } of frame.members) {
    const joined = sides.filter(side => side.some(other => !isCut(frame, name, other)))
    sides = [...sides.filter(side => !joined.includes(side)), [...joined.flat(), name]]
  }
  return sides
}

/**
 * @param {Frame} frame
 * @param {string} name
 */
export const memberOf = (frame, name) => frame.members.find(m => m.name === name)

/**
 * Returns the running leader with the highest term, if there is one.
 * @param {Frame} frame
 */
export const leaderOf = frame =>
  frame.members
    .filter(m => m.role === 'leader' && isRunning(m))
    .sort((a, b) => b.term - a.term)
    .at(0)

/**
 * @param {Member} member
 * @param {number} index
 */
export const entryAt = (member, index) => member.log.find(e => e.index === index)

/**
 * Reports whether an entry of a member's log was committed, and a later leader lacks it. Only a lie can cause that.
 * @param {Frame} frame
 * @param {Member} member
 * @param {Entry} entry
 */
export const isLost = (frame, { name }, { index, term }) =>
  frame.lost.some(l => l.term === term && l.first <= index && index <= l.last && (!l.holder || l.holder === name))

/**
 * Returns the entry that one of some messages is taking to an index of a member's log. An entry that the member would
 * refuse is not on its way there: the sender's term must be current, and the logs must match before the entry.
 * @param {Frame} frame
 * @param {Sent.Message[]} messages
 * @param {Member} member
 * @param {number} index
 */
export function entryOnItsWay(frame, messages, member, index) {
  const isAcceptable = (/** @type {Sent.Message} */ { term, fields: { prevLogIndex, prevLogTerm } }) =>
    term >= member.term &&
    prevLogIndex <= member.last &&
    (entryAt(member, prevLogIndex)?.term ?? prevLogTerm) === prevLogTerm
  if (!isRunning(member)) return undefined
  for (const m of messages.filter(m => m.to === member.name && !linkOf(frame, m.from, m.to)?.cut)) {
    const sender = memberOf(frame, m.from)
    const entry = sender && entryAt(sender, index)
    if (entry && m.entry_terms[index - m.index] === entry.term && isAcceptable(m)) return entry
  }
  return undefined
}

/**
 * Reports whether the step of a lesson hides something, because it would give a prediction away.
 * @param {Frame} frame
 * @param {'commit' | 'data'} what
 */
export const hides = (frame, what) => frame.lesson?.scene?.hide.includes(what) ?? false

/**
 * Reports whether an entry puts a key. After an election, a put may share its entry with a copy of the same put, or
 * with the new leader's first command. Such an entry has no `put`, but it lists its commands.
 * @param {Entry} entry
 * @param {string} key
 */
const putsKey = (entry, key) =>
  entry.put ? entry.put.key === key : entry.details?.some(command => command.startsWith(`put ${key} `))

/**
 * Reports whether the step of a lesson speaks of an entry.
 * @param {Frame} frame
 * @param {Member} member
 * @param {Entry} entry
 */
export const isMarked = (frame, member, entry) =>
  frame.lesson?.scene?.marks.some(
    mark =>
      (mark.members.length === 0 || mark.members.includes(member.name)) &&
      (!mark.key || putsKey(entry, mark.key)) &&
      (!mark.term || mark.term === entry.term) &&
      (!mark.last || entry.index === member.last),
  ) ?? false

/** @param {Frame} frame */
export const markedIndexes = frame =>
  frame.members.flatMap(m => m.log.filter(e => isMarked(frame, m, e)).map(e => e.index))

/**
 * Returns what a member knows of an entry of its log. A step that hides the commit does so from its first marked entry
 * on.
 * @param {Frame} frame
 * @param {Member} member
 * @param {number} index
 */
export function stateAt(frame, member, index) {
  const marked = hides(frame, 'commit') ? markedIndexes(frame) : [Infinity]
  if (!marked.length || index >= Math.min(...marked)) return 'stored'
  return index <= member.applied ? 'applied' : index <= member.commit ? 'committed' : 'stored'
}
