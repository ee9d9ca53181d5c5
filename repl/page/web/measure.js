// Measures text in the page's font.
import { charactersOf } from './text.js'
import { visible } from './words.js'

const mostMeasured = 2000
const ruler = /** @type {OffscreenCanvasRenderingContext2D} */ (new OffscreenCanvas(1, 1).getContext('2d'))
const family = getComputedStyle(document.body).fontFamily
/** @type {Map<string, number>} */
const measured = new Map()

/**
 * Returns the width of a text in the page's font.
 * @param {string} text
 * @param {number} size
 * @param {boolean} [bold]
 */
export function widthOf(text, size, bold = false) {
  const font = `${bold ? 640 : 400} ${size}px`
  const key = `${font} ${text}`
  if (measured.size > mostMeasured) measured.clear()
  if (!measured.has(key)) {
    ruler.font = `${font} ${family}`
    measured.set(key, ruler.measureText(text).width)
  }
  return measured.get(key) ?? 0
}

/**
 * Returns the first form of a text that fits a width, or else the beginning of the last one.
 * @param {string[]} forms
 * @param {number} width
 * @param {number} size
 * @param {boolean} [bold]
 */
export function fitted(forms, width, size, bold = false) {
  const fits = (/** @type {string} */ text) => widthOf(text, size, bold) <= width
  const whole = forms.map(visible).find(fits)
  if (whole !== undefined) return whole
  const characters = charactersOf(visible(forms.at(-1) ?? ''))
  while (characters.length > 0 && !fits(`${characters.join('')}…`)) characters.pop()
  return `${characters.join('')}…`
}
