import assert from 'node:assert/strict'
import { test } from 'node:test'
import { entryOnItsWay, isLost, markedIndexes } from '../web/frame.js'
import { shortName } from '../web/words.js'
import { frame, leader, links, log, member, message } from './frames.js'

// As in figure 8 of the Raft paper: n1 leads term 4, and sends the entry after the photo.
const n1 = leader('n1', { term: 4, log: log('2 photo=big', '4') })
const append = message('n1', 'n2', {
  term: 4,
  index: 14,
  entries: 1,
  entry_terms: [4],
  fields: { prevLogIndex: 13, prevLogTerm: 2 },
})
const photo = log('2 photo=big')

for (const [name, n2, isOnItsWay, isCut = false] of [
  ['has the entry before it', { log: photo }, true],
  ['has that entry only in a snapshot', { log: [], last: 13, snapshot: 13 }, true],
  ['lacks the entry before it', {}, false],
  ['has an entry of another term before it', { log: log('3') }, false],
  ['is in a later term', { log: photo, term: 5 }, false],
  ['is killed', { log: photo, state: 'killed' }, false],
  ['is cut off', { log: photo }, false, true],
]) {
  test(`an entry is ${isOnItsWay ? '' : 'not '}on its way to a member that ${name}`, () => {
    const members = [n1, member('n2', n2)]
    const shown = frame(members, { links: links(members, { cut: isCut }) })
    assert.equal(entryOnItsWay(shown, [append], members[1], 14), isOnItsWay ? n1.log.at(-1) : undefined)
  })
}

test('a lost entry is known by its index and term, and by its holder if two leaders had that term', () => {
  const members = [member('n1', { log: photo }), member('n2', { log: photo }), member('n3', { log: log('3') })]
  const lostAt = holder => {
    const shown = frame(members, { lost: [{ first: 13, last: 13, term: 2, holder }] })
    return members.flatMap(m => m.log.filter(e => isLost(shown, m, e)).map(e => `${m.name} ${e.index}`))
  }
  assert.deepEqual(lostAt(''), ['n1 13', 'n2 13'])
  assert.deepEqual(lostAt('n2'), ['n2 13'])
})

test('a short name is the part that differs', () => {
  for (const [names, want] of [
    [['node-9091', 'node-9090'], '9091'],
    [['node-9091'], '9091'],
    [['kv-a.example.com', 'kv-b.example.com'], 'a'],
    [['paris', 'rome'], 'paris'],
    [['eu-db-1', 'us-db-1', 'eu-db-2'], 'eu-1'],
  ]) {
    assert.equal(shortName(names[0], names), want)
  }
})

test('a write is marked although it shares its entry with another command', () => {
  const lesson = { scene: { hide: [], marks: [{ members: [], key: 'city', last: true }] } }
  const marked = (...details) => {
    const entries = [...log('2 city=Rome'), { index: 14, term: 3, commands: details.length, details }]
    return markedIndexes(frame([leader('n1', { log: entries })], { lesson }))
  }
  assert.deepEqual(marked('put city Oslo', 'put city Oslo'), [14])
  assert.deepEqual(marked('leader ready', 'put city Oslo'), [14])
  assert.deepEqual(marked('put cityhall open', 'put pet city'), [])
})
