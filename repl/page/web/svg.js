// Shapes that all parts of the picture use.
import { h } from './render.js'

/** @import { Attributes, Content } from './render.js' */
/** @import { Point } from './layout.js' */

/**
 * @param {number} x
 * @param {number} y The baseline.
 * @param {number} size
 * @param {string} look Class names: soft, term, bold, italic, middle, end.
 * @param {Content[]} content
 */
export const text = (x, y, size, look, ...content) => h('text', { x, y, class: look, 'font-size': size }, content)

/**
 * Returns a part of a text with another look.
 * @param {string} look
 * @param {Content} content
 */
export const span = (look, content) => h('tspan', { class: look }, content)

/**
 * Returns a field of figure 2 with its value, as parts of a text.
 * @param {string} name
 * @param {string | number} value
 */
export const field = (name, value) => [span('soft', name), ' ', span('bold', value)]

/**
 * @param {number} x
 * @param {number} y
 * @param {number} width
 * @param {number} height
 * @param {number} rx
 * @param {string} look
 */
export const rect = (x, y, width, height, rx, look) => h('rect', { x, y, width, height, rx, class: look })

/**
 * @param {string} d
 * @param {string} look
 */
export const path = (d, look) => h('path', { d, class: look })

/**
 * Returns the attribute that moves a group to a place. The group slides there, if its class has a transition.
 * @param {number} x
 * @param {number} y
 */
export const at = (x, y) => ({ style: { transform: `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px)` } })

/**
 * Returns the head of an arrow that comes from one point and ends at another.
 * @param {Point} from
 * @param {Point} to
 * @param {number} [size]
 */
export function arrowhead(from, to, size = 1) {
  const angle = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI
  const transform = `translate(${to.x.toFixed(1)} ${to.y.toFixed(1)}) rotate(${angle.toFixed(1)}) scale(${size})`
  return h('path', { d: 'M-12-6.5L1 0-12 6.5z', class: 'head', transform })
}

/**
 * Returns the texts of a button with spaces between them, and their words. The label of a button must contain its
 * visible words, so that a person can choose the button by speaking them.
 * @param {Content[]} lines
 */
export function caption(...lines) {
  const texts = h('g', {}, lines).children.flatMap((line, i) => (i ? [' ', line] : [line]))
  /** @type {(shape: import('./render.js').Shape | string) => string} */
  const wordsIn = shape => (typeof shape === 'string' ? shape : shape.children.map(wordsIn).join(''))
  return { texts, words: texts.map(wordsIn).join('') }
}

/**
 * Returns the attributes of something that can be clicked. focus.js moves the focus between such things.
 * @param {string} label
 * @param {() => void} onclick
 * @returns {Attributes}
 */
export const clickable = (label, onclick) => ({ role: 'button', tabindex: -1, 'aria-label': label, onclick })
