// Draws the lanes: the log of each member with its marks, and its data. commitIndex is a flag above a log, because the
// member knows it. matchIndex and nextIndex are below the log, because they are the leader's view.
import { colorOf } from './colors.js'
import { edgeAfter } from './columns.js'
import { grouped } from './dom.js'
import { drawCell, drawGhost } from './entries.js'
import { drawVote } from './figure.js'
import { followedKey, ownValue, showValues } from './follow.js'
import { hides, isRunning, leaderOf } from './frame.js'
import { laneTop } from './layout.js'
import { fitted, widthOf } from './measure.js'
import { h } from './render.js'
import { at, caption, clickable, field, path, rect, span, text } from './svg.js'
import { charactersOf } from './text.js'
import { count, range } from './words.js'

/** @import { Member } from './frame.js' */
/** @import { Stage } from './picture.js' */

/**
 * Draws the grey bands, which lie below the links.
 * @param {Stage} stage
 */
export const drawBands = ({ layout }) =>
  [...layout.places.values()].map(place => {
    const left = layout.phone ? place.x + 28 : place.x
    const right = layout.logRight + (layout.phone ? 5 : 9)
    return rect(left, laneTop(layout, place), right - left, layout.laneHeight, layout.phone ? 10 : 14, 'band')
  })

/**
 * Draws the row of indexes.
 * @param {Stage} stage
 */
export function drawHead({ frame, layout: { headY, logLeft, logRight, phone }, columns: { columns, dataX, gap }, room }) {
  room.take({ x: logLeft - 50, y: headY - 5, width: 80, height: 16 })
  const isWhole = frame.busy || frame.status_only
  return [
    phone
      ? text(logLeft - 8, headY, 13, 'soft end', 'index')
      : text(logLeft - 14, headY, 14, 'end', span('bold', 'Log'), !isWhole && span('soft', '\u2002index')),
    !isWhole &&
      columns.map(({ from, to, kind, x, width }) => {
        const isBold = kind === 'entry' || (kind === 'cell' && width >= 21)
        const size = kind === 'entry' || (isBold && width >= 30) ? 15 : 12
        const forms = kind === 'fold' ? [range(from, to), `–${to}`, '…'] : [`${from}`, `…${from % 100}`]
        return h(
          'g',
          { key: from, class: 'slides', ...at(x + width / 2, headY) },
          text(0, 0, size, isBold ? 'bold middle' : 'soft middle', fitted(forms, width + gap - 1, size, isBold)),
        )
      }),
    dataX > 0 && text(dataX, headY, 14, 'bold data-title', titleOfData(logRight + 6 - dataX)),
  ]
}

/**
 * Returns the heading of the data column. Of a long key it has the end, in which keys usually differ.
 * @param {number} width
 */
function titleOfData(width) {
  const name = followedKey()?.name ?? 'Data'
  const end = charactersOf(name).slice(-40)
  return fitted([name, ...end.map((_, i) => `…${end.slice(i).join('')}`)], width, 14, true)
}

/**
 * Draws the flag of commitIndex. Without figure 2's fields, it appears with the first write, or in an arranged
 * cluster with the first commit.
 * @param {Member} member
 * @param {Stage} stage
 */
function drawFlag(member, { frame, layout, columns, fields, room }) {
  const { entryHeight, hasMarkLabels, phone, logLeft } = layout
  const hasWrites = frame.members.some(m => m.log.some(e => !e.housekeeping))
  const isOfInterest = fields || (frame.arranged ? member.commit > 0 : hasWrites)
  if (!isOfInterest || !isRunning(member) || frame.busy || frame.status_only || hides(frame, 'commit')) return undefined
  const x = edgeAfter(columns, member.commit)
  const spare = (layout.pitch - entryHeight) / 2
  const top = -entryHeight / 2 - (phone ? (hasMarkLabels ? 13 : 3) : Math.min(23, spare - 3))
  const isInFold = columns.columns.some(c => c.from <= member.commit && member.commit < c.to)
  // Plain words stand to the left of the flag, above the entries that they are about, or are left out.
  const isLeft = member.commit > 0 && (!phone || x - logLeft > 130)
  const plain = !member.commit ? 'knows of no commit yet' : isLeft && 'committed up to here'
  const label = fields ? field('commitIndex', member.commit) : plain
  const size = spare > 24 && !phone ? 13 : 12
  const width = Math.max(130, fields ? 0 : widthOf(plain || '', size))
  if (hasMarkLabels && isLeft)
    room.take({ x: x - 13 - width / 2, y: (layout.places.get(member.name)?.y ?? 0) + top + 5, width, height: 12 })
  return h(
    'g',
    { key: 'flag', class: 'flag slides', ...at(x, 0) },
    path(`M0 ${isInFold ? -entryHeight / 2 : entryHeight / 2 - 2}V${top}`, 'ink'),
    path(`M0 ${top}v10l-8-5z`, 'ink filled'),
    hasMarkLabels && text(isLeft ? -13 : 6, top + 9, size, isLeft ? 'end' : '', label),
  )
}

/**
 * Draws matchIndex and nextIndex, as the leader knows them of a member.
 * @param {Member} member
 * @param {Stage} stage
 */
function drawProgress(member, { frame, layout, columns, fields, room }) {
  const leader = leaderOf(frame)
  const known = leader?.raft?.followers.find(f => f.name === member.name)
  if (!fields || !leader || !known || frame.busy) return undefined
  const { entryHeight, hasMarkLabels, phone, logLeft, logRight, pitch, places } = layout
  const y = entryHeight / 2 + Math.min(phone ? 9 : 15, (pitch - entryHeight) / 4)
  const size = pitch > 100 && !phone ? 13 : 12
  const [left, right] = phone ? [logLeft - 6, logRight + 4] : [logLeft - 110, logRight + 14]
  const match = Math.min(edgeAfter(columns, known.match), right - 20)
  const next = Math.min(edgeAfter(columns, known.next - 1) + 18, right - 5)
  const names = [`matchIndex ${known.match}`, known.next ? `nextIndex ${known.next}` : '']
  const [matchWidth, nextWidth] = names.map(name => widthOf(name, size, true) + 10)

  // Each label stands beside its mark: outside if there is room, else between the marks. Otherwise both stand on one
  // side.
  const [low, high] = known.next ? [Math.min(match, next), Math.max(match, next)] : [match, match]
  let [matchX, nextX] = [low - matchWidth, high + 10]
  if (matchX < left) matchX = high - low > matchWidth + 10 ? low + 10 : high + 10
  if (matchX > high) nextX = matchX + matchWidth
  if (nextX + nextWidth > right + 10)
    nextX = high - Math.max(low, matchX + matchWidth) > nextWidth ? high - nextWidth : low - nextWidth
  if (nextX < low) matchX = nextX - matchWidth
  const labels = [
    { x: matchX, words: names[0] },
    { x: nextX, words: names[1] },
  ]
  const ownerX = Math.min(logLeft - 14, labels[0].x - 8, match - 12)
  if (hasMarkLabels) room.take({ x: logLeft - 55, y: (places.get(member.name)?.y ?? 0) + y, width: 110, height: 12 })
  return h(
    'g',
    { key: 'progress', class: 'progress', ...colorOf(leader.term) },
    h('g', { key: 'match', class: 'slides', ...at(match, y) }, path('M0-5l6 10h-12z', 'head')),
    known.next > 0 &&
      h('g', { key: 'next', class: 'slides', ...at(next, y) }, path('M0 5v-10m-4 4l4-4 4 4', 'pointer')),
    hasMarkLabels &&
      labels.map(({ x, words }) => h('g', { class: 'slides', ...at(x, y + 5) }, text(0, 0, size, 'term bold', words))),
    hasMarkLabels && !phone && ownerX > logLeft - 50 && text(ownerX, y + 5, size, 'term end', `${leader.name}’s view:`),
  )
}

/**
 * Returns the lines of the data column, which has the member's own keys.
 * @param {Member} member
 * @param {Stage} stage
 * @returns {{forms: string[], look: string}[]}
 */
function dataOf(member, { frame, layout, isWelcome }) {
  const note = (/** @type {string} */ words) => [{ forms: [words], look: 'soft' }]
  if (!isRunning(member)) return note('–')
  if (frame.status_only) return note(member.revision ? `revision ${grouped(member.revision)}` : '–')
  if (!member.key_count) return note(isWelcome ? 'no keys yet' : 'no keys')
  if (!member.data?.length) return [{ forms: [count(member.key_count, 'key')], look: '' }]
  const rows = Math.floor(layout.entryHeight / 17)
  const shown = member.data.slice(0, member.key_count > rows ? rows - 1 : rows).sort((a, b) => (a.key < b.key ? -1 : 1))
  const more = member.key_count - shown.length
  return [
    ...shown.map(({ key, value }) => ({ forms: [`${key} = ${value}`, `${key}=${value}`], look: '' })),
    ...(more > 0 ? note(`and ${grouped(more)} more`) : []),
  ]
}

/**
 * @param {Member} member
 * @param {Stage} stage
 */
function drawData(member, stage) {
  const {
    columns: { dataX, votesX },
    layout: { entryHeight, logRight },
  } = stage
  if (!dataX) return undefined
  const lines = dataOf(member, stage)
  const top = 5 - (lines.length - 1) * 8.5
  const width = (votesX ? votesX - 10 : logRight + 6) - dataX
  const size = [14, 13].find(size => lines.every(({ forms }) => widthOf(forms[0], size) <= width)) ?? 12
  return h(
    'g',
    { key: 'data', class: 'data' },
    path(`M${dataX - 7.5} ${-entryHeight / 2}v${entryHeight}`, 'divider'),
    lines.map(({ forms, look }, i) => text(dataX, top + i * 17, size, look, fitted(forms, width, size))),
  )
}

/**
 * Draws a member's own value of the followed key. If the values differ, each has a letter.
 * @param {Member} member
 * @param {Stage} stage
 */
function drawOwnValue(member, { columns: { dataX }, layout: { entryHeight, logRight } }) {
  const own = isRunning(member) ? ownValue(member) : undefined
  const height = Math.min(entryHeight, 44)
  const left = dataX + (own?.letter ? 21 : 0)
  const hasTwoRows = own?.old && height >= 36
  const oldWidth = own?.old && !hasTwoRows ? 22 : 0
  const value = fitted(own?.forms ?? ['no answer'], logRight - 4 - oldWidth - left, 13)
  const { texts, words } = caption(
    own?.letter && text(dataX + 7, 4, 12, 'letter bold middle', own.letter),
    text(left, hasTwoRows ? -3 : 4.5, 13, own?.exists ? '' : 'soft', value),
    own?.old && (hasTwoRows ? text(left, 13, 12, 'soft', 'old') : text(logRight - 3, 4.5, 12, 'soft end', 'old')),
  )
  return h(
    'g',
    { key: 'own', class: 'data own', ...clickable(`${member.name}: ${words}`, showValues) },
    rect(dataX - 7, -height / 2, logRight + 7 - dataX, height, 7, own?.old ? 'old' : ''),
    own?.letter && h('circle', { cx: dataX + 7, r: 9 }),
    texts,
  )
}

/**
 * On the first screen, an empty place in each log says what is going to be there.
 * @param {Member} member
 * @param {Stage} stage
 */
function drawInvitation(member, { isWelcome, columns: { columns, gap }, layout }) {
  if (!isWelcome || columns.length !== 1) return undefined
  const lines = member.role === 'leader' ? ['your first', 'write'] : ['a copy']
  return h(
    'g',
    { key: 'invitation', ...at(columns[0].x + columns[0].width + gap, 0) },
    drawGhost(lines, 112, layout.entryHeight),
  )
}

/**
 * @param {Member} member
 * @param {Stage} stage
 */
export const drawLane = (member, stage) =>
  h(
    'g',
    {
      key: member.name,
      class: isRunning(member) ? 'log' : 'log down',
      'data-log': member.name,
      ...at(0, stage.layout.places.get(member.name)?.y ?? 0),
    },
    stage.columns.columns.map(column => drawCell(member, column, stage)),
    drawInvitation(member, stage),
    followedKey() ? drawOwnValue(member, stage) : drawData(member, stage),
    drawVote(member, stage),
    drawFlag(member, stage),
    drawProgress(member, stage),
  )
