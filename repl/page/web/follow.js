// The followed key. While there is one, the data column shows each member's own value of it, and a click shows them whole.
import { stir } from './calm.js'
import { showDetails } from './details.js'
import { isRunning } from './frame.js'
import { h } from './render.js'
import { values } from './server.js'
import { charactersOf, textOf } from './text.js'
import { formsOfVariant, variantsOf } from './values.js'
import { listed, size } from './words.js'

/** @import { Frame, Member, OwnValue } from './frame.js' */
/** @import { Variant } from './values.js' */

const pause = 200 // ms between two questions to the members
const bytesPerMs = 2000 // large values make that pause longer

/** @type {{bytes: string, name: string} | undefined} Its bytes are in base64. */
let followed
/** @type {Variant[]} Of the last answers. The frames keep only excerpts of them. */
let variants = []
/** @type {Map<string, OwnValue>} By member. */
let excerpts = new Map()
/** @type {string[]} */
let running = []

export const followedKey = () => followed

/**
 * Gives the members of a new frame their own values, so that a replay has them, too.
 * @param {Member[]} members
 */
export function addOwnValues(members) {
  running = members.filter(isRunning).map(m => m.name)
  for (const m of members) m.own = isRunning(m) ? excerpts.get(m.name) : undefined
}

/**
 * Returns a member's own value of the followed key.
 * @param {Member} member
 */
export const ownValue = ({ own }) => (followed && own?.bytes === followed.bytes ? own : undefined)

export function stopFollowing() {
  followed = undefined
  variants = []
  excerpts = new Map()
}

/** @param {string} bytes Those of a key, in base64. */
export async function follow(bytes) {
  stopFollowing()
  const mine = (followed = { bytes, name: textOf(atob(bytes)) })
  let last = ''
  while (mine === followed) {
    /** @type {Record<string, import('./types.js').OwnValue>} */
    const answers = await values(bytes, running).catch(() => ({})) // the page reports a lost connection
    const all = JSON.stringify(answers)
    if (mine === followed && all !== last) take(bytes, answers)
    last = all
    await new Promise(resolve => setTimeout(resolve, pause + all.length / bytesPerMs))
  }
}

/** @type {(bytes: string, answers: Record<string, import('./types.js').OwnValue>) => void} */
function take(bytes, answers) {
  variants = variantsOf(answers)
  excerpts = new Map()
  for (const variant of variants) {
    const excerpt = { bytes, letter: variant.letter, exists: variant.exists, forms: formsOfVariant(variant) }
    for (const name of variant.members) excerpts.set(name, { ...excerpt, old: answers[name].old })
  }
  stir(performance.now())
}

/**
 * Describes a value, with a line below the place where it begins to differ.
 * @param {Variant} variant
 */
function drawVariant({ members, letter, exists, size: bytes, text, differsAt }) {
  const names = members.map(name => (excerpts.get(name)?.old ? `${name} (old)` : name))
  const [first = ''] = differsAt ? charactersOf(text.slice(differsAt, differsAt + 20)) : []
  return h(
    'li',
    { key: letter },
    h('p', {}, letter && h('i', {}, letter), h('b', {}, listed(names)), ` · ${exists ? size(bytes) : 'no such key'}`),
    h('pre', {}, text.slice(0, differsAt), first && h('u', {}, first), text.slice(differsAt + first.length)),
  )
}

/** Shows the whole values in place of the shell's output. */
export const showValues = () =>
  showDetails((/** @type {Frame} */ { members }) => {
    if (!followed) return undefined
    const silent = members.map(m => m.name).filter(name => !excerpts.has(name))
    const content = h(
      'div',
      { id: 'values' },
      h('button', { type: 'button', class: 'button', onclick: stopFollowing }, 'Stop following'),
      h('ul', {}, variants.map(drawVariant), silent.length > 0 && h('li', {}, `No answer from ${listed(silent)}.`)),
    )
    return { title: [h('bdi', {}, followed.name), ' on each node, now'], facts: [], offers: [], content }
  })
