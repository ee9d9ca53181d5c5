// Draws the client, which is the shell, with its last request and the node that it has asked.
import { grouped } from './dom.js'
import { isRunning, leaderOf } from './frame.js'
import { clientX } from './layout.js'
import { fitted, widthOf } from './measure.js'
import { h } from './render.js'
import { arrowhead, at, path, rect, span, text } from './svg.js'

/** @import { Stage } from './picture.js' */

const width = 112

/**
 * Reports whether there are too many writes to show one. A load that gets nothing through hides no request.
 * @param {Stage['frame']} frame
 */
const isCrowded = ({ busy, writes, request }) => busy && (writes > 0 || !request || request.state === 'succeeded')

/**
 * Returns the forms of what the client has asked, and what has become of it.
 * @param {Stage} stage
 * @returns {{asked: string[], outcome: string, again?: string}}
 */
function wordsOf({ frame }) {
  const { request, load, writes, playground } = frame
  if (isCrowded(frame)) return { asked: [load ? 'load' : 'many writes'], outcome: `${grouped(writes)} writes/s` }
  if (!request) return { asked: [], outcome: playground ? 'you' : 'this shell' }
  const { operation, key, value, state } = request
  const answer = operation === 'put' ? 'OK' : 'answer'
  const outcome = {
    waiting: `waits for ${answer}`,
    succeeded: `got ${answer === 'OK' ? '' : 'its '}${answer}`,
    failed: `got no ${answer}`,
  }
  return {
    asked: [`${operation} ${key} ${value}`.trim(), `${operation} ${key}`],
    outcome: outcome[state],
    again: request.sent_again ? 'sent again' : undefined,
  }
}

const laptop = () => [rect(-23, -16, 46, 32, 5, 'ink screen'), path('M-29 21h58M-13-6l6 5-6 5m11 0h9', 'ink')]

/** @param {Stage} stage */
export function drawClient(stage) {
  const { frame, layout, room } = stage
  const { asked, outcome, again } = wordsOf(stage)
  // Once another command has run, the words about the last request stay, but not its arrow.
  const isCurrent =
    frame.request?.state === 'waiting' || frame.commands.every(c => c.time <= (frame.request?.began ?? 0))
  const request = isCurrent && !isCrowded(frame) ? frame.request : null
  if (layout.phone) {
    const to = request?.member ? ` → ${request.member}` : ''
    const end = [again, outcome].filter(Boolean).join(', ')
    const space = layout.width - 116 - widthOf(to + end, 13)
    return h(
      'g',
      { id: 'client' },
      h('g', { transform: 'translate(30 11) scale(.42)' }, laptop()),
      text(
        50,
        17,
        13,
        '',
        span('bold', 'client'),
        asked.length > 0 && `\u2002${fitted(asked, space, 13)}${to}`,
        span('soft', `\u2002${end}`),
      ),
    )
  }
  const node = layout.places.get(
    request?.member || (frame.playground || frame.busy ? (leaderOf(frame)?.name ?? '') : ''),
  )
  const first = [...layout.places.values()][0]
  const near = node ?? first ?? { y: 90 }
  const extra = again ? 17 : 0
  const y = Math.max(
    46,
    Math.min(layout.height - 66 - extra, near.y + (near.y < layout.height / 2 ? 1 : -1) * layout.pitch * 0.3),
  )
  room.take({ x: clientX, y: y + 12 + extra / 2, width: asked.length ? width : 60, height: 104 + extra })
  const from = { x: clientX + 27, y }
  const angle = node ? Math.atan2(node.y - y, node.x - from.x) : 0
  const to = node && {
    x: node.x - (layout.radius + 4) * Math.cos(angle),
    y: node.y - (layout.radius + 4) * Math.sin(angle),
  }
  const isUp = frame.members.some(m => m.name === request?.member && isRunning(m))
  const arrow =
    to &&
    request &&
    isUp &&
    { waiting: arrowhead(from, to), succeeded: arrowhead(to, from), failed: undefined }[request.state]
  if (to && arrow)
    for (const part of [0.2, 0.4, 0.6, 0.8])
      room.take({ x: from.x + (to.x - from.x) * part, y: y + (to.y - y) * part, width: 20, height: 2 })
  return h(
    'g',
    { id: 'client', class: request?.state },
    to && path(`M${from.x} ${from.y}L${to.x} ${to.y}`, arrow ? 'ink' : 'line'),
    arrow,
    h(
      'g',
      { key: 'body', ...at(clientX, y) },
      laptop(),
      text(0, -24, 15, 'bold middle', 'client'),
      asked.length > 0 && text(0, 41, 13, 'bold middle', fitted(asked, width, 13, true)),
      again && text(0, 58, 13, 'bold italic middle', again),
      text(0, asked.length ? 58 + extra : 41, 13, 'soft middle', outcome),
    ),
  )
}
