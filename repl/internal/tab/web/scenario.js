// Plays the scenario of the link, and records the commands for a new link.
import { $, make, say } from '../../../page/web/dom.js'
import { isEmpty, latest } from '../../../page/web/playback.js'
import { run } from '../../../page/web/shell.js'
import { formatLink, maxLength } from './link.js'

/** @import { Line, Scenario } from './link.js' */
/** @import { Started } from '../../../page/web/shell.js' */

/** The name by which `learn` starts the lesson that a link carries. */
const lessonFile = 'link.kv'

const pause = 2000 // simulated ms between two lines, in which the picture catches up and an election can end

/**
 * Returns the lesson whose text a scenario carries, if it does.
 * @param {Scenario} scenario
 */
export const ownLesson = ({ lesson }) => (lesson.includes('\n') ? { file: lessonFile, text: `${lesson}\n` } : undefined)

/** @param {number} ms */
async function awaitSimulated(ms) {
  const look = () => new Promise(resolve => setTimeout(resolve, 50))
  while (isEmpty()) await look()
  for (const end = latest().time + ms; latest().time < end;) await look()
}

/**
 * Returns the command that starts a lesson by its name, which stays one word whatever it contains.
 * @param {string} name
 */
const learn = name => `learn ${/^[\w.][\w.-]*$/.test(name) ? name : `'${name.replaceAll("'", `'"'"'`)}'`}`

/** @type {Line[]} The commands that were given in this tab, after the lesson of the link. */
const recorded = []

function record() {
  let hasEnded = true // the last command has, and by itself
  addEventListener('command', event => {
    const { command, ended } = /** @type {CustomEvent<Started>} */ (event).detail
    const position = recorded.push({ command, waits: hasEnded })
    hasEnded = false
    ended.then(({ canceled }) => {
      if (position === recorded.length) hasEnded = !canceled
    })
  })
}

/**
 * Runs the commands of a scenario as if they were typed.
 * @param {Scenario} scenario
 */
export async function play(scenario) {
  /** @type {Promise<unknown> | undefined} */
  let previous
  if (scenario.lesson) previous = run(learn(ownLesson(scenario)?.file ?? scenario.lesson))
  record()
  for (const { command, waits } of scenario.lines) {
    if (waits) await previous
    if (previous) await awaitSimulated(pause)
    previous = run(command)
  }
}

/**
 * Shows a text above the command line, until the next key is pressed there.
 * @param {string} text
 */
function tell(text) {
  say($('#candidates'), text)
}

/**
 * Adds the button that copies a link to the commands so far.
 * @param {Scenario} scenario That of the link which was opened.
 */
export function offerLink({ lesson }) {
  const button = make(
    'button',
    { id: 'share', type: 'button', title: 'Copy a link that runs your commands again' },
    'Copy link',
  )
  button.addEventListener('blur', () => tell(''))
  button.addEventListener('click', async () => {
    const fragment = formatLink({ lesson, lines: recorded })
    if (fragment.length > maxLength) {
      return tell(`The commands are too long for a link, which holds ${maxLength.toLocaleString('en')} characters.`)
    }
    const link = location.href.split('#')[0] + (fragment && `#${fragment}`)
    try {
      await navigator.clipboard.writeText(link)
      tell(`Copied a link that runs ${recorded.length === 1 ? '1 command' : `${recorded.length} commands`}.`)
    } catch {
      prompt('Copy this link:', link) // a page from plain HTTP has no clipboard
    }
  })
  $('#prompt').append(button)
}
