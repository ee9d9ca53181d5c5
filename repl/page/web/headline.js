// Shows the two sentences above the picture. sentences.js chooses them.
import { $, say } from './dom.js'
import { lastAnswer } from './output.js'
import { compact } from './panes.js'
import { flightsAt, oldest } from './playback.js'
import { render, sparing } from './render.js'
import { sentencesOf } from './sentences.js'
import { formsOf, visible, writesOf } from './words.js'

/** @import { Frame } from './frame.js' */
/** @import { Moment } from './playback.js' */

/**
 * @param {string} headline
 * @param {string} [remark]
 * @param {string[]} [writes] As the remark would quote them.
 */
export function sayHeadline(headline, remark = '', writes = []) {
  say($('#sentence'), headline)
  render($('#remark'), sparing(remark.trim(), writes))
  $('#sentence').classList.toggle('long', headline.length > (compact.matches ? $('header').clientWidth / 10 : 52))
}

/**
 * Shows the sentences of a moment, and returns the remark.
 * @param {Moment} frame
 * @param {Frame} latest
 * @param {number} time
 */
export function drawHeadline(frame, latest, time) {
  const moving = flightsAt(time).findLast(m => m.was_held && !m.isLost)
  const context = { latest, moving, time, oldest: oldest(), answer: lastAnswer() }
  const [headline = '', remark = ''] = sentencesOf(frame, context)
  const writes = writesOf(frame).map(entry => visible(formsOf(entry)[0]))
  sayHeadline(headline, remark, writes)
  return remark
}
