// The lesson that is being taken.
import { $, byIndex, make, set, say, list } from './dom.js'
import { run, showButtons } from './shell.js'

/** @typedef {{text: string, command: string}} Choice */
/**
 * @typedef {object} Lesson See lessons.Progress.
 * @property {number} number
 * @property {string} title
 * @property {number} step
 * @property {number} steps
 * @property {boolean} done
 * @property {string} explanation
 * @property {string} text
 * @property {string} commands
 * @property {string} next
 * @property {Choice[] | null} choices
 */

/** @type {HTMLElement} */ const explanation = $('#lesson .explanation')
let shown = '' // the lesson and its step
let shownAt = 0

/**
 * Shows a text in which code stands between backticks.
 * @param {Element} element
 * @param {string} text
 */
function sayWithCode(element, text) {
  /** @type {(span: Element, part: string, i: number) => void} */
  const update = (span, part, i) => {
    set(span, { class: i % 2 ? 'code' : undefined })
    say(span, part)
  }
  list(element, text.split('`'), byIndex, () => make('span'), update)
}

/** @param {Choice} choice */
function createChoice({ text, command }) {
  const words = make('span'), button = make('button', { type: 'button' }, words, make('code', {}, command))
  sayWithCode(words, text)
  button.addEventListener('click', () => {
    run(command)
    explanation.focus({ preventScroll: true }) // the button disappears, and the answer appears there
  })
  return button
}

/** @param {Lesson} lesson */
function offersOf({ done, next, choices, commands }) {
  if (done) return next ? [['Next lesson', 'learn next']] : []
  return choices ? [['Skip', 'learn skip']] : [['Hint', 'learn hint'], ['Do it for me', 'learn skip', commands]]
}

/** @param {Lesson | null} lesson */
export function drawLesson(lesson) {
  $('#lesson').hidden = !lesson
  if (!lesson) {
    shown = ''
    return
  }
  const progress = lesson.done ? 'done' : ['step', lesson.step, 'of', lesson.steps].join('\u00a0')
  const title = `${lesson.number ? `${lesson.number}. ` : ''}${lesson.title} (${progress})`
  say($('#lesson h2'), title)
  list(explanation, lesson.explanation.split('\n\n'), byIndex, () => make('p'), sayWithCode)
  const task = lesson.done ? lesson.next && `Next: ${lesson.next}` : lesson.text
  list($('#lesson .task'), task.split('\n\n'), byIndex, () => make('p'), sayWithCode)
  list($('#choices'), lesson.choices ?? [], (/** @type {Choice} */ c) => `${c.command} ${c.text}`, createChoice)
  showButtons($('#lesson .buttons'), [...offersOf(lesson), ['End', 'learn stop']])
  if (title === shown) return
  shown = title
  shownAt = performance.now()
  revealExplanation()
}

/** Shows the explanation from its beginning. On a narrow screen, the page scrolls until it stands above the task. */
function revealExplanation() {
  explanation.scrollTop = 0
  const step = $('#lesson .step'), { position, marginTop } = getComputedStyle(step)
  const room = innerHeight - $('footer').offsetHeight - step.offsetHeight - parseFloat(marginTop)
  if (position === 'sticky') scrollBy(0, explanation.getBoundingClientRect().bottom - room)
}

// The answer of the command that has ended a step may come a moment later, and push the explanation down.
new ResizeObserver(() => { if (shown && performance.now() - shownAt < 1000) revealExplanation() }).observe($('#answer'))
new ResizeObserver(() => { if (shown) revealExplanation() }).observe($('#network')) // so does a caption

// On a narrow screen the task stays right above the footer, whose height varies.
new ResizeObserver(() => document.documentElement.style.setProperty('--footer', `${$('footer').offsetHeight}px`)).observe($('footer'))
