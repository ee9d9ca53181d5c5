// Starts the live page, and the playground in a worker behind it.
import '../../../repl/page/web/page.js'
import { welcome } from '../../../repl/page/web/column.js'
import { $, make, say } from '../../../repl/page/web/dom.js'
import { render } from '../../../repl/page/web/render.js'
import { readList, writeList } from '../../../repl/page/web/stored.js'
import { download } from './download.js'
import { post, started, worker } from './host.js'
import { maxLength, parseLink } from './link.js'
import { offerLink, ownLesson, play } from './scenario.js'

/** @import { FromWorker } from './worker.js' */

const nodes = 3
const maxQuiet = 45 // seconds
const lessonsKey = 'kv.lessons'
const simulated =
  'The nodes run in this tab, with a simulated clock. It waits for a slow device, so times here measure nothing.'

/** @param {{title: string, advice: string, details?: string, dropsLink?: boolean}} notice See notice.js. */
function stop(notice) {
  worker.terminate()
  $('#question').close()
  dispatchEvent(new CustomEvent('stopped', { detail: notice }))
}

/** @param {string} details */
function loadFailed(details) {
  const cause = $('#loading progress').dataset.file
    ? 'Check your connection, and start again.'
    : 'This file may be incomplete. If so, get it again.'
  stop({ title: 'kv could not be loaded.', advice: `${cause} The tab also needs about 400 MB of memory.`, details })
}

/**
 * Calls giveUp if nothing happens for maxQuiet seconds in which the tab is visible. It counts ticks and not time, so
 * that the sleep of a laptop does not count.
 * @param {() => void} giveUp
 */
function watchdog(giveUp) {
  let quiet = 0
  const timer = setInterval(() => {
    if (!document.hidden && ++quiet === maxQuiet) giveUp()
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
  if (data.kind === 'damaged') loadFailed(data.details)
  if (data.kind === 'exited') crashed(data.details)
  if (data.kind === 'lessonDone') {
    writeList('localStorage', lessonsKey, [...new Set([...readList('localStorage', lessonsKey), data.name])])
  }
}

function drawFirstScreen() {
  render($('#cluster'), welcome(nodes))
  say($('#sentence'), '')
  document.body.classList.add('playground')
  $('nav b').after(make('small', { id: 'simulated', title: simulated }, 'times are simulated'))
  $('main').append($('#loading'))
}

const tellVisibility = () => post({ kind: 'visibility', isHidden: document.hidden })

async function main() {
  const fragment = location.hash.slice(1)
  if (fragment.length > maxLength) {
    const advice = `A link holds ${maxLength.toLocaleString('en')} characters behind the #. Nothing of it was run.`
    return stop({ title: 'This link is too long.', advice, dropsLink: true })
  }
  const scenario = parseLink(fragment)
  drawFirstScreen()
  offerLink(scenario)
  play(scenario)

  worker.addEventListener('message', follow)
  worker.addEventListener('error', event => crashed(event.message))
  document.addEventListener('visibilitychange', tellVisibility)
  tellVisibility()
  const lessonsDone = readList('localStorage', lessonsKey).join(' ')
  post({ kind: 'start', settings: { lessonsDone, lesson: ownLesson(scenario) } })
  const stalled = watchdog(() => loadFailed(`Nothing has arrived for ${maxQuiet} seconds.`))
  try {
    await download($('#loading progress'), bytes => {
      stalled.feed()
      post({ kind: 'program', bytes })
    })
  } catch (error) {
    return loadFailed(String(error))
  } finally {
    stalled.end()
  }
  post({ kind: 'program' })
  say($('#loading b'), 'Starting three nodes…')
  await started
  $('#loading').remove()
  worker.addEventListener('message', watchdog(hung).feed)
}

addEventListener('hashchange', () => location.reload()) // another link is another scenario
if (!document.body.classList.contains('stopped')) main()
