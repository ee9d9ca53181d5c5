// @ts-nocheck
// The logs, one row a member, aligned by index. A cell is one entry, or many when there are many writes.
import { $, byIndex, make, set, say, list, colorOf, grouped } from './dom.js'
import { squares as meanings } from './entry.js'

const rows = $('#logs .rows')
const sizes = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 20_000, 50_000] // entries a square
const most = 28 // squares; the server sends as many entries
const states = { proposed: 'not known to be committed', 'proposed conflict': 'in conflict with the leader’s log' }

let size = 1

export function drawLogs({ members, terms, writes }) {
  const wanted = writes < 15 ? 1 : sizes.find(s => writes / s < 2.5) ?? sizes.at(-1)
  if (wanted > size || wanted < size / 4) size = wanted // a small change does not redraw everything
  const names = Math.min(160, Math.max(40, ...members.map(m => m.name.length * 10 + 8))) // px
  const columns = Math.max(8, Math.min(most, Math.floor((rows.clientWidth - names) / 26)))
  const last = Math.ceil(Math.max(1, ...members.map(m => m.last)) / size), first = Math.max(1, last - columns + 2)
  const squares = Array.from({ length: columns }, (_, i) => first + i)
  const leader = members.findLast(m => m.role === 'leader' && m.state === 'running' && m.reachable)
  rows.style.setProperty('--names', `${names}px`)
  rows.style.setProperty('--columns', columns)
  rows.style.setProperty('--rows', members.length)
  say($('#logs small'), size === 1 ? 'each entry with its term; click one' : `${grouped(size)} entries per square`)
  list(rows, [...members, { name: '' }], m => m.name, createRow, (row, member) => {
    say(row.firstChild, member.name)
    if (!member.name) return drawNumbers(row, squares)
    const label = `${member.name}: ${member.last} entries, ${member.commit} committed, ${member.applied} applied`
    set(row, { role: 'listitem', class: member.state === 'running' ? 'log' : 'log down', 'aria-label': label })
    const own = new Map(member.log.map(e => [e.index, e]))
    list(row.lastChild, squares, byIndex, () => make('i'), (cell, square) => {
      drawSquare(cell, square * size, member, own, terms, leader)
    })
  })
}

const createRow = () => make('div', {}, make('b'), make('div', { class: 'squares', 'aria-hidden': true }))

function drawNumbers(row, squares) {
  set(row, { class: 'log numbers', 'aria-hidden': true })
  list(row.lastChild, squares, byIndex, () => make('i'), (cell, square) => say(cell, square % 5 ? '' : grouped(square * size)))
}

// drawSquare draws the entries up to an index.
function drawSquare(cell, index, member, own, terms, leader) {
  const begin = index - size + 1, end = Math.min(index, member.last)
  const entry = own.get(index), term = entry?.term ?? terms.findLast(t => t.index <= end)?.term
  const theirs = leader?.log.find(e => e.index === index)
  let look = 'proposed'
  if (member.last < begin) look = 'none'
  else if (size > 1 && member.last < index) look = 'partial'
  else if (size === 1 && !entry && index <= member.snapshot) look = 'snapshot'
  else if (member.applied >= end) look = 'applied'
  else if (member.commit >= end) look = 'committed'
  else if (entry && theirs && entry.term !== theirs.term) look = 'proposed conflict'
  const isEmpty = look === 'none', single = size === 1 && !isEmpty ? entry : undefined
  meanings.set(cell, isEmpty ? undefined : { member: member.name, begin, end, state: states[look] ?? look, entry: single })
  set(cell, { class: single?.housekeeping ? `${look} housekeeping` : look, title: single && `${index}: ${single.text}`, ...colorOf(isEmpty ? 0 : term) })
  cell.style.setProperty('--part', look === 'partial' ? `${(member.last - begin + 1) / size * 100}%` : '')
  say(cell, isEmpty || look === 'partial' || look === 'snapshot' ? '' : term ?? '')
}
