// The page's part of undo. The worker sets the cluster back. The page says so in its output, shows the commands that
// run again, and forgets what the later commands have left in the link and in the list of finished lessons.
import { outdateLists } from '../../../repl/page/web/browser.js'
import { start } from '../../../repl/page/web/output.js'
import { forgetFinishedSince } from './finished.js'
import { answer, interceptCommands, lineOf, post, rejoin, worker } from './host.js'
import { countRunning, forget, titleOf } from './record.js'

/** @import { Undone } from './machine.js' */
/** @import { FromWorker } from './worker.js' */

const gone = 410 // the status of a request that undo has ended

/** @type {{id: number, line: string}[]} The undos that wait for the worker, which answers them in order. */
const waiting = []
let hasUndone = false

/**
 * Answers a command in place of the worker.
 * @type {(id: number, output: string, code: number) => void}
 */
function conclude(id, output, code) {
  answer(id, { status: 200, text: `${JSON.stringify({ output: `${output}\n`, code })}\n` })
  answer(id, { status: 200 })
}

/**
 * @param {{id: number, line: string}} undo
 * @param {Undone} undone
 */
function follow({ id, line }, { step, ended, revived }) {
  if (!step) {
    forget(id, line, id)
    const reason = hasUndone ? 'undo cannot go further back.' : 'No command has changed anything yet.'
    return conclude(id, `Nothing was undone. ${reason}`, 1)
  }
  hasUndone = true
  const title = titleOf(step)
  for (const request of ended) {
    if (lineOf(request) === undefined) answer(request.id, { status: gone })
    else conclude(request.id, 'Undo has gone back to before this command.', 0)
  }
  outdateLists() // one of those requests may have been the read of a list, which then lacks lines
  const again = revived.map(command => `\n${titleOf(command)} was still running then, and runs again.`)
  for (const command of revived) {
    rejoin(command)
    countRunning(start(lineOf(command) ?? '', titleOf(command)))
  }
  forget(step.id, lineOf(step), id)
  forgetFinishedSince(step.id)
  conclude(id, `Took back: ${title}${again.join('')}`, 0)
}

export function offerUndo() {
  interceptCommands((id, line) => {
    if (!/^\s*undo[\s;]*$/i.test(line)) return false
    waiting.push({ id, line })
    post({ kind: 'undo' })
    return true
  })
  worker.addEventListener('message', (/** @type {MessageEvent<FromWorker>} */ { data }) => {
    if (data.kind === 'undone') follow(waiting.splice(0, 1)[0], data)
  })
}
