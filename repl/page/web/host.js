// What the page knows about the kv that serves it. In a browser tab, cmd/tab/web/host.js replaces this file.
import { readList, writeList } from './stored.js'

/** After so many ms without a frame, the connection is given up. The server sends five a second. */
export const maxSilence = 5000

/** The operations a second of the load that a button starts. */
export const loadRate = 1000

/** Only a browser tab can take a command back. */
export const canUndo = false

/** The answers to these requests can last. socket.go says why they need a WebSocket. */
const lasting = ['/live', '/run', '/browse']

let [token = ''] = readList('sessionStorage', 'token')

/** Moves the token from the address bar into this tab, so that it is in no bookmark or screenshot. */
function readToken() {
  // A link with commands is no token. A chat program may have added a full stop.
  token = /^#(\w+)[.,;:!?)]*$/.exec(location.hash)?.[1] ?? token
  writeList('sessionStorage', 'token', [token])
  history.replaceState(null, '', location.pathname)
}
readToken()
addEventListener('hashchange', readToken)

/**
 * Does what fetch does, over a WebSocket.
 * @param {string} path
 * @param {RequestInit} options
 * @returns {Promise<Response>}
 */
function overSocket(path, { method = 'GET', body = '', signal }) {
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(`ws://${location.host}/socket`)
    const answer = new ReadableStream({
      start(parts) {
        const fail = (/** @type {unknown} */ reason) => {
          socket.close()
          parts.error(reason)
          reject(reason)
        }
        signal?.addEventListener('abort', () => fail(signal.reason))
        socket.binaryType = 'arraybuffer'
        socket.onopen = () => socket.send(JSON.stringify({ token, method, path, body }))
        socket.onclose = () => fail(new Error('the connection has ended'))
        socket.onmessage = ({ data }) => {
          if (typeof data !== 'string') return parts.enqueue(new Uint8Array(data))
          if (data !== 'end') return resolve(new Response(answer, { status: Number(data) }))
          socket.onclose = null
          parts.close()
        }
      },
    })
  })
}

/**
 * Sends a request to kv.
 * @param {string} path
 * @param {RequestInit} options
 */
export const request = (path, options) =>
  lasting.includes(path)
    ? overSocket(path, options)
    : fetch(path, { ...options, headers: { Authorization: `Bearer ${token}` } })
