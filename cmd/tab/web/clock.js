// The simulated clock of the nodes. It stands still while Go computes, and jumps to the next timer when Go is idle. So
// a slow device or a sleeping laptop makes the cluster slow, but never makes a heartbeat late.

/** @import { GoRuntime } from './machine.js' */

const tick = 20 // ns that each look at the clock takes, so that `check` finds no two equal times
// Go asks for its timers in whole ms. The clock takes a single one in steps of memnet.Latency, so that a message
// does not take a whole ms.
const shortStep = 100_000 // ns
const maxLead = 10 // ms that the clock may be ahead of real time, which lets one wake-up serve several timers
const maxLag = 100 // ms that the clock may be behind real time; a longer delay is not made up for

export class Clock {
  #now = 0 // ns since the start
  #origin = performance.now() // the real time in ms at which #now would have been 0
  /** @type {Map<number, number>} By ID: when a timer of Go's runtime is due, in ns. */
  #timers = new Map()
  #lastTimer = 0

  /**
   * Replaces the functions by which Go's runtime gets the time and its timers. They are private to wasm_exec.js, so
   * a new release of Go may change them.
   * @param {GoRuntime} go
   */
  constructor(go) {
    const epoch = Math.floor(Date.now() / 1000)
    /** @type {(at: number, value: number) => void} */
    const setInt64 = (at, value) => {
      go.mem.setUint32(at, value, true)
      go.mem.setUint32(at + 4, Math.floor(value / 2 ** 32), true)
    }
    /** @type {Record<string, (sp: number) => void>} Arguments and results are on Go's stack, from sp + 8 on. */
    const functions = {
      'runtime.nanotime1': sp => setInt64(sp + 8, 1e9 + (this.#now += tick)), // Go refuses the time 0
      'runtime.walltime': sp => {
        setInt64(sp + 8, epoch + Math.floor(this.#now / 1e9))
        go.mem.setInt32(sp + 16, this.#now % 1e9, true)
      },
      'runtime.scheduleTimeoutEvent': sp => {
        const ms = Number(go.mem.getBigInt64(sp + 8, true))
        this.#timers.set(++this.#lastTimer, this.#now + (ms > 1 ? ms * 1e6 : shortStep))
        go.mem.setInt32(sp + 16, this.#lastTimer, true)
      },
      'runtime.clearTimeoutEvent': sp => this.#timers.delete(go.mem.getInt32(sp + 8, true)),
    }
    for (const [name, call] of Object.entries(functions)) {
      if (!(name in go.importObject.gojs)) throw new Error(`wasm_exec.js has no function ${name} to replace`)
      go.importObject.gojs[name] = sp => call(sp >>> 0)
    }
  }

  /** Returns when the next timer is due, in ns. */
  #nextTimer() {
    let first = Infinity
    for (const due of this.#timers.values()) first = Math.min(first, due)
    return first
  }

  /** Returns the real time on the scale of this clock, in ms. */
  #realTime() {
    const now = performance.now()
    this.#origin = Math.max(this.#origin, now - this.#nextTimer() / 1e6 - maxLag)
    return now - this.#origin
  }

  /** Returns for how many real ms the next timer has to wait, 0 if it may expire now. */
  untilNextTimer() {
    const wait = this.#nextTimer() / 1e6 - this.#realTime()
    return wait > maxLead ? wait : 0
  }

  jumpToNextTimer() {
    this.#now = Math.max(this.#now, this.#nextTimer())
  }

  /** Returns a function that sets the clock back to this moment once. Real time then counts from there. */
  save() {
    const [now, timers, lastTimer] = [this.#now, new Map(this.#timers), this.#lastTimer]
    return () => {
      this.#now = now
      this.#timers = timers
      this.#lastTimer = lastTimer
      this.#origin = performance.now() - now / 1e6
    }
  }
}
