// Starts the styles, the worker and the modules. They stand in the page itself. Where the server's
// Content-Security-Policy forbids that, they are loaded from the directory beside the page, and so is this script.
/* global elementOf, showForbidden, showNotice */

/** @import { FromWorker } from './worker.js' */

const directory = elementOf('loading').dataset.directory // '' in kv.html
const isInline = !document.currentScript || !document.currentScript.hasAttribute('src')
const maxStartTime = 60000 // ms for the scripts, without the program

function loadBlockedStyles() {
  for (const style of document.querySelectorAll('style')) {
    if (style.sheet || !directory) continue
    const attributes = { rel: 'stylesheet', href: directory + style.dataset.file, media: style.media }
    style.replaceWith(Object.assign(document.createElement('link'), attributes))
  }
}

/**
 * Returns a worker once it has said that it may compile WebAssembly.
 * @param {string} url
 * @returns {Promise<Worker>}
 */
function workerFrom(url) {
  return new Promise((resolve, reject) => {
    const worker = new Worker(url)
    worker.onerror = () => reject(new Error('The worker could not be started.'))
    worker.onmessage = (/** @type {MessageEvent<FromWorker>} */ event) => {
      worker.onmessage = worker.onerror = null
      if (event.data.kind !== 'hello' || !event.data.refusal) return resolve(worker)
      worker.terminate()
      reject(new Error(event.data.refusal))
    }
  })
}

function startWorker() {
  const script = new Blob([elementOf('worker').textContent || ''], { type: 'text/javascript' })
  return workerFrom(URL.createObjectURL(script)).catch(error =>
    directory ? workerFrom(`${directory}worker.js`) : Promise.reject(error),
  )
}

/** Returns the name by which the first module can be imported. The import map has each module as a data: URL. */
async function firstModule() {
  const emptyModule = 'data:text/javascript,'
  const canUseMap = isInline && (await import(emptyModule).then(Boolean, () => false))
  return canUseMap ? 'tab.js' : new URL(`${directory}tab.js`, location.href).href
}

async function start() {
  /** @type {(details: string) => void} */
  const showFailure = details =>
    showNotice({
      title: 'The scripts of kv could not be loaded.',
      advice: 'Start again. If that does not help, turn off the extensions of the browser, or use another browser.',
      details,
    })
  const timer = setTimeout(showFailure, maxStartTime, 'They have not started within a minute.')
  try {
    const worker = await startWorker().catch(error => showForbidden(error.message))
    if (!worker) return
    Object.assign(window, { kvWorker: worker }) // for host.js
    const name = await firstModule()
    await import(name).catch(error => (name === 'tab.js' ? showFailure : showForbidden)(String(error)))
  } finally {
    clearTimeout(timer)
  }
}

const installed = 'You can also install kv, and run `kv playground`.'
elementOf('unstarted').remove()
elementOf('loading').hidden = false
loadBlockedStyles()
if (typeof WebAssembly !== 'object') {
  showNotice({
    title: 'This browser has no WebAssembly.',
    advice: `kv needs it to run in this tab. Turn it on, or use another browser. ${installed}`,
  })
} else if (!('withResolvers' in Promise && 'groupBy' in Map && 'DecompressionStream' in window)) {
  showNotice({ title: 'This browser is too old for kv.', advice: `Use one from 2024 or later. ${installed}` })
} else {
  start()
}
