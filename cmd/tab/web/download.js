// Gets the compressed program: from a file beside index.html, or out of kv.html itself.

// The first bytes of the program: as the site has it, and unpacked.
const gzipMark = 0x1f
const webAssemblyMark = 0

export const checkConnection = 'Check your connection, and start again.'

/** @type {(base64: string) => Uint8Array} */
const decode =
  Reflect.get(Uint8Array, 'fromBase64') ??
  (base64 => {
    const text = atob(base64)
    const bytes = new Uint8Array(text.length)
    for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
    return bytes
  })

/** Yields the parts at the end of kv.html while the browser reads them, and removes them from the document. */
async function* embeddedParts() {
  for (;;) {
    const isLoading = document.readyState === 'loading'
    const part = document.querySelector('script.part')
    if (part && (part.nextElementSibling || !isLoading)) {
      part.remove()
      yield decode(part.textContent ?? '')
    } else if (isLoading) {
      await new Promise(resolve => setTimeout(resolve, 20))
    } else {
      return
    }
  }
}

/** A download has failed. The notice says why. */
export class DownloadError extends Error {
  /** @param {Notice} notice */
  constructor(notice) {
    super(notice.details)
    this.notice = notice
  }
}

/** @type {(advice: string, details: string) => DownloadError} */
const failure = (advice, details) => new DownloadError({ title: 'kv could not be loaded.', advice, details })

/**
 * Returns the error for a request that has got no answer at all.
 * @param {unknown} error
 */
function unanswered(error) {
  if (window.origin !== 'null' && location.protocol !== 'file:') return failure(checkConnection, String(error))
  const isLocal = location.protocol === 'file:'
  return new DownloadError({
    title: isLocal ? 'index.html needs a web server.' : 'This frame does not let kv load its program.',
    advice: isLocal
      ? 'A page from your disk may not read other files. Open kv.html, which has everything in one file.'
      : 'Open kv.html, which has everything in one file. The owner of the frame can also give it allow-same-origin.',
    singleFile: 'open',
  })
}

/** @param {string} file */
async function* fetchedParts(file) {
  const response = await fetch(file).catch(error => Promise.reject(unanswered(error)))
  if (!response.ok || !response.body) {
    const advice =
      `The server does not send the file ${file}. Start again. If that does not help, ask the owner of the site to ` +
      'put that file beside index.html.'
    throw failure(advice, `The server answered with ${response.status}.`)
  }
  const reader = response.body.getReader()
  for (;;) {
    const part = await reader.read().catch(error => Promise.reject(failure(checkConnection, String(error))))
    if (part.done) return
    yield part.value
  }
}

/**
 * Passes the program to take in parts, and moves a progress bar, whose maximum is the size of the program. It throws a
 * DownloadError.
 * @param {HTMLProgressElement} progress
 * @param {(bytes: Uint8Array) => void} take
 */
export async function download(progress, take) {
  const { file, unpacked } = progress.dataset
  const advice = file
    ? 'The network may want a login, or the file on the server is damaged. Open another site to check, and start again.'
    : 'This file is incomplete or damaged. Get it again.'
  let size = 0
  for await (const bytes of file ? fetchedParts(file) : embeddedParts()) {
    if (bytes.length === 0) continue
    // With Content-Encoding: gzip, the browser unpacks the program.
    if (size === 0 && bytes[0] === webAssemblyMark) progress.max = Number(unpacked)
    else if (size === 0 && bytes[0] !== gzipMark) throw failure(advice, 'What has arrived is not the program.')
    size += bytes.length
    progress.value = size
    take(bytes)
  }
  if (size !== progress.max) throw failure(advice, `The program has ${progress.max} bytes, but ${size} have arrived.`)
}
