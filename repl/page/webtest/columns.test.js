import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chooseColumns } from '../web/columns.js'
import { arrange, arrangeOnPhone } from '../web/layout.js'
import { range } from '../web/words.js'
import { frame, leader, log, member } from './frames.js'

const names = ['n1', 'n2', 'n3']
const laptop = arrange(names, 940, 418, 1) // the picture in a window of 1280 by 720
const wide = arrange(names, 1580, 418, 1)
const phone = arrangeOnPhone(names, 390, 380)

const puts = (term, number) => Array.from({ length: number }, (_, i) => `${term} city${i}=Rome`)
const election = term => [`${term}`, `${term}`]
const same = entries => frame([leader('n1', { log: entries }), ...['n2', 'n3'].map(n => member(n, { log: entries }))])

/** Returns a frame in which n1 was killed with one log, and the others have gone on. */
const afterKill = (before, since) =>
  frame([
    member('n1', { state: 'killed', log: log(...before) }),
    leader('n2', { term: 3, log: log(...before, ...since) }),
    member('n3', { term: 3, log: log(...before, ...since) }),
  ])

/** Describes the columns: 13 is an entry, (14) is slim, and [1–12] is a fold. */
function columnsOf(shown, layout, marked = []) {
  const { columns, dataX } = chooseColumns(shown, layout, marked, !layout.phone)
  const { x, width } = columns.at(-1)
  assert.ok(x + width <= (dataX || layout.logRight) + 0.01, 'the columns do not fit')
  const word = ({ from, to, kind }) => ({ entry: `${from}`, slim: `(${from})`, fold: `[${range(from, to)}]` })[kind]
  return [...columns.map(word), ...(dataX ? ['data'] : [])].join(' ')
}

const lost = [{ first: 13, last: 13, term: 2, holder: '' }]
const seven = [13, 14, 15, 16, 17, 18, 19]
const conflict = frame([
  member('n1', { log: log('2 city=Rome', ...puts(2, 4)), commit: 13 }),
  leader('n2', { term: 3, log: log('2 city=Rome', ...election(3), ...puts(3, 8)) }),
])

for (const [name, shown, layout, want, marked] of [
  ['the setup is folded', frame(), laptop, '[1–12] data'],
  ['an election does not hide a write', afterKill(puts(2, 1), election(3)), laptop, '[1–12] 13 (14) (15) data'],
  ['three writes and an election', afterKill(puts(2, 3), election(3)), laptop, '[1–12] 13 14 15 (16) (17) data'],
  ['four writes and an election', afterKill(puts(2, 4), election(3)), laptop, '[1–12] 13 14 15 16 [17–18] data'],
  ['the same with equal logs', same(log(...puts(2, 4), ...election(3))), laptop, '[1–12] 13 14 15 16 [17–18] data'],
  [
    'housekeeping folds before a write does',
    same(log(...puts(2, 2), ...election(3), ...puts(3, 1), ...election(4), ...election(5))),
    laptop,
    '[1–12] 13 14 [15–16] 17 [18–21] data',
  ],
  ['old writes fold', same(log(...puts(2, 10))), laptop, '[1–18] 19 20 21 22 data'],
  ['a wider window shows more', same(log(...puts(2, 10))), wide, '[1–12] 13 14 15 16 17 18 19 20 21 22 data'],
  ['the data stays if a node is far behind', afterKill([], puts(3, 12)), laptop, '[1–20] 21 22 23 24 data'],
  ['a phone has four writes', same(log(...puts(2, 4), ...election(3))), phone, '[1–12] 13 14 15 16 [17–18]'],
  ['a conflict comes before newer writes', conflict, laptop, '[1–13] 14 15 16 17 [18–23] data'],
  ['marked housekeeping is not slim', afterKill(puts(2, 1), election(3)), laptop, '[1–12] 13 (14) 15 data', [15]],
  ['marks displace the data', same(log(...puts(2, 7))), laptop, '[1–12] 13 14 15 16 17 18 19', seven],
  ['a lost entry stays', { ...same(log(...puts(2, 8))), lost }, laptop, '[1–12] 13 [14–17] 18 19 20 data'],
  ['a load has one fold', { ...same(log(...puts(2, 9))), busy: true }, laptop, '[1–21] data'],
]) {
  test(name, () => assert.equal(columnsOf(shown, layout, marked), want))
}

test('the label of a reply has room between three nodes', () => {
  const [first, second] = [...laptop.places.values()]
  assert.ok(second.x - laptop.radius - first.x >= 125)
})

test('changes of the voters stay in view, except those of the setup', () => {
  const changes = { 12: { added: 'n3' }, 15: { added: 'n4' }, 18: { removed: 'n3' } }
  const entries = log(...Array(6).fill('2')).map(e => ({ ...e, voters: changes[e.index] }))
  assert.equal(columnsOf(same(entries), phone), '[1–14] 15 (16) (17) 18')
})
