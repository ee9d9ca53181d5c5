// Draws what only an arranged cluster has: narrow cells, the answer of each voter, and the line below the logs.
import { captionOf, titleOf, verdictOfVoter } from './arranged.js'
import { showFold } from './details.js'
import { votesWidth } from './grid.js'
import { captionHeight } from './layout.js'
import { fitted, widthOf } from './measure.js'
import { classes, h } from './render.js'
import { clickable, path, rect, span, text } from './svg.js'
import { range } from './words.js'

/** @import { Member } from './frame.js' */
/** @import { Stage } from './picture.js' */

/**
 * Draws the term in a narrow cell and, if there is room, the sign of its state below the term.
 * @param {number} term
 * @param {string} sign
 * @param {number} width
 * @param {number} height
 */
export function drawTerm(term, sign, width, height) {
  const size = [20, 17, 15, 13].find(size => 1.7 * size <= height && widthOf('00', size, true) <= width) ?? 12
  const weight = widthOf(`${term}`, size, true) <= width - 6 ? 'bold' : 'tight'
  const hasSign = sign !== '' && height >= 50 && widthOf(sign, 12) <= width - 4
  return [
    text(width / 2, size * 0.36, size, `what middle ${weight}`, term),
    hasSign && text(width / 2, height / 2 - 5, 12, 'soft middle', sign),
  ]
}

/**
 * Draws a fold among narrow cells. It has no count, which would look like a term.
 * @param {string} name That of the member.
 * @param {import('./columns.js').Column} column
 * @param {number} height
 */
export const drawGap = (name, { from, to, width }, height) =>
  h(
    'g',
    {
      key: 'gap',
      class: 'fold',
      ...clickable(`Entries ${range(from, to)} of ${name}, …`, () => showFold(name, from, to)),
    },
    rect(0, -height / 2, width, height, 2, ''),
    text(width / 2, 2, 12, 'soft bold middle', '…'),
  )

/**
 * Breaks a text after as many words as fit into a width.
 * @param {string} words
 * @param {number} width
 * @param {number} size
 */
function broken(words, width, size) {
  const all = words.split(' ')
  const end = all.findLastIndex((_, i) => widthOf(all.slice(0, i + 1).join(' '), size) <= width) + 1
  return [all.slice(0, end).join(' '), all.slice(end).join(' ')]
}

/**
 * Draws the last answer of a member at the end of its lane. On a phone, nodes.js puts it above the log.
 * @param {Member} member
 * @param {Stage} stage
 */
export function drawVote(member, { frame, columns: { votesX }, layout: { entryHeight, logRight } }) {
  const verdict = verdictOfVoter(frame, member)
  if (!votesX || !verdict) return undefined
  const { vote, gist, why } = verdict
  const width = logRight + 7 - votesX
  const size = Math.max(12, Math.floor(Math.min((12 * (width + 7)) / votesWidth, entryHeight / 2.2)))
  const answer = `${vote.voter === vote.candidate ? '' : vote.granted ? '✓ ' : '✗ '}${verdict.answer}`
  const rest = width - widthOf(`${answer}: `, size, true)
  // A reason in the voter's own words begins in the first line if the second one is too short for it.
  const isLong = why.every(form => widthOf(form, size) > width)
  const [beginning, end] = isLong ? broken(why[0], rest, size) : [widthOf(gist, size) <= rest && gist]
  return h(
    'g',
    { key: 'vote', class: classes('vote', vote.granted ? 'yes' : 'no') },
    path(`M${votesX - 7} ${-entryHeight / 2}v${entryHeight}`, 'divider'),
    text(votesX, -size / 4, size, '', span('bold', answer), beginning && `: ${beginning}`),
    ' ',
    text(votesX, size, size, '', fitted(end ? [end] : why, width, size)),
  )
}

/**
 * Draws the heading of the votes, the rules by which the nodes elect, and the line that explains the cells.
 * @param {Stage} stage
 */
export function drawLegends({ frame, layout, columns, room }) {
  if (!frame.arranged) return undefined
  const { headY, height, width, logLeft, logRight, phone } = layout
  const { paper, votes } = frame.arranged
  const [left, y] = [phone ? 8 : 28, height - 5]
  const rules = paper ? ['Paper’s rules', phone ? '' : ': no pre-votes'] : []
  const least = paper ? left + widthOf(rules.join(''), 12, true) + 12 : left
  const caption = frame.busy ? '' : fitted(captionOf(frame), logRight + 6 - least, 12)
  const x = Math.max(least, Math.min(logLeft, logRight + 6 - widthOf(caption, 12)))
  room.take({ x: width / 2, y: height - captionHeight / 2, width, height: captionHeight })
  return [
    votes.length > 0 && (columns.votesX ?? 0) > 0 && text(columns.votesX ?? 0, headY, 14, 'bold', titleOf(votes)),
    paper && h('g', { id: 'rules' }, text(left, y, 12, '', span('bold', rules[0]), rules[1])),
    h('g', { id: 'caption' }, text(x, y, 12, 'soft', caption)),
  ]
}
