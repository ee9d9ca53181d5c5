// The machine on which the Go program runs: its clock, its disk, the requests that it is answering, and the checkpoints
// from which undo brings all of these back. It follows Go's wasm_exec.js in one script, which defines the class Go.
import { Checkpoints } from './checkpoints.js'
import { Clock } from './clock.js'
import { diskBytes, makeDisk, saveDisk } from './disk.js'

/**
 * @typedef {object} GoRuntime What is used of the class Go.
 * @property {DataView} mem
 * @property {{gojs: Record<string, (sp: number) => void>}} importObject
 * @property {boolean} exited
 * @property {(code: number) => void} exit
 * @property {(instance: WebAssembly.Instance) => Promise<void>} run
 * @property {() => void} _resume Tells the runtime that its timer has expired.
 * @property {{exports: {mem: WebAssembly.Memory} & WebAssembly.Exports}} _inst
 * @property {unknown[]} _values
 * @property {number[]} _goRefCounts
 * @property {Map<unknown, number>} _ids
 * @property {number[]} _idPool
 */
/** @typedef {{lessonsDone: string, lesson?: {file: string, text: string}, step: number}} Settings */
/** @typedef {{kind: 'request', id: number, method: string, path: string, body: string}} Request */
/** @typedef {{kind: 'reply', id: number, status: number, text?: string}} Reply One without text is the last. */
/**
 * @typedef {object} Undone The answer to an undo.
 * @property {'undone'} kind
 * @property {Request} [step] The command that was taken back; none if there was no such command.
 * @property {Request[]} ended The requests that were running, and now have never begun.
 * @property {Request[]} revived The commands that had ended, and now run again.
 */
/**
 * @typedef {{kind: 'ready'} | {kind: 'lessonDone', name: string} | {kind: 'exited', details: string} | Reply | Undone}
 *   FromMachine
 */
/**
 * @typedef {object} Server The functions of serve_js.go.
 * @property {(id: number, method: string, path: string, body: string) => void} begin
 * @property {(id: number) => void} abort
 */
/**
 * @typedef {object} Bridge What the Go program calls. It also reads the Settings from this object.
 * @property {(begin: Server['begin'], abort: Server['abort']) => void} ready
 * @property {(id: number, status: number, text?: string) => void} reply
 * @property {(id: number, difference: number) => void} countChanges Adds to the changes that a command has made.
 * @property {(name: string) => void} markDone
 */
/** @typedef {{request: Request, firstReply?: Reply}} Running */
/**
 * @typedef {object} Before The machine before a command.
 * @property {Request} command
 * @property {number} changes How many the command has made. With at least one, it is a step for undo.
 * @property {Map<number, Running>} running
 * @property {(() => void)[]} restorers For the clock, the disk, and the changes of earlier commands.
 */

const maxPrinted = 20_000 // characters of a panic

const isCommand = (/** @type {Request} */ request) => request.path === '/run'

export class Machine {
  /** @type {GoRuntime} */
  #go = new (Reflect.get(globalThis, 'Go'))()
  clock = new Clock(this.#go)
  /** @type {Checkpoints<Before>} */
  checkpoints = new Checkpoints(this.#go)
  /** @type {(() => void)[]} The callbacks of the disk. As microtasks they would keep the worker from its messages. */
  #diskResults = []
  /** @type {Map<number, Running>} By ID. */
  #running = new Map()
  /** @type {Server | undefined} */
  #server
  #hasStarted = false
  /** The next command plays a lesson up to the step that the link names. That is where the person begins. */
  #opensStep = false
  #send

  /** @param {(message: FromMachine) => void} send */
  constructor(send) {
    this.#send = send
  }

  /**
   * @param {WebAssembly.Module} program
   * @param {Settings} settings
   */
  async start(program, settings) {
    let printed = ''
    const fs = makeDisk(
      callback => this.#diskResults.push(callback),
      text => (printed = (printed + text).slice(0, maxPrinted)),
    )
    Object.assign(globalThis, { fs, kv: { ...this.#bridge(), ...settings } })
    this.#go.exit = () => this.#send({ kind: 'exited', details: printed })
    const instance = await WebAssembly.instantiate(program, this.#go.importObject)
    this.#hasStarted = true
    this.#opensStep = settings.step > 0
    this.#go.run(instance).catch(error => this.#send({ kind: 'exited', details: String(error) }))
  }

  /** @returns {Bridge} */
  #bridge() {
    return {
      ready: (begin, abort) => {
        this.#server = { begin, abort }
        this.#send({ kind: 'ready' })
      },
      reply: (id, status, text) => {
        /** @type {Reply} */
        const reply = { kind: 'reply', id, status, text }
        const running = this.#running.get(id)
        if (running) running.firstReply ??= reply
        if (text === undefined) this.#running.delete(id)
        this.#send(reply)
      },
      countChanges: (id, difference) => {
        const before = this.checkpoints.extras.find(before => before.command.id === id)
        if (before) before.changes += difference
      },
      markDone: name => this.#send({ kind: 'lessonDone', name }),
    }
  }

  get isAlive() {
    return this.#hasStarted && !this.#go.exited
  }

  /** Whether the nodes are still starting, or a command is running. */
  get isBusy() {
    return !this.#server || [...this.#running.values()].some(running => isCommand(running.request))
  }

  /** Gives Go one result of the disk, and reports whether there was one. The other methods need that there is none. */
  passDiskResult() {
    const result = this.#diskResults.shift()
    result?.()
    return result !== undefined
  }

  /** Lets time pass until the next timer, and runs what is due then. */
  expireTimer() {
    this.clock.jumpToNextTimer()
    this.#go._resume()
  }

  /** @param {Request} request */
  begin(request) {
    if (isCommand(request)) {
      if (!this.#opensStep) this.#saveBefore(request)
      this.#opensStep = false
    }
    this.#running.set(request.id, { request })
    this.#server?.begin(request.id, request.method, request.path, request.body)
  }

  /** @param {number} id */
  abort(id) {
    this.#server?.abort(id)
  }

  /**
   * Go knows only afterwards whether a command has changed something. So each command gets a checkpoint, and the next
   * command drops the checkpoint if it was not needed.
   * @param {Request} command
   */
  #saveBefore(command) {
    for (const { changes, command } of this.checkpoints.extras.reverse()) {
      if (changes > 0 || this.#running.has(command.id)) break
      this.checkpoints.drop()
    }
    const restorers = [this.clock.save(), saveDisk()]
    for (const earlier of this.checkpoints.extras) {
      const { changes } = earlier // a command that is still running may count more
      restorers.push(() => (earlier.changes = changes))
    }
    this.checkpoints.save({ command, changes: 0, running: new Map(this.#running), restorers }, diskBytes())
  }

  /** Goes back to the moment before the last command that has changed something. */
  undo() {
    const step = this.checkpoints.extras.findLast(before => before.changes > 0)
    if (!step) return this.#send({ kind: 'undone', ended: [], revived: [] })
    while (this.checkpoints.extras.at(-1) !== step) this.checkpoints.drop()
    this.checkpoints.restore()
    for (const restore of step.restorers) restore()

    const ended = [...this.#running.values()].map(running => running.request).filter(({ id }) => !step.running.has(id))
    const hadEnded = [...step.running.values()].filter(({ request }) => !this.#running.has(request.id))
    this.#running = step.running
    const revived = hadEnded.map(running => running.request).filter(isCommand)
    this.#send({ kind: 'undone', step: step.command, ended, revived })
    for (const { request, firstReply } of hadEnded) {
      if (!isCommand(request)) this.abort(request.id) // nobody reads the answer any more
      else if (firstReply) this.#send(firstReply) // it has the number by which the page cancels the command
    }
  }
}
