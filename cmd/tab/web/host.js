// Takes the place of the page's host.js: the requests of the page go to the worker, and not to a server.

/** @import { Reply, Request } from './machine.js' */
/** @import { FromWorker, ToWorker } from './worker.js' */

/** The worker's clock may stand still, so no silence is too long. */
export const maxSilence = 0

/** A tab is slower than the installed kv. A larger load would slow down the simulated time. */
export const loadRate = 100

export const canUndo = true

/** @type {Worker} start.js has started it. */
export const worker = Reflect.get(window, 'kvWorker')

export const post = (/** @type {ToWorker} */ message) => worker.postMessage(message)

/**
 * @typedef {object} Pending A request whose answer has not ended.
 * @property {Promise<Response>} response
 * @property {(reply: Pick<Reply, 'status' | 'text'>) => void} take
 * @property {(reason: unknown) => void} fail
 */

/** @type {Map<number, Pending>} By ID. */
const pending = new Map()
/** @type {{id: number, line: string}[]} Commands that run in the worker, but that the page does not show yet. */
const unclaimed = []
/** @type {(id: number, line: string) => boolean} */
let intercept = () => false
let lastID = 0

/** @type {PromiseWithResolvers<void>} */
const ready = Promise.withResolvers()
/** @type {PromiseWithResolvers<void>} */
const firstFrame = Promise.withResolvers()

/** Is fulfilled when the page has its first frame. */
export const started = firstFrame.promise

/** Returns the ID of the latest request. A later request has a higher ID. */
export const latestID = () => lastID

/**
 * Passes a part of an answer to the page. One without text is the last.
 * @param {number} id
 * @param {Pick<Reply, 'status' | 'text'>} reply
 */
export const answer = (id, reply) => pending.get(id)?.take(reply)

worker.addEventListener('message', (/** @type {MessageEvent<FromWorker>} */ { data }) => {
  if (data.kind === 'ready') ready.resolve()
  if (data.kind === 'reply') answer(data.id, data)
})

/**
 * Collects the replies to a request in a Response.
 * @param {number} id
 * @returns {Pending}
 */
function expectReplies(id) {
  /** @type {PromiseWithResolvers<Response>} */
  const response = Promise.withResolvers()
  const encoder = new TextEncoder()
  /** @type {ReadableStreamDefaultController} */
  let body
  const stream = new ReadableStream({ start: controller => void (body = controller) })
  let hasBegun = false
  /** @type {Pending} */
  const expected = {
    response: response.promise,
    take({ status, text }) {
      if (!hasBegun) response.resolve(new Response(stream, { status }))
      hasBegun = true
      if (text !== undefined) return body.enqueue(encoder.encode(text))
      pending.delete(id)
      body.close()
    },
    fail(reason) {
      pending.delete(id)
      body.error(reason)
      response.reject(reason)
    },
  }
  pending.set(id, expected)
  return expected
}

/**
 * Returns the line of a request that runs a command, and nothing for other requests.
 * @param {Pick<Request, 'path' | 'body'>} request
 * @returns {string | undefined}
 */
export const lineOf = ({ path, body }) => (path === '/run' ? JSON.parse(body).line : undefined)

/**
 * Lets a function see each command before the worker does. If it returns true, it answers the command itself.
 * @param {typeof intercept} handler
 */
export function interceptCommands(handler) {
  intercept = handler
}

/**
 * Lets the next request with the same line join a command that is already running in the worker.
 * @param {Request} command
 */
export function rejoin(command) {
  unclaimed.push({ id: command.id, line: lineOf(command) ?? '' })
  expectReplies(command.id)
}

/**
 * Sends a request to the worker, as fetch does to a server. A command that is given while kv loads waits until the page
 * can show what it does.
 * @param {string} path
 * @param {RequestInit} options
 * @returns {Promise<Response>}
 */
export async function request(path, { method = 'GET', body: content, signal }) {
  const isLive = path === '/live'
  await (isLive ? ready.promise : started)
  signal?.throwIfAborted()

  const body = String(content ?? '')
  const line = lineOf({ path, body })
  const joined = unclaimed.findIndex(command => command.line === line)
  const id = joined >= 0 ? unclaimed.splice(joined, 1)[0].id : ++lastID
  const expected = pending.get(id) ?? expectReplies(id)
  signal?.addEventListener('abort', () => {
    if (pending.get(id) !== expected) return
    post({ kind: 'abort', id })
    expected.fail(signal.reason)
  })
  const isAnswered = joined >= 0 || (line !== undefined && intercept(id, line))
  if (!isAnswered) post({ kind: 'request', id, method, path, body })
  const response = await expected.response
  if (isLive) firstFrame.resolve()
  return response
}
