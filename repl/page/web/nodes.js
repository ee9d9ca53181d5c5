// Draws a node with its timer, its role and its term.
import { verdictOfVoter } from './arranged.js'
import { colorOf } from './colors.js'
import { showMember } from './details.js'
import { holds, isLearner, isRunning, leaderOf, sidesOf } from './frame.js'
import { laneTop, tallEntry, tallestEntry } from './layout.js'
import { fitted, widthOf } from './measure.js'
import { classes, h } from './render.js'
import { at, clickable, field, rect, span, text } from './svg.js'
import { shortName, verdictOf } from './words.js'

/** @import { Frame, Member } from './frame.js' */
/** @import { Content } from './render.js' */
/** @import { Stage } from './picture.js' */
/** @typedef {{plain: string, content: Content}} Line */

/**
 * Returns the word for what a member does, and how it is drawn. Only from a majority can it be cut off.
 * @param {Member} member
 * @param {Frame} frame
 * @returns {{word: string, look: string, remark: string}}
 */
function roleOf(member, frame) {
  const {
    quorum: { reachable, needed },
    status_only: statusOnly,
  } = frame
  if (member.outside && isRunning(member)) return { word: 'no member', look: 'waiting', remark: member.fault }
  if (member.outside && member.state !== 'removed') return { word: member.state, look: 'down', remark: 'no member' }
  if (!isRunning(member)) {
    const remark = [isLearner(member) && 'learner', member.fault].filter(Boolean).join(', ')
    return { word: member.state === 'silent' ? 'no answer' : member.state, look: 'down', remark }
  }
  // But tells this user no more.
  if (statusOnly && !member.commit) return { word: 'answers', look: 'unknown', remark: '' }
  const candidacy = member.role === 'candidate' && member.raft?.candidacy // it has a dot for each vote that it needs
  const dots = candidacy ? ` ${'●'.repeat(candidacy.votes.length).padEnd(candidacy.needed, '○')}` : ''
  const word =
    member.role === 'unknown' ? 'no leader' : candidacy && candidacy.pre_vote ? 'pre-candidate' : member.role + dots
  const isSeparate = !member.reachable && reachable >= needed
  const rivals = frame.members.filter(m => m.role === 'leader' && isRunning(m) && m.term === member.term)
  const isOld = member.term !== leaderOf(frame)?.term || (isSeparate && rivals.length === 1)
  if (member.role === 'leader' && isOld)
    return { word: 'old leader', look: 'leader separate', remark: member.absence || member.fault }
  const look = classes(member.role, isSeparate && 'separate')
  return {
    word,
    look,
    remark: isSeparate ? member.absence : member.fault || (member.stalled && !holds(frame) ? 'stalled' : ''),
  }
}

/**
 * Returns the reading of a member's election timer, '' if it has none.
 * @param {Member} member
 * @param {Frame} frame
 */
function timerOf({ name, role, silence_ms: silence, timeout_ms: timeout }, frame) {
  if (!timeout || role !== 'follower') return ''
  if (frame.timers_wait) return frame.slow_motion?.timeout === name ? 'times out next' : 'timer waits'
  return silence >= timeout ? 'timer ran out' : `timer ${(silence / 1000).toFixed(1)} of ${timeout / 1000} s`
}

/**
 * @param {string} plain
 * @param {string} look
 * @returns {Line[]}
 */
const line = (plain, look) => (plain ? [{ plain, content: span(look, plain) }] : [])

/**
 * Returns what stands below the role of a member, the most important line first.
 * @param {Member} member
 * @param {Stage} stage
 * @returns {Line[]}
 */
function linesOf(member, { frame, fields }) {
  const { term, raft } = member
  const candidacy = member.role === 'candidate' && raft?.candidacy
  const named = (/** @type {string} */ name, /** @type {string | number} */ value) => ({
    plain: `${name}  ${value}`,
    content: field(name, value),
  })
  // Its term may have risen since its last answer.
  if (!term || (!isRunning(member) && member.state !== 'paused')) return []
  const termLine = fields ? [named('currentTerm', term)] : line(`term ${term}`, 'term bold')
  if (isLearner(member)) return [...termLine, ...line(isRunning(member) ? 'has no vote' : '', 'soft')]
  if (fields && raft) return [...termLine, named('votedFor', raft.voted_for || 'none')]
  if (candidacy) return [...termLine, ...line(`${candidacy.votes.length} yes, ${candidacy.needed} needed`, '')]
  const isVoting =
    raft?.voted_for &&
    raft.voted_for !== member.name &&
    frame.members.some(m => m.name === raft.voted_for && m.role === 'candidate' && m.term === term)
  const timer = isRunning(member) ? timerOf(member, frame) : ''
  return [...termLine, ...(isVoting ? line(`voted for ${raft.voted_for}`, '') : line(timer, 'soft'))]
}

/**
 * If the network is split, returns for the first member of each side whether that side is a majority.
 * @param {Member} member
 * @param {Frame} frame
 */
function verdictAt({ name }, frame) {
  const sides = sidesOf(frame)
  const side = sides.length > 1 && sides.find(side => side[0] === name)
  return side ? line(verdictOf(frame, side), '') : []
}

/**
 * On a phone, draws the answer of a voter above its log. Its role and its term give way to a long reason.
 * @param {Member} member
 * @param {Stage} stage
 * @param {{x: number, y: number, textX: number}} place
 */
function drawAnswer(member, stage, place) {
  const { frame, layout } = stage
  const verdict = verdictOfVoter(frame, member)
  if (!verdict || verdict.vote.candidate === member.name || sidesOf(frame).length > 1) return undefined
  const { word, remark } = roleOf(member, frame)
  const role = member.role === 'follower' && isRunning(member) ? remark : word.replace(/ [●○]+$/, '')
  const before = [...line(role, 'bold'), ...linesOf(member, stage).slice(0, 1), ...line(`${verdict.answer}:`, 'bold')]
  const space = () => layout.logRight + 4 - place.textX - widthOf(before.map(l => l.plain).join('  '), 12, true)
  while (before.length > 1 && verdict.why.every(form => widthOf(form, 12) > space())) before.shift()
  const why = span('vote', fitted(verdict.why, space(), 12))
  return text(place.textX, laneTop(layout, place) + 14, 12, '', ...before.map(l => [l.content, '\u2002']), why)
}

/**
 * Draws the words of a member in as many rows as its lane has room for.
 * @param {Member} member
 * @param {Stage} stage
 * @param {{x: number, y: number, textX: number}} place
 * @param {string} name Its whole name if the circle has only a part of it, and otherwise ''.
 */
function drawWords(member, stage, place, name) {
  const { layout, room, frame } = stage
  const { word, remark } = roleOf(member, frame)
  const [first, second] = linesOf(member, stage)
  const title = [span('bold', word), remark && span('soft', `, ${remark}`)]
  const titleText = word + (remark && `, ${remark}`)
  const space = layout.logLeft - (frame.arranged ? 10 : 4) - place.textX
  const answer = layout.phone && drawAnswer(member, stage, place)
  if (answer) return answer
  if (layout.phone) {
    const verdict = verdictAt(member, frame)
    const rest = stage.fields ? [second, ...verdict] : [...verdict, second]
    const shown = [first, ...line(name, 'soft'), ...rest].filter(Boolean)
    const isTooWide = (/** @type {string} */ role, size = 13) =>
      widthOf([role, ...shown.map(l => l.plain)].join('   '), size) > layout.logRight - place.textX
    const hasRemark = !stage.fields || !isTooWide(titleText) // votedFor matters more to one who has asked for it
    const size = stage.fields && isTooWide(word) ? 12 : 13
    while (shown.length > 1 && isTooWide(hasRemark ? titleText : word, size)) shown.pop()
    return text(
      place.textX,
      laneTop(layout, place) + 15,
      size,
      '',
      hasRemark ? title : title[0],
      shown.map(l => ['\u2002', l.content]),
    )
  }
  const isTall = layout.entryHeight >= tallEntry
  const lowSize = frame.arranged && widthOf(word, 14, true) > space + 6 ? 12 : 14
  const size = isTall && widthOf(word, 16, true) <= space ? 16 : lowSize
  const fits = (/** @type {string} */ plain) => widthOf(plain, size, true) <= space
  /** @type {Line[]} */
  const wanted = fits(titleText)
    ? [{ plain: titleText, content: title }, first, second]
    : [...line(word, 'bold'), first, ...line(remark, 'soft'), second]
  const rows = wanted.filter(Boolean) // a node that is down has no lines
  if (!isTall && rows[2] && fits(`${rows[0].plain} ${rows[1].plain}`)) {
    rows.splice(0, 2, {
      plain: `${rows[0].plain} ${rows[1].plain}`,
      content: [rows[0].content, '\u2002', rows[1].content],
    })
  }
  rows.splice(2, 0, ...line(name && fitted([name], space, 12), 'soft'))
  const most = layout.entryHeight >= tallestEntry ? 4 : isTall || layout.pitch >= 70 ? 3 : 2
  const shown = rows.slice(0, most)
  const step = isTall ? 18 : 15.5
  const top = place.y - ((shown.length - 1) * step) / 2
  return shown.map((row, i) => {
    const rowSize = i === 0 ? size : isTall && widthOf(row.plain, 13) <= space ? 13 : 12
    const width = Math.min(space, widthOf(row.plain, rowSize, true))
    room.take({ x: place.textX + width / 2, y: top + i * step, width, height: step })
    return text(place.textX, top + i * step + 5, rowSize, '', row.content)
  })
}

/**
 * Draws the ring of a follower, which is full when it may start an election.
 * @param {Member} member
 * @param {number} radius
 */
function drawRing(member, radius) {
  if (member.role !== 'follower' || !member.timeout_ms || !isRunning(member)) return undefined
  const part = Math.min(1, member.silence_ms / member.timeout_ms)
  // Between two heartbeats the ring only twitches. To animate that would keep an idle page painting all the time.
  const look = classes('timer', part > 0.25 && 'late')
  return [
    h('circle', { key: 'track', class: 'track', r: radius }),
    h('circle', { key: 'timer', class: look, r: radius, pathLength: 1, 'stroke-dasharray': `${part.toFixed(2)} 1` }),
  ]
}

/**
 * A voter is round, and a learner is square, whatever its state.
 * @param {Member} member
 * @param {number} radius
 */
function drawBody(member, radius) {
  if (!isLearner(member)) return h('circle', { key: 'body', class: 'body', r: radius })
  const half = 0.84 * radius
  return rect(-half, -half, 2 * half, 2 * half, 0.25 * radius, 'body')
}

/**
 * Draws the badge of a node that lies. It stays while other words take the place of the node's fault.
 * @param {{x: number, y: number}} place That of the node.
 * @param {Stage} stage
 */
function drawLiar({ x, y }, { layout: { radius }, room }) {
  const box = { x: x - 0.7 * radius, y: y + 0.5 * radius + 9, width: 36, height: 18 }
  room.take(box)
  return h(
    'g',
    { class: 'liar', ...at(box.x, box.y) },
    rect(-box.width / 2, -box.height / 2, box.width, box.height, 9, ''),
    text(0, 4, 12, 'bold middle', 'lies'),
  )
}

/**
 * @param {Member} member
 * @param {Stage} stage
 */
export function drawNode(member, stage) {
  const {
    layout: { places, radius },
    frame,
    room,
  } = stage
  const place = places.get(member.name)
  if (!place) return undefined
  const { word, look, remark } = roleOf(member, frame)
  const ring = drawRing(member, radius)
  const label = [member.name, word, remark, ...linesOf(member, stage).map(l => l.plain)].filter(Boolean).join(', ')
  const inner = ring ? radius - (radius > 28 ? 6 : 5) : radius
  const size = member.name.length > 3 ? 12 : Math.max(14, Math.round(radius * 0.57))
  const short = shortName(member.name, [...places.keys()])
  const name = fitted([member.name, short, `…${short.slice(-3)}`, short.slice(-3)], 2 * radius - 10, size, true)
  room.take({ ...place, width: 2 * radius + 2, height: 1.8 * radius })
  return h(
    'g',
    { key: member.name, class: `member ${look}`, ...colorOf(member.term) },
    h(
      'g',
      { 'data-member': member.name, ...at(place.x, place.y), ...clickable(label, () => showMember(member.name)) },
      h('title', {}, member.name),
      h('circle', { key: 'halo', class: 'halo', r: radius + 4 }),
      drawBody(member, inner),
      ring,
      text(0, size * 0.35, size, 'name bold middle', name),
    ),
    h('g', { class: 'role' }, drawWords(member, stage, place, name === member.name ? '' : member.name)),
    member.lie && drawLiar(place, stage),
  )
}
