// Keeps the lesson and its step in the browser's address, so that a reload returns there.
import { isEmpty, latest } from '../../../repl/page/web/playback.js'
import { worker } from './host.js'
import { formatLink, isText, parseLink } from './link.js'

/** @import { Scenario } from './link.js' */
/** @import { Lesson } from '../../../repl/page/web/types.js' */

/**
 * Returns what to do when the nodes have started. A link cannot name a step of the lesson whose text it carries, so
 * that step is kept with the entry of the browser's history.
 * @returns {Scenario}
 */
export function scenarioOfAddress() {
  const scenario = parseLink(location.hash.slice(1))
  const step = history.state?.step
  return step && isText(scenario.lesson) ? { ...scenario, step, lines: [] } : scenario
}

/**
 * Returns the address for a place in the course, and what is kept with it.
 * @param {Lesson | null} lesson
 * @param {string} ownLink The part from # on of the opened link if that carries a lesson, and else ''.
 * @returns {{fragment: string, state?: {step: number}}}
 */
function addressOf(lesson, ownLink) {
  if (!lesson) return { fragment: ownLink }
  const step = lesson.step > 1 && !lesson.challenge ? lesson.step : 0
  if (lesson.number === 0) return { fragment: ownLink, state: { step } }
  return { fragment: `#${formatLink({ lesson: lesson.challenge ? lesson.name : lesson.place, step, lines: [] })}` }
}

/**
 * Follows the lesson from now on. The opened link stays in the address until a lesson runs.
 * @param {Scenario} opened
 */
export function followLesson(opened) {
  const ownLink = isText(opened.lesson) ? location.hash : ''
  let written = JSON.stringify(addressOf(null, ownLink))
  worker.addEventListener('message', () => {
    if (isEmpty()) return
    const address = addressOf(latest().lesson, ownLink)
    if (JSON.stringify(address) === written) return
    written = JSON.stringify(address)
    history.replaceState(address.state, '', location.href.split('#')[0] + address.fragment)
  })
}
