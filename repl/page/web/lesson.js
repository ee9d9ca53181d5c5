// The lesson that is being taken.
import { $ } from './dom.js'
import { h, render } from './render.js'
import { button, run } from './shell.js'

/** @import { Choice, Lesson } from './types.js' */
/** @import { Content } from './render.js' */

/** @type {HTMLElement} */ const panel = $('#lesson')
const unbroken = 28 // characters of a command that fit in a line
let shown = '' // the lesson and its step

/**
 * Highlights the words that stand for marked entries.
 * @param {string} text
 * @param {string[]} phrases
 * @returns {Content}
 */
function highlighted(text, [phrase, ...others]) {
  if (!phrase) return text
  return text.split(phrase).map((part, i) => [i > 0 && h('mark', {}, phrase), highlighted(part, others)])
}

/**
 * Returns the paragraphs of a text in which code stands between backticks.
 * @param {string} text
 * @param {Lesson} lesson
 * @returns {Content[][]}
 */
function paragraphsOf(text, { scene }) {
  const phrases = scene?.marks.map(mark => mark.words).filter(Boolean) ?? []
  return text
    .split(/\n\n|\n(?=Read on:)/)
    .filter(Boolean)
    .map(paragraph =>
      paragraph
        .replaceAll('\n', ' ')
        .split('`')
        .map((part, i) =>
          i % 2 ? h('code', { class: part.length <= unbroken && 'unbroken' }, part) : highlighted(part, phrases),
        ),
    )
}

/**
 * @param {Choice} choice
 * @param {Lesson} lesson
 */
const choiceButton = ({ text, command }, lesson) =>
  h(
    'button',
    { key: command, type: 'button', class: 'choice', onclick: () => run(command) },
    h('span', {}, paragraphsOf(text, { ...lesson, scene: null })),
    h('code', {}, command),
  )

/**
 * Returns what the person can do now. The filled button is the next thing to do.
 * @param {Lesson} lesson
 */
function actionsOf(lesson) {
  const { done, challenge, next, next_place: place, choices, commands } = lesson
  const go = { key: 'go', class: 'button go' }
  if (choices)
    return h(
      'div',
      { id: 'choices', role: 'group', 'aria-label': 'Your prediction' },
      choices.map(c => choiceButton(c, lesson)),
    )
  if (done)
    return (
      next &&
      button(
        { words: `Next: ${place.includes('.') ? `${place} ` : 'the challenge, '}${next} →`, command: 'learn next' },
        go,
      )
    )
  if (challenge) return button({ words: 'Give me a hint', command: 'learn hint' }, { key: 'go' })
  return button({ words: 'Do it', command: 'learn skip', shown: commands }, go)
}

/** @param {Lesson} lesson */
function labelOf({ challenge, place }) {
  if (challenge) return place ? `Challenge of chapter ${place}` : 'Challenge'
  return `Lesson ${place}`.trim()
}

/** @param {Lesson | null} lesson */
export function drawLesson(lesson) {
  if (!lesson) return render(panel)
  const { step, steps, done, title, challenge } = lesson
  const hadFocus = panel.contains(document.activeElement)
  const [task, ...advice] = paragraphsOf(lesson.text, lesson)
  const plain = { class: 'plain' }
  const explanation = h(
    'div',
    { class: 'explanation' },
    paragraphsOf(lesson.explanation, lesson).map(p => h('p', {}, p)),
  )
  render(
    panel,
    h(
      'p',
      { class: 'place' },
      h('small', {}, labelOf(lesson)),
      h('small', {}, done ? 'done' : !challenge && `${step} of ${steps}`),
    ),
    !challenge &&
      h(
        'p',
        { class: 'bar' },
        Array.from({ length: steps }, (_, i) => h('i', { class: i < step && 'on' })),
      ),
    h('h2', {}, title),
    h(
      'div',
      { class: 'text', tabindex: 0, 'aria-live': 'polite' },
      explanation,
      task && h('h3', { class: 'task' }, task),
      advice.map(p => h('p', {}, p)),
    ),
    actionsOf(lesson),
    h(
      'p',
      { class: 'exits' },
      lesson.choices ? button({ words: 'Skip', command: 'learn skip' }, plain) : h('span'),
      button({ words: 'End', command: 'learn stop' }, plain),
    ),
  )

  // The button that has ended a step may be gone, and the answer stands in the text.
  const position = `${lesson.name} ${step} ${lesson.explanation}`
  const text = $('#lesson .text')
  if (hadFocus && !panel.contains(document.activeElement)) ($('#lesson .go') ?? text).focus()
  if (position !== shown) text.scrollTop = challenge && !done ? text.scrollHeight : 0
  shown = position
}
