// The table that stands for the logs if the members tell only their status.
import { $, make, say, list, grouped } from './dom.js'

/** @typedef {{name: string, state: string, term: number, commit: number, applied: number, revision: number}} Member See frame.go. */

/**
 * Draws a row for each member. What it has not told, or told before it fell silent, is a dash.
 * @param {{members: Member[]}} frame
 */
export function drawIndexes({ members }) {
  /** @param {Member} member */
  const create = member => make('tr', {}, make('th', { scope: 'row' }, member.name), ...Array.from({ length: 4 }, () => make('td')))
  /** @type {(row: HTMLElement, member: Member) => void} */
  const update = (row, { state, term, commit, applied, revision }) => {
    for (const [i, number] of [term, commit, applied, revision].entries()) {
      say(row.children[i + 1], number && state === 'running' ? grouped(number) : '–')
    }
  }
  list($('#indexes tbody'), members, (/** @type {Member} */ m) => m.name, create, update)
}
