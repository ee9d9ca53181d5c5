import assert from 'node:assert/strict'
import { test } from 'node:test'
import { moodAt, noteFrame, stir } from '../web/calm.js'

/** Passes a frame of a follower to the page at a time, and returns the mood. */
function moodAfter(time, follower) {
  noteFrame({ time, flow: [{ kind: 'heartbeat', count: time }], members: [{ term: 2, ...follower }] }, time)
  return moodAt(time)
}

test('the page draws less only without news and input', () => {
  assert.equal(moodAfter(0, { silence_ms: 20 }), 'lively')
  assert.equal(moodAfter(5000, { silence_ms: 90 }), 'calm')
  assert.equal(moodAfter(5200, { silence_ms: 400 }), 'lively', 'an election timer is running out')
  assert.equal(moodAfter(5400, { silence_ms: 10, term: 3 }), 'lively')
  assert.equal(moodAfter(10_000, { silence_ms: 50, term: 3 }), 'calm')
  assert.equal(moodAt(15_000), 'still')
  stir(15_000)
  assert.equal(moodAt(15_100), 'lively')
})
