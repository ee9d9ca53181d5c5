// The column beside the picture, outside of the course: the welcome, the stages of a write, or the meters and what has
// happened.
import { ofLoad } from './commands.js'
import { nextLesson } from './course.js'
import { $, grouped } from './dom.js'
import { holds } from './frame.js'
import { openTab } from './panes.js'
import { classes, h, render } from './render.js'
import { button, run } from './shell.js'
import { capitalized, spelled } from './words.js'
import { lastStage, writeOf } from './write.js'

/** @import { Frame } from './frame.js' */

const firstWrite = 'hold -pace 1.5s; put city Rome'
const unknown = 4 // the exit code of a write that may have happened
const movesMessages = /^(hold|deliver|release|put)\b/

let slowWrite = 0 // the ID of the last request that was seen in slow motion

/**
 * Reports whether nobody has done anything yet.
 * @param {Frame} frame
 */
export const isWelcome = frame =>
  frame.playground &&
  !frame.lesson &&
  !frame.request &&
  !holds(frame) &&
  frame.commands.every(c => c.text === 'web') &&
  frame.members.every(m => m.state === 'running') &&
  !frame.key_count

/**
 * Returns a link at the end of the column.
 * @type {(title: string, remark: import('./render.js').Content, onclick: () => void) => import('./render.js').Shape}
 */
const onward = (title, remark, onclick) =>
  h('button', { type: 'button', class: 'onward', onclick }, h('b', {}, `${title} →`), h('small', {}, remark))

const toCourse = () => onward('Take the course', 'Lessons, from one write to snapshots', () => openTab('course'))

/** @param {number} length The number of nodes. */
export const welcome = length =>
  h(
    'div',
    { key: 'welcome', id: 'welcome' },
    h('h2', {}, `${capitalized(spelled(length))} real Raft\u00a0${length === 1 ? 'node' : 'nodes'} for you to break.`),
    h('p', {}, 'kv is a key-value store. Its nodes agree on one log, so your data outlives any one of them.'),
    button({ words: 'Show me one write', command: firstWrite }, { class: 'button go play' }),
    h('small', {}, 'In slow motion, one message at a time.'),
    toCourse(),
  )

/** @param {import('./write.js').Write} write */
function stagesOf({ stage, stages }) {
  const lesson = nextLesson('election')
  const isDone = (/** @type {number} */ i) => i < stage || stage === lastStage
  return h(
    'div',
    { key: 'write', id: 'write' },
    h('h2', {}, 'One write, step by step'),
    h(
      'ol',
      { class: 'steps' },
      stages.map(({ name, text }, i) =>
        h(
          'li',
          { class: classes(isDone(i) && 'done', i === stage && 'now'), 'aria-current': i === stage && 'step' },
          h('i', { class: 'tick' }, isDone(i) ? '✓' : i + 1),
          h('p', {}, h('b', {}, name), text),
        ),
      ),
    ),
    lesson &&
      onward(
        'Next: what if the leader dies?',
        [`Lesson ${lesson.place}, ${lesson.minutes} min\u2002`, h('code', {}, `learn ${lesson.name}`)],
        () => run(`learn ${lesson.name}`),
      ),
  )
}

/** @param {Frame} frame */
function metersOf({
  quorum: { needed, reachable, voters },
  write_ms: ms,
  writes,
  reads,
  members,
  status_only: statusOnly,
}) {
  const meter = (/** @type {string} */ id, /** @type {string} */ name, /** @type {string} */ value) =>
    h('div', { id }, h('dt', {}, name), h('dd', {}, value))
  const majority = `${reachable >= needed ? 'Reachable' : 'No majority'}, ${needed} needed`
  return h(
    'dl',
    { id: 'numbers' },
    // A silent one may still vote.
    meter('quorum', statusOnly ? 'Voters in contact' : majority, `${reachable} of ${voters}`),
    meter('writes', 'Writes a second', members.some(m => m.revision) ? grouped(writes) : '–'),
    !statusOnly && meter('reads', 'Reads a second', grouped(reads)),
    !statusOnly &&
      meter('latency', 'Write time', !ms ? '–' : ms < 1000 ? `${grouped(ms)} ms` : `${grouped(ms / 1000)} s`),
  )
}

/**
 * Lists commands beside what they caused, the newest first.
 * @param {Frame} frame
 */
function storyOf({ commands, story }) {
  const all = [
    ...commands.map(c => ({
      ...c,
      key: `command ${c.id}`,
      look: classes('command', c.code === unknown ? 'unknown' : c.code && 'failed'),
    })),
    ...story.map(line => ({ ...line, key: `line ${line.id}`, look: line.important ? 'important' : 'detail' })),
  ]
    .sort((a, b) => a.time - b.time)
    .reverse() // a cause may share its millisecond
  const isRepeated = (/** @type {number} */ i) => all[i].text === all[i + 1]?.text && all[i].look === all[i + 1].look
  return h(
    'ul',
    { id: 'story' },
    all.filter((_, i) => !isRepeated(i)).map(({ key, look, text }) => h('li', { key, class: look }, text)),
  )
}

/** @param {Frame} frame */
const overview = frame =>
  h(
    'div',
    { key: 'overview', id: 'overview' },
    !frame.playground && h('h2', {}, frame.cluster_name || 'The cluster'),
    metersOf(frame),
    button(ofLoad(frame)),
    h('h3', {}, 'What happened'),
    storyOf(frame),
    frame.playground && toCourse(),
  )

/**
 * @param {Frame} frame The one that is shown.
 * @param {Frame} latest
 */
export function drawColumn(frame, latest) {
  const { request, commands } = frame
  if (frame.slow_motion && request?.state === 'waiting') slowWrite = request.id
  const isLast = request?.id === slowWrite && commands.every(c => c.time < request.began || movesMessages.test(c.text))
  const write = isLast && !frame.lesson ? writeOf(frame) : undefined
  render($('#cluster'), isWelcome(latest) ? welcome(frame.members.length) : write ? stagesOf(write) : overview(frame))
}
