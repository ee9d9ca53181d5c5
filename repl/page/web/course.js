// The overview of the course: its chapters in the column, and the lessons of one chapter in place of the picture.
import { learn } from './controls.js'
import { $ } from './dom.js'
import { openTab } from './panes.js'
import { classes, h, render } from './render.js'
import { lessons } from './server.js'
import { button, running } from './shell.js'
import { count, spelled } from './words.js'

/** @import { Chapter, Item, Lesson } from './types.js' */

/** @type {Chapter[]} */
let chapters = []
let chosen = 0 // the number of the chapter that the person has opened; 0 for the one that comes next

/** Reads the chapters again, with the marks of what is done. */
export async function loadCourse() {
  chapters = await lessons().catch(() => chapters) // the page reports a lost connection
  chosen = 0
}

/** The course hides the shell. So it closes even if no lesson has begun, and the output can say why. */
const leave = () => openTab('lesson')

/** @param {Chapter} chapter */
const itemsOf = chapter => [...chapter.lessons, chapter.challenge]

/** @param {Item[]} items */
const countDone = items => items.filter(item => item.done).length

/**
 * Returns the lesson with a name, or without a name the first one that is not done.
 * @param {string} [name]
 */
export const nextLesson = name =>
  chapters.flatMap(c => c.lessons).find(item => (name ? item.name === name : !item.done))

/**
 * @param {Chapter} chapter
 * @param {Chapter} shown
 */
function chapterButton(chapter, shown) {
  const { number, title, lessons } = chapter
  const done = countDone(lessons)
  const isDone = done === lessons.length
  const minutes = itemsOf(chapter).reduce((sum, item) => sum + item.minutes, 0)
  const onclick = () => {
    chosen = number
  }
  return h(
    'button',
    {
      type: 'button',
      class: classes(isDone && 'done', chapter === shown && 'now'),
      'aria-pressed': String(chapter === shown),
      onclick,
    },
    h('i', { class: 'tick' }, isDone ? '✓' : number),
    h(
      'p',
      {},
      h('b', {}, title),
      `${done ? `${done} of ${lessons.length} done` : count(lessons.length, 'lesson')} · ${minutes} min`,
    ),
  )
}

/**
 * @param {Item} item
 * @param {boolean} isNext
 */
const lessonRow = ({ name, place, title, minutes, done }, isNext) =>
  h(
    'li',
    { key: name },
    h(
      'button',
      { class: classes(done && 'done', isNext && 'now'), ...running(learn(title, name), leave) },
      h('i', { class: 'tick', role: done && 'img', 'aria-label': done && 'done' }, done ? '✓' : isNext && '→'),
      h('span', {}, `${place}\u2002${title}`),
      h('code', {}, `learn ${name}`),
      h('small', {}, `${minutes} min`),
    ),
  )

/** @param {Item} challenge */
const challengeCard = ({ name, title, goal, nodes, minutes, done }) =>
  h(
    'div',
    { id: 'goal' },
    h(
      'small',
      {},
      h('b', {}, done ? '✓ Challenge, solved' : 'Challenge'),
      ` · ${spelled(nodes)} nodes · about ${minutes} min`,
    ),
    h('h3', {}, title),
    h('p', {}, goal.split('`').map((part, i) => (i % 2 ? h('code', {}, part) : part))),
    button(learn('Take the challenge', name), {}, leave),
  )

/** @param {Lesson | null} current */
export function drawCourse(current) {
  const all = chapters.flatMap(c => c.lessons)
  const next = nextLesson(current?.done === false ? current.name : undefined)
  const shown = chapters[chosen - 1] ?? chapters.find(c => itemsOf(c).some(item => item === next)) ?? chapters[0]
  if (!shown) return
  const solved = countDone(chapters.map(c => c.challenge))
  const start = countDone(all) ? 'Continue' : 'Begin'
  const back = h(
    'button',
    { type: 'button', class: 'button go', onclick: () => openTab('lesson') },
    h('span', {}, 'Back to the lesson →'),
    h('code', {}, current?.name),
  )
  render(
    $('#chapters'),
    h('h2', { 'aria-level': 1 }, 'Learn Raft by breaking it'),
    h('p', {}, `${countDone(all)} of ${all.length} lessons done, ${solved} of ${chapters.length} challenges`),
    h(
      'div',
      { class: 'steps' },
      chapters.map(chapter => chapterButton(chapter, shown)),
    ),
    current?.done === false
      ? back
      : next && button(learn(`${start} with ${next.place} →`, next.name), { class: 'button go' }, leave),
    h('small', {}, 'Chapters 1 and 2 follow §5 of the Raft paper. Each lesson starts on a healthy cluster.'),
  )
  render(
    $('#course'),
    h('h2', {}, `Chapter ${shown.number}: ${shown.title}`),
    h('p', {}, shown.question),
    h(
      'ol',
      {},
      shown.lessons.map(item => lessonRow(item, item === next)),
    ),
    challengeCard(shown.challenge),
  )
}
