// Shows the two sentences above the picture. sentences.js chooses them.
import { $, say } from './dom.js'
import { compact } from './panes.js'
import { flightsAt, oldest } from './playback.js'
import { sentencesOf } from './sentences.js'

/** @import { Frame } from './frame.js' */
/** @import { Moment } from './playback.js' */

/**
 * @param {string} headline
 * @param {string} [remark]
 */
export function sayHeadline(headline, remark = '') {
  say($('#sentence'), headline)
  say($('#remark'), remark.trim())
  $('#sentence').classList.toggle('long', headline.length > (compact.matches ? $('header').clientWidth / 10 : 52))
}

/**
 * @param {Moment} frame
 * @param {Frame} latest
 * @param {number} time
 */
export function drawHeadline(frame, latest, time) {
  const moving = flightsAt(time).findLast(m => m.was_held && !m.isLost)
  const [headline = '', remark] = sentencesOf(frame, { latest, moving, time, oldest: oldest() })
  sayHeadline(headline, remark)
}
