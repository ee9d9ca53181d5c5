import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesOf } from '../web/text.js'
import { formsOfVariant, sourceOf, variantsOf } from '../web/values.js'
import { frame, leader, member, slowFrame } from './frames.js'

const three = [member('n1'), leader('n2'), member('n3')]
const killed = name => member(name, { state: 'killed', revision: 9 })

// Each row has the member that is asked, and whether its keys may be old.
for (const [name, shown, at, mayBeOld] of [
  ['all is well', frame(three), 'n2', false],
  ['messages are held', slowFrame(three), 'n2', true],
  ['no majority', frame([killed('n1'), killed('n2'), member('n3')]), 'n3', true],
  ['no leader', frame([member('n1'), member('n2', { revision: 2 }), member('n3')]), 'n2', true],
  ['a follower of etcd', frame([member('n1')], { playground: false, status_only: true }), 'n1', false],
  ['only a proxy answers', frame([member('n1', { state: 'silent' })], { playground: false }), '', false],
]) {
  test(`the source of the keys: ${name}`, () => {
    const source = sourceOf(shown)
    assert.deepEqual([source.at, source.doubt !== '', source.obstacle], [at, mayBeOld, undefined])
  })
}

test('nothing is read from a playground whose nodes are down', () => {
  assert.equal(sourceOf(frame([killed('n1')])).obstacle, 'No node answers.')
})

test('the keys are read again after a change, but those of a large etcd only on request', () => {
  const { state } = sourceOf(frame(three))
  assert.equal(sourceOf(frame(three, { time: 60_000 })).state, state)
  assert.notEqual(sourceOf(frame([leader('n2', { revision: 2 })])).state, state)
  assert.notEqual(sourceOf(frame(three, { cluster: 'another' })).state, state)
  assert.ok(sourceOf(frame(three, { status_only: true, unlisted: true })).isCostly)
})

/** Returns the variants of the values of n1, n2 and so on. undefined stands for a key that does not exist. */
function variants(...values) {
  const own = value => ({ exists: value !== undefined, value: value ? btoa(bytesOf(value)) : undefined })
  return variantsOf(Object.fromEntries(values.map((value, i) => [`n${i + 1}`, own(value)])))
}

const long = 'x'.repeat(5000)

// Each row has the members, the letter and the shortest form of each variant.
for (const [name, values, want] of [
  ['are equal', ['Rome', 'Rome'], ['n1,n2  Rome']],
  ['differ', ['Rome', 'Oslo', 'Rome'], ['n1,n3 A Rome', 'n2 B Oslo']],
  ['differ at their end', [`${long}1`, `${long}2`, 'y'], ['n1 A …xxx1', 'n2 B …xxx2', 'n3 C y']],
  ['differ in length', [long, `${long}\n`], ['n1 A …xxx', 'n2 B …xxx↵']],
  ['are empty or missing', ['', undefined], ['n1 A (empty)', 'n2 B no such key']],
  ['differ inside an emoji', ['12345👩\u200d👧', '12345👩\u200d👦'], ['n1 A …345👩\u200d👧', 'n2 B …345👩\u200d👦']],
]) {
  test(`values that ${name}`, () => {
    assert.deepEqual(variants(...values).map(v => `${v.members} ${v.letter} ${formsOfVariant(v).at(-1)}`), want)
  })
}
