// Takes the place of the page's host.js: the requests of the page go to the worker, and not to a server.

/** @import { FromWorker, Reply, ToWorker } from './worker.js' */

/** The worker's clock may stand still, so no silence is too long. */
export const maxSilence = 0

/** A tab is slower than the installed kv. A larger load would slow down the simulated time. */
export const loadRate = 100

export const canUndo = false

const source = document.querySelector('#worker')?.textContent ?? ''
export const worker = new Worker(URL.createObjectURL(new Blob([source], { type: 'text/javascript' })))

export const post = (/** @type {ToWorker} */ message) => worker.postMessage(message)

/** @type {Map<number, (reply: Reply) => void>} By ID: what takes the replies to a request. */
const receivers = new Map()
let lastID = 0

/** @type {PromiseWithResolvers<void>} */
const ready = Promise.withResolvers()
/** @type {PromiseWithResolvers<void>} */
const firstFrame = Promise.withResolvers()

worker.addEventListener('message', (/** @type {MessageEvent<FromWorker>} */ { data }) => {
  if (data.kind === 'ready') ready.resolve()
  if (data.kind === 'reply') receivers.get(data.id)?.(data)
})

/** Is fulfilled when the page has its first frame. */
export const started = firstFrame.promise

/**
 * Sends a request to the worker, as fetch does to a server. A command that is given while kv loads waits until the page
 * can show what it does.
 * @param {string} path
 * @param {RequestInit} options
 * @returns {Promise<Response>}
 */
export async function request(path, { method = 'GET', body, signal }) {
  const isLive = path === '/live'
  await (isLive ? ready.promise : started)
  signal?.throwIfAborted()

  const id = ++lastID
  /** @type {PromiseWithResolvers<Response>} */
  const response = Promise.withResolvers()
  const stream = new ReadableStream({
    start(answer) {
      const encoder = new TextEncoder()
      let hasBegun = false
      receivers.set(id, ({ status, text }) => {
        if (!hasBegun) response.resolve(new Response(stream, { status }))
        hasBegun = true
        if (isLive) firstFrame.resolve()
        if (text !== undefined) return answer.enqueue(encoder.encode(text))
        receivers.delete(id)
        answer.close()
      })
      signal?.addEventListener('abort', () => {
        if (!receivers.delete(id)) return
        post({ kind: 'abort', id })
        answer.error(signal.reason)
        response.reject(signal.reason)
      })
    },
  })
  post({ kind: 'request', id, method, path, body: String(body ?? '') })
  return response.promise
}
