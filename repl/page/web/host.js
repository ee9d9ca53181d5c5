// What the page knows about the kv that serves it. In a browser tab, cmd/tab/web/host.js replaces this file.

/** After so many ms without a frame, the connection is given up. The server sends five a second. */
export const maxSilence = 5000

/** The operations a second of the load that a button starts. */
export const loadRate = 1000

let token = ''

/** Moves the token from the address bar into this tab, so that it is in no bookmark or screenshot. */
function readToken() {
  const fragment = location.hash.slice(1)
  if (/^\w+$/.test(fragment)) sessionStorage.setItem('token', fragment) // a link with commands is no token
  history.replaceState(null, '', location.pathname)
  token = sessionStorage.getItem('token') ?? ''
}
readToken()
addEventListener('hashchange', readToken)

/**
 * Sends a request to kv.
 * @param {string} path
 * @param {RequestInit} options
 */
export const request = (path, options) => fetch(path, { ...options, headers: { Authorization: `Bearer ${token}` } })
