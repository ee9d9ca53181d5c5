// The types of what the server sends. frame.go has their meanings. Times are those of the server, in ms.

/** @typedef {{name: string, value: string}} Fact */
/** @typedef {{bytes: string, key: string, value: string}} Key The bytes are the whole key, in base64. */
/** @typedef {{bytes: string, prefix: string, count: number}} Group */
/** @typedef {{value: string, exists: boolean, old: boolean, bytes?: string}} OwnValue */

/**
 * @typedef {object} Entry
 * @property {number} index
 * @property {number} term
 * @property {string} text
 * @property {boolean} housekeeping
 * @property {number} commands
 * @property {string[]} [details]
 * @property {{key: string, value: string, size: number, conditional: boolean}} [put]
 * @property {boolean} [replaced] Set by playback.js: the entry is about to leave the log.
 */

/** @typedef {{term: number, pre_vote: boolean, votes: string[], needed: number}} Candidacy */
/** @typedef {{name: string, next: number, match: number}} Follower */

/**
 * @typedef {object} Member
 * @property {string} name
 * @property {string} state
 * @property {string} role
 * @property {boolean} voter
 * @property {boolean} reachable
 * @property {boolean} stalled
 * @property {string} fault
 * @property {string} absence
 * @property {number} term
 * @property {number} revision
 * @property {number} started
 * @property {number} silence_ms
 * @property {number} timeout_ms
 * @property {Fact[] | null} facts
 * @property {{voted_for: string, candidacy: Candidacy | null, followers: Follower[]} | null} raft
 * @property {Key[] | null} data
 * @property {number} key_count
 * @property {number} last
 * @property {number} commit
 * @property {number} applied
 * @property {number} snapshot
 * @property {Entry[]} log
 * @property {OwnValue} [own] Set by keys.js: its value of the selected key.
 */

/**
 * @typedef {object} Message
 * @property {number} [id] Only a held one has it.
 * @property {string} from
 * @property {string} to
 * @property {boolean} response
 * @property {string} kind
 * @property {string} call
 * @property {number} term
 * @property {number} index
 * @property {number} entries
 * @property {number[]} entry_terms
 * @property {number} count
 * @property {number} lost
 * @property {boolean} granted
 * @property {boolean} was_held
 * @property {string} text
 * @property {string} reason
 * @property {Fact[]} facts
 * @property {Record<string, number | boolean | undefined>} fields
 */

/**
 * @typedef {object} Link One direction of a link that has a fault, or is held.
 * @property {string} from
 * @property {string} to
 * @property {boolean} cut
 * @property {boolean} held
 * @property {number} delay_ms
 * @property {number} loss
 * @property {number} bits_per_second
 */

/**
 * @typedef {object} ClientRequest
 * @property {number} id
 * @property {string} operation
 * @property {string} key
 * @property {string} value
 * @property {string} member
 * @property {'waiting' | 'succeeded' | 'failed'} state
 * @property {number} began
 * @property {number} index
 * @property {number} term
 */

/** @typedef {{words: string, members: string[], key: string, term: number, last: boolean}} Mark */
/** @typedef {{marks: Mark[], hide: string[], fields: boolean}} Scene */
/** @typedef {{text: string, command: string}} Choice */

/**
 * @typedef {object} Lesson See lessons.Progress.
 * @property {string} name
 * @property {string} place
 * @property {string} title
 * @property {boolean} challenge
 * @property {number} step
 * @property {number} steps
 * @property {boolean} done
 * @property {string} explanation
 * @property {string} text
 * @property {string} commands
 * @property {string} next
 * @property {string} next_place
 * @property {Choice[] | null} choices
 * @property {Scene | null} scene
 */

/** @typedef {{member: string, term: number, from: number, to: number}} Leader */
/** @typedef {{id: number, time: number, text: string, important: boolean}} StoryLine */
/** @typedef {{id: number, time: number, text: string, code: number}} Typed */

/**
 * @typedef {object} Frame
 * @property {number} time
 * @property {string} cluster
 * @property {string} cluster_name
 * @property {boolean} playground
 * @property {boolean} status_only
 * @property {Member[]} members
 * @property {ClientRequest | null} request
 * @property {boolean} timers_wait
 * @property {Leader[]} leaders
 * @property {Link[]} links
 * @property {Message[]} flow
 * @property {Message[]} held
 * @property {boolean} load
 * @property {number} writes
 * @property {number} reads
 * @property {number} write_ms
 * @property {{needed: number, reachable: number, voters: number}} quorum
 * @property {string} now
 * @property {StoryLine[]} story
 * @property {Typed[]} commands
 * @property {Lesson | null} lesson
 * @property {{pace_ms: number, timeout: string} | null} slow_motion
 * @property {Key[]} keys
 * @property {Group[]} groups
 * @property {number} key_count
 * @property {boolean} unlisted
 */

/** @param {Member} member */
export const isRunning = member => member.state === 'running'

/**
 * Reports whether the messages of some link are held.
 * @param {Frame} frame
 */
export const holds = frame => frame.links.some(l => l.held)

/**
 * @param {Frame} frame
 * @param {string} from
 * @param {string} to
 */
export const linkOf = (frame, from, to) => frame.links.find(l => l.from === from && l.to === to)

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
 * Reports whether the step of a lesson hides something, because it would give a prediction away.
 * @param {Frame} frame
 * @param {'commit' | 'data'} what
 */
export const hides = (frame, what) => frame.lesson?.scene?.hide.includes(what) ?? false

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
      (!mark.key || mark.key === entry.put?.key) &&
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
