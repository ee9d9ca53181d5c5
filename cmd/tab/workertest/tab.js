// Runs the worker of a built site in Node.js, without a page and without real time.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { gunzipSync } from 'node:zlib'

const site = process.env.KV_SITE ?? 'dist/site'
const inSite = extension => join(site, readdirSync(site).find(name => name.endsWith(extension)))

// The script's own loop gets no messages here. Its class Machine is driven directly.
const script = readFileSync(join(inSite('.files'), 'worker.js'), 'utf8')
const withoutLoop = 'let onmessage; const postMessage = () => {}; const MessageChannel = class { port1 = {} }'
const Machine = new Function(`${withoutLoop}\n${script}\nreturn Machine`)()
const program = await WebAssembly.compile(gunzipSync(readFileSync(inSite('.bin'))))

const maxWait = 120_000 // simulated ms

/** Returns the processor time of this thread in ms. */
function threadTime() {
  process.cpuUsage() // makes Linux bring its figures up to date
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

export class Tab {
  /** The latest frame. */
  frame
  /** All replies and frames since this list was last emptied. */
  replies = []
  /** Processor times in ms, and the most bytes that the checkpoints have taken. */
  costs = { checkpoints: [], undos: [], bytes: 0 }
  /** How many undos have had to move Go's stack pointer. */
  movedStacks = 0
  #machine = new Machine(message => this.#take(message))
  #requests = new Map() // by ID: {text, hasEnded}
  #live
  #isReady = false
  #undone
  #stackPointer

  /** Starts the program. step is the one that a link names, or 0. A process can have only one Tab. */
  static async open(step = 0) {
    const tab = new Tab()
    const { instantiate } = WebAssembly
    WebAssembly.instantiate = async (...args) => {
      const instance = await instantiate(...args)
      tab.#stackPointer = instance.exports.getsp
      return instance
    }
    await tab.#machine.start(program, { lessonsDone: '', step })
    WebAssembly.instantiate = instantiate
    tab.until(() => tab.#isReady)
    tab.#live = tab.#begin('GET', '/live')
    tab.until(() => tab.frame)
    return tab
  }

  #take(message) {
    if (message.kind === 'exited') throw new Error(`the program has stopped: ${message.details}`)
    if (message.kind === 'ready') this.#isReady = true
    if (message.kind === 'undone') this.#undone = message
    if (message.kind !== 'reply') return
    const { id, text } = message
    const request = this.#requests.get(id)
    this.replies.push(text)
    if (id === this.#live) this.frame = JSON.parse(text)
    else request.text += text ?? ''
    request.hasEnded = text === undefined
  }

  /** Runs the program until a condition holds, and Go is idle. */
  until(condition) {
    const end = this.frame?.time + maxWait
    for (;;) {
      while (this.#machine.passDiskResult());
      if (condition()) return
      if (this.frame?.time > end) assert.fail(`${condition} stays false in ${JSON.stringify(this.frame.lesson)}`)
      this.#machine.expireTimer()
    }
  }

  /** Lets simulated time pass, until a frame that is at least so many ms later than the next one. */
  wait(ms) {
    const before = this.frame
    this.until(() => this.frame !== before)
    const end = this.frame.time + ms
    this.until(() => this.frame.time >= end)
  }

  #begin(method, path, body = '', id = this.#requests.size + 1) {
    this.#requests.set(id, { text: '', hasEnded: false })
    this.#machine.begin({ kind: 'request', id, method, path, body })
    return id
  }

  /** Returns the lines of JSON with which a request is answered. It answers each question with yes. */
  #linesOf(id) {
    const request = this.#requests.get(id)
    const lines = () => request.text.split('\n').filter(Boolean).map(JSON.parse)
    for (;;) {
      const { length } = request.text
      this.until(() => request.hasEnded || request.text.length > length)
      if (request.hasEnded) return lines()
      if (lines().at(-1).question) this.#begin('POST', `/run/${lines()[0].id}/yes`, '{}')
    }
  }

  /** Returns the names of all lessons and challenges, in the order of the course. */
  lessons() {
    const [chapters] = this.#linesOf(this.#begin('GET', '/lessons'))
    return chapters.flatMap(chapter => [...chapter.lessons, chapter.challenge].map(item => item.name))
  }

  /** Begins a command, and returns the ID of its request. A command that was undone may get its ID again. */
  start(line, id) {
    const before = threadTime()
    id = this.#begin('POST', '/run', JSON.stringify({ line, columns: 100 }), id)
    this.costs.checkpoints.push(threadTime() - before)
    this.costs.bytes = Math.max(this.costs.bytes, this.#machine.checkpoints.bytes)
    return id
  }

  /** Waits for the end of a command, and returns its output. */
  outputOf = id =>
    this.#linesOf(id)
      .map(reply => reply.output ?? '')
      .join('')

  run = line => this.outputOf(this.start(line))

  /** Returns the worker's answer, with the line of the command that it has taken back. */
  undo() {
    const [before, stack] = [threadTime(), this.#stackPointer()]
    this.#machine.undo()
    this.costs.undos.push(threadTime() - before)
    if (this.#stackPointer() !== stack) this.movedStacks++
    const { step } = this.#undone
    return { ...this.#undone, line: step && JSON.parse(step.body).line }
  }

  /** How many commands can be taken back. */
  get depth() {
    return this.#machine.checkpoints.extras.filter(before => before.changes > 0).length
  }
}
