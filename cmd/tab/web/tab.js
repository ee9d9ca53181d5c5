// Starts the live page, and the playground in a worker behind it.
import '../../../repl/page/web/page.js'
import './framed.js'
import { welcome } from '../../../repl/page/web/column.js'
import { $, make, say } from '../../../repl/page/web/dom.js'
import { render } from '../../../repl/page/web/render.js'
import { followLesson, scenarioOfAddress } from './address.js'
import { checkConnection, download, DownloadError } from './download.js'
import { addFinished, finishedLessons } from './finished.js'
import { post, started, worker } from './host.js'
import { isText, maxLength } from './link.js'
import { offerLink, record } from './record.js'
import { isWatched, restWhenUnwatched } from './rest.js'
import { ownLesson, play, unplayedLines } from './scenario.js'
import { offerUndo } from './undo.js'

/** @import { FromWorker } from './worker.js' */

const nodes = 3
const maxQuiet = 45 // seconds
const maxStart = 120 // seconds in which the browser compiles the program, and the nodes start
const needsMemory = 'kv needs about 500 MB of memory. Close other tabs and start again, or use another browser.'

/** @param {Notice} notice */
function stop(notice) {
  worker.terminate()
  $('#question').close()
  dispatchEvent(new CustomEvent('stopped', { detail: notice }))
}

/** @type {(advice: string, details: string) => void} */
const loadFailed = (advice, details) => stop({ title: 'kv could not be loaded.', advice, details })

/**
 * Calls giveUp if nothing happens for some seconds in which the tab is watched. It counts ticks and not time, so that
 * the sleep of a laptop does not count.
 * @param {number} seconds
 * @param {() => void} giveUp
 */
function watchdog(seconds, giveUp) {
  let quiet = 0
  const timer = setInterval(() => {
    if (isWatched() && ++quiet === seconds) giveUp()
  }, 1000)
  return { feed: () => (quiet = 0), end: () => clearInterval(timer) }
}

/** The nodes share one thread with the commands, so an endless computation stops all of them. */
const hung = () =>
  stop({
    title: 'kv does not answer.',
    advice: `It has computed for ${maxQuiet} seconds without a pause. The keys are lost. Finished lessons are kept.`,
    dropsLink: true,
  })

/** @param {string} details */
const crashed = details =>
  stop({
    title: 'kv has stopped.',
    advice: 'This is a fault in kv, or the tab has run out of memory. The keys are lost. Finished lessons are kept.',
    details,
    dropsLink: true, // it may be the cause
  })

/** @param {MessageEvent<FromWorker>} event */
function follow({ data }) {
  if (data.kind === 'damaged') {
    loadFailed(`The program is damaged, or the browser cannot compile it. ${needsMemory}`, data.details)
  }
  if (data.kind === 'exited') crashed(data.details)
  if (data.kind === 'lessonDone') addFinished(data.name)
}

function drawFirstScreen() {
  render($('#cluster'), welcome(nodes))
  say($('#sentence'), '')
  document.body.classList.add('playground')
  $('nav b').after(make('small', { id: 'simulated', role: 'status' }))
  $('main').append($('#loading'))
}

/** Passes the program to the worker, and reports whether all of it has arrived. */
async function loadProgram() {
  const stalled = watchdog(maxQuiet, () => loadFailed(checkConnection, `Nothing has arrived for ${maxQuiet} seconds.`))
  try {
    await download($('#loading progress'), bytes => {
      stalled.feed()
      post({ kind: 'program', bytes })
    })
    post({ kind: 'program' })
    return true
  } catch (error) {
    // The browser reports a request that the site's policy forbids only after the request has failed.
    await new Promise(resolve => setTimeout(resolve, 100))
    if (error instanceof DownloadError) stop(error.notice)
    else loadFailed('This file is damaged. Get it again.', String(error))
    return false
  } finally {
    stalled.end()
  }
}

async function main() {
  if (location.hash.slice(1).length > maxLength) {
    const advice = `A link holds ${maxLength.toLocaleString('en')} characters behind the #. Nothing of it was run.`
    return stop({ title: 'This link is too long.', advice, dropsLink: true })
  }
  const scenario = scenarioOfAddress()
  drawFirstScreen()
  restWhenUnwatched()
  record()
  offerUndo()
  offerLink(isText(scenario.lesson) ? scenario.lesson : '', unplayedLines)
  play(scenario).then(() => followLesson(scenario))

  worker.addEventListener('message', follow)
  worker.addEventListener('error', event => crashed(event.message))
  const settings = { lessonsDone: finishedLessons().join(' '), lesson: ownLesson(scenario), step: scenario.step }
  post({ kind: 'start', settings })
  if (!(await loadProgram())) return

  say($('#loading b'), 'Starting three nodes…')
  const slow = watchdog(maxStart, () => loadFailed(needsMemory, `The nodes have not started in ${maxStart} seconds.`))
  await started
  slow.end()
  $('#loading').remove()
  worker.addEventListener('message', watchdog(maxQuiet, hung).feed)
}

addEventListener('hashchange', () => location.reload()) // another link is another scenario
if (!document.body.classList.contains('stopped')) main().catch(error => crashed(String(error)))
