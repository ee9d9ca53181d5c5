// The Web Worker in which the Go program runs. It follows Go's wasm_exec.js in one script, which defines the class Go.
import { Clock } from './clock.js'
import { makeDisk } from './disk.js'

/**
 * @typedef {object} GoRuntime What is used of the class Go.
 * @property {DataView} mem
 * @property {{gojs: Record<string, (sp: number) => void>}} importObject
 * @property {boolean} exited
 * @property {(code: number) => void} exit
 * @property {(instance: WebAssembly.Instance) => Promise<void>} run
 * @property {() => void} _resume Tells the runtime that its timer has expired.
 */
/** @typedef {{lessonsDone: string, lesson?: {file: string, text: string}}} Settings */
/** @typedef {{kind: 'request', id: number, method: string, path: string, body: string}} Request */
/** @typedef {{kind: 'abort', id: number}} Abort */
/**
 * @typedef {{kind: 'start', settings: Settings} | {kind: 'program', bytes?: Uint8Array} |
 *   {kind: 'visibility', isHidden: boolean} | Request | Abort} ToWorker The program comes in parts. One without bytes
 *   ends it.
 */
/** @typedef {{kind: 'reply', id: number, status: number, text?: string}} Reply One without text is the last. */
/**
 * @typedef {{kind: 'ready'} | {kind: 'lessonDone', name: string} | {kind: 'damaged' | 'exited', details: string} |
 *   Reply} FromWorker
 */
/** @typedef {{begin: (id: number, method: string, path: string, body: string) => void, abort: (id: number) => void}} Server */
/**
 * @typedef {object} Bridge What the Go program calls. It also reads the Settings from this object.
 * @property {(begin: Server['begin'], abort: Server['abort']) => void} ready
 * @property {(id: number, status: number, text?: string) => void} reply
 * @property {(name: string) => void} markDone
 */

const turn = 10 // ms of work after which the worker reads its messages
const maxPrinted = 20_000 // characters of a panic

/** @type {GoRuntime} */
const go = new (Reflect.get(globalThis, 'Go'))()
const clock = new Clock(go)
const download = new DecompressionStream('gzip')
const downloaded = download.writable.getWriter()

/** @type {(Request | Abort)[]} */
const inbox = []
/** @type {(() => void)[]} The callbacks of the disk. As microtasks they would keep the worker from its messages. */
const diskResults = []
/** @type {Set<number>} The requests of the commands that are running. */
const commands = new Set()
/** @type {Server | undefined} */
let server
let isRunning = false
let isHidden = false
let printed = ''
let wakeUp = 0

const send = (/** @type {FromWorker} */ message) => postMessage(message)

const nextTurn = new MessageChannel() // unlike setTimeout, it does not wait for 4 ms
nextTurn.port1.onmessage = work

/** @type {Bridge} */
const bridge = {
  ready(begin, abort) {
    server = { begin, abort }
    send({ kind: 'ready' })
  },
  reply(id, status, text) {
    if (text === undefined) commands.delete(id)
    send({ kind: 'reply', id, status, text })
  },
  markDone: name => send({ kind: 'lessonDone', name }),
}

/**
 * Compiles the program while it is downloaded, and starts it.
 * @param {Settings} settings
 */
async function start(settings) {
  const fs = makeDisk(
    callback => diskResults.push(callback),
    text => (printed = (printed + text).slice(0, maxPrinted)),
  )
  Object.assign(globalThis, { fs, kv: { ...bridge, ...settings } })
  go.exit = () => send({ kind: 'exited', details: printed })
  const program = new Response(download.readable, { headers: { 'Content-Type': 'application/wasm' } })
  const compiled = await WebAssembly.compileStreaming(program).catch(error =>
    send({ kind: 'damaged', details: String(error) }),
  )
  if (!compiled) return
  const instance = await WebAssembly.instantiate(compiled, go.importObject)
  isRunning = true
  go.run(instance).catch(reportError)
  work()
}

/** @param {Request | Abort} message */
function deliver(message) {
  clock.catchUp()
  if (message.kind === 'abort') return server?.abort(message.id)
  if (message.path === '/run') commands.add(message.id)
  server?.begin(message.id, message.method, message.path, message.body)
}

/** Runs the program until its clock is ahead of real time. */
function work() {
  clearTimeout(wakeUp)
  const end = performance.now() + turn
  while (isRunning && !go.exited) {
    if (performance.now() > end) return nextTurn.port2.postMessage(null)
    const diskResult = diskResults.shift()
    if (diskResult) {
      diskResult()
      continue
    }
    const message = inbox.shift()
    if (message) {
      deliver(message)
      continue
    }
    if (isHidden && server && commands.size === 0) return // nobody looks, so time stands still
    const wait = clock.untilNextTimer()
    if (wait > 0) {
      if (wait < Infinity) wakeUp = setTimeout(work, wait)
      return
    }
    clock.jumpToNextTimer()
    go._resume()
  }
}

/** An error of the download shows where the program is compiled. */
const ignore = () => {}

onmessage = (/** @type {MessageEvent<ToWorker>} */ { data }) => {
  switch (data.kind) {
    case 'start':
      return start(data.settings).catch(reportError)
    case 'program':
      return (data.bytes ? downloaded.write(/** @type {BufferSource} */ (data.bytes)) : downloaded.close()).catch(
        ignore,
      )
    case 'visibility':
      isHidden = data.isHidden
      return work()
    default:
      inbox.push(data)
      return work()
  }
}
