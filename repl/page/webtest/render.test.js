import assert from 'node:assert/strict'
import { test } from 'node:test'
import { h, sparing } from '../web/render.js'
import { namesOfWrites } from '../web/words.js'
import { frame, leader, log } from './frames.js'

/** Returns a text with brackets around what a browser would not translate. */
const spared = (text, phrases) =>
  h('p', {}, sparing(text, phrases))
    .children.map(part => (typeof part === 'string' ? part : `[${part.children}]`))
    .join('')

const names = namesOfWrites(frame([leader('n1', { log: log('2 pet=cat', '2 a=1', '3') })]))

for (const [want, phrases] of [
  ['Can a client read [cat] from [pet]? A catalog is 1 carpet.', names],
  ['13: [city = Rome], not [city]', ['city', 'city = Rome']],
  ['13: [<b>(.* = \\$&]', ['<b>(.* = \\$&']],
  ['Nothing to spare.', ['', 'city']],
]) {
  test(want, () => assert.equal(spared(want.replace(/[[\]]/g, ''), phrases), want))
}
