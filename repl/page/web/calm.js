// Tells when the page may draw less: an idle cluster only sends heartbeats, and a tab that rests sends no frames at all.

/** @import { Frame } from './frame.js' */

const calmAfter = 4000 // ms without news and input. The picture has shown all news by then
const usualSilence = 250 // ms that a follower of a healthy leader stays without a heartbeat

let stirred = 0 // when the last news or input came
let received = 0 // when the last frame came
let news = ''

/**
 * Leaves out of a frame's JSON what also changes in an idle cluster.
 * @type {(key: string, value: any) => unknown}
 */
function withoutRoutine(key, value) {
  const isRoutine = ['time', 'flow', 'started'].includes(key) || (key === 'silence_ms' && value < usualSilence)
  return isRoutine ? undefined : value
}

/** Notes an input of the person. Like the functions below, it gets the time by the page's own clock. */
export function stir(/** @type {number} */ time) {
  stirred = time
}

/** @type {(frame: Frame, time: number) => void} */
export function noteFrame(frame, time) {
  const before = news
  news = JSON.stringify(frame, withoutRoutine)
  received = time
  if (news !== before) stirred = time
}

/**
 * @param {number} time
 * @returns {'lively' | 'calm' | 'still'} If it is calm, only heartbeats move. If it is still, nothing does.
 */
export function moodAt(time) {
  if (time - stirred < calmAfter) return 'lively'
  return time - received < calmAfter ? 'calm' : 'still'
}
