// Plays the scenario of the link, and records the commands for a new link.
import { $, make, say } from '../../../repl/page/web/dom.js'
import { cancelLast } from '../../../repl/page/web/output.js'
import { isEmpty, latest } from '../../../repl/page/web/playback.js'
import { run } from '../../../repl/page/web/shell.js'
import { count } from '../../../repl/page/web/words.js'
import { formatLink, maxLength } from './link.js'

/** @import { Line, Scenario } from './link.js' */
/** @import { Started } from '../../../repl/page/web/shell.js' */

/** The name by which `learn` starts the lesson that a link carries. */
const lessonFile = 'link.kv'

const pause = 2000 // simulated ms between two lines, in which the picture catches up and an election can end

/**
 * Returns the lesson whose text a scenario carries, if it does.
 * @param {Scenario} scenario
 */
export const ownLesson = ({ lesson }) => (lesson.includes('\n') ? { file: lessonFile, text: `${lesson}\n` } : undefined)

/** @type {HTMLDialogElement} */ const question = $('#question')

/** @param {() => boolean} condition */
async function until(condition) {
  while (!condition()) await new Promise(resolve => setTimeout(resolve, 50))
}

/** @param {number} ms */
async function awaitSimulated(ms) {
  await until(() => !isEmpty())
  const end = latest().time + ms
  await until(() => latest().time >= end)
}

/**
 * Returns the command that starts a lesson by its name, which stays one word whatever it contains.
 * @param {string} name
 */
const learn = name => `learn ${/^[\w.][\w.-]*$/.test(name) ? name : `'${name.replaceAll("'", `'"'"'`)}'`}`

/** @type {Line[]} What was done in this tab, after the lesson of the link. */
const recorded = []
/** @type {Line[]} The lines of the link that are still to come. */
let unplayed = []
let running = 0 // commands

/** @param {Promise<unknown>} ended */
function countRunning(ended) {
  running++
  ended.then(() => running--)
}

function record() {
  addEventListener('command', event => {
    const { command, ended } = /** @type {CustomEvent<Started>} */ (event).detail
    recorded.push({ command, waits: running === 0 })
    countRunning(ended)
  })
  addEventListener('canceled', event => {
    recorded.push({ command: `^C ${/** @type {CustomEvent<string>} */ (event).detail}`, waits: true })
  })
  question.addEventListener('close', () => {
    recorded.push({ command: question.returnValue === 'yes' ? '^Y' : '^N', waits: true })
  })
}

/**
 * Runs a command, cancels one, or answers its question.
 * @param {Line} line
 */
async function playLine({ command, waits }) {
  if (command === '^Y' || command === '^N') {
    await until(() => question.open || running === 0)
    await awaitSimulated(pause) // so that the question can be read
    question.close(command === '^Y' ? 'yes' : 'no')
  } else if (/^\^C( |$)/.test(command)) {
    await awaitSimulated(pause)
    cancelLast(command.slice(2).trim())
  } else {
    const isFirst = recorded.length === 0 && running === 0
    if (waits) await until(() => running === 0)
    if (!isFirst) await awaitSimulated(pause)
    run(command)
  }
}

/**
 * Plays a scenario as if its lines were typed.
 * @param {Scenario} scenario
 */
export async function play(scenario) {
  if (scenario.lesson) countRunning(run(learn(ownLesson(scenario)?.file ?? scenario.lesson)))
  record()
  for (unplayed = [...scenario.lines]; unplayed.length > 0; unplayed.shift()) await playLine(unplayed[0])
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
    const lines = [...recorded, ...unplayed]
    const fragment = formatLink({ lesson, lines })
    if (fragment.length > maxLength) {
      return tell(`The commands are too long for a link, which holds ${maxLength.toLocaleString('en')} characters.`)
    }
    const link = location.href.split('#')[0] + (fragment && `#${fragment}`)
    try {
      await navigator.clipboard.writeText(link)
      const commands = count(lines.filter(line => !line.command.startsWith('^')).length, 'command')
      const isLocal = location.protocol === 'file:'
      tell(`Copied a link that runs ${commands}.${isLocal ? ' Others add the part from # on to their kv.html.' : ''}`)
    } catch {
      prompt('Copy this link:', link) // a page from plain HTTP has no clipboard
    }
  })
  $('#prompt').append(button)
}
