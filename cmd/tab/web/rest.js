// Lets the cluster's time stand still while nobody watches: in a hidden tab, and after a minute without input.
import { $, say } from '../../../repl/page/web/dom.js'
import { isEmpty, latest } from '../../../repl/page/web/playback.js'
import { post } from './host.js'
import { hasRunningCommands } from './record.js'

const restAfter = 60 // seconds
const inputs = ['pointermove', 'pointerdown', 'click', 'keydown', 'input', 'wheel', 'command']
const labels = {
  running: {
    text: 'times are simulated',
    title:
      'The nodes run in this tab, with a simulated clock. It waits for a slow device, so times here measure nothing.',
  },
  resting: {
    text: 'time stands still',
    title: 'The nodes rest after a minute without input. Move the mouse, touch the page or press a key to go on.',
  },
}

let quiet = 0 // seconds without input in which nothing was running

/** Reports whether the cluster's time passes even if no command runs. */
export const isWatched = () => !document.hidden && quiet < restAfter

function update() {
  const isResting = quiet >= restAfter
  const { text, title } = isResting ? labels.resting : labels.running
  say($('#simulated'), text)
  $('#simulated').title = title
  document.body.classList.toggle('resting', isResting)
  post({ kind: 'attention', isWatched: isWatched() })
}

function wake() {
  const wasResting = quiet >= restAfter
  quiet = 0
  if (wasResting) update()
}

const isSomethingRunning = () => isEmpty() || hasRunningCommands() || latest().load || latest().slow_motion?.pace_ms

export function restWhenUnwatched() {
  for (const name of inputs) addEventListener(name, wake, { capture: true, passive: true })
  document.addEventListener('visibilitychange', () => {
    quiet = 0
    update()
  })
  setInterval(() => {
    if (isSomethingRunning()) wake()
    else if (++quiet === restAfter) update()
  }, 1000)
  update()
}
