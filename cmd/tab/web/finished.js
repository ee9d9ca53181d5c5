// The names of the finished lessons, which outlast a reload in the browser's local storage.
import { readList, writeList } from '../../../repl/page/web/stored.js'
import { latestID } from './host.js'

const key = 'kv.lessons'

/** @type {Map<string, number>} The lessons that this tab has added, each with the ID of the latest request then. */
const added = new Map()

export const finishedLessons = () => readList('localStorage', key)

/** @param {string} name */
export function addFinished(name) {
  if (finishedLessons().includes(name)) return
  added.set(name, latestID())
  writeList('localStorage', key, [...finishedLessons(), name])
}

/**
 * Removes the lessons that were finished after a request was sent.
 * @param {number} id
 */
export function forgetFinishedSince(id) {
  for (const [name, latest] of added) {
    if (latest < id) continue
    added.delete(name)
    const others = finishedLessons().filter(other => other !== name)
    writeList('localStorage', key, others)
  }
}
