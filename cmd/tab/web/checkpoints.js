// Saves the Go program, and brings it back: its memory, its registers, and the tables in which wasm_exec.js keeps the
// JavaScript values that Go refers to. Go must be idle for both, with no result of the disk on its way.

/** @import { GoRuntime } from './machine.js' */

const pageWords = 16_384 // words of 4 bytes in a page of WebAssembly's memory
const groupWords = 32 // words for which a patch has one mask
const maxBytes = 99 << 20 // of all checkpoints together
const maxCopyBytes = 64 << 20 // a larger copy counts as this, so that some steps are kept even after a heavy load

/**
 * @typedef {Int32Array} Patch Turns a page into an earlier version. For each group of words that differ it has the
 *   place of the group, a mask with a bit for each word that differs, and then these words.
 */

const scratch = new Int32Array((pageWords / groupWords) * (2 + groupWords))

/**
 * Makes a copy equal to a page, and returns the patch that takes this back.
 * @param {Int32Array} copy
 * @param {Int32Array} page
 * @returns {Patch | undefined} Nothing if they were equal.
 */
function updateCopy(copy, page) {
  let length = 0
  for (let group = 0; group < pageWords; group += groupWords) {
    let difference = 0
    for (let i = group; i < group + groupWords; i += 4) {
      difference |= (copy[i] ^ page[i]) | (copy[i + 1] ^ page[i + 1])
      difference |= (copy[i + 2] ^ page[i + 2]) | (copy[i + 3] ^ page[i + 3])
    }
    if (difference === 0) continue
    const head = length
    let mask = 0
    length += 2
    for (let i = 0; i < groupWords; i++) {
      if (copy[group + i] === page[group + i]) continue
      mask |= 1 << i
      scratch[length++] = copy[group + i]
      copy[group + i] = page[group + i]
    }
    scratch[head] = group
    scratch[head + 1] = mask
  }
  return length > 0 ? scratch.slice(0, length) : undefined
}

/**
 * @param {Int32Array} copy
 * @param {Patch} patch
 */
function applyPatch(copy, patch) {
  for (let next = 0; next < patch.length; ) {
    let at = patch[next++]
    for (let mask = patch[next++]; mask !== 0; mask >>>= 1, at++) {
      if (mask & 1) copy[at] = patch[next++]
    }
  }
}

/**
 * A stack of checkpoints. Only the newest has a whole copy of Go's memory. Each keeps the patches that turn its memory
 * into that of the checkpoint before. If they need too many bytes, the oldest checkpoints are forgotten.
 * @template Extra What the caller saves with each.
 */
export class Checkpoints {
  /**
   * @type {{
   *   extra: Extra, extraBytes: number, pageCount: number, patches: Map<number, Patch>, patchBytes: number,
   *   restoreRuntime: () => void,
   * }[]} The oldest comes first. Patches are kept by the number of their page.
   */
  #all = []
  /** @type {Int32Array[]} The pages of the newest checkpoint. */
  #copy = []
  // A memory cannot shrink. A restored Go does not know these pages at the end, and grows the memory anew when it needs
  // them. So the end of the memory stays unused, and need not be saved.
  #unusedPages = 0
  #go

  /** @param {GoRuntime} go */
  constructor(go) {
    this.#go = go
  }

  /** The extras of all checkpoints. The oldest comes first. */
  get extras() {
    return this.#all.map(checkpoint => checkpoint.extra)
  }

  /** The memory that all checkpoints take. */
  get bytes() {
    return this.#copyBytes() + this.#olderBytes()
  }

  #copyBytes() {
    return 4 * pageWords * this.#copy.length
  }

  #olderBytes() {
    return this.#all.reduce((sum, checkpoint) => sum + checkpoint.patchBytes + checkpoint.extraBytes, 0)
  }

  /** Returns the part of its memory that Go uses. */
  #memory() {
    const { buffer } = this.#go._inst.exports.mem
    return new Int32Array(buffer, 0, buffer.byteLength / 4 - this.#unusedPages * pageWords)
  }

  /**
   * Adds a checkpoint.
   * @param {Extra} extra
   * @param {number} extraBytes
   */
  save(extra, extraBytes) {
    const memory = this.#memory()
    const pageCount = memory.length / pageWords
    const patches = new Map()
    let patchBytes = 0
    for (let number = 0; number < pageCount; number++) {
      const page = memory.subarray(number * pageWords, (number + 1) * pageWords)
      if (number === this.#copy.length) {
        this.#copy.push(page.slice())
        continue
      }
      const patch = updateCopy(this.#copy[number], page)
      if (patch) patches.set(number, patch)
      patchBytes += patch?.byteLength ?? 0
    }
    this.#all.push({ extra, extraBytes, pageCount, patches, patchBytes, restoreRuntime: this.#saveRuntime() })
    const maxOlderBytes = maxBytes - Math.min(this.#copyBytes(), maxCopyBytes)
    for (;;) {
      Object.assign(this.#all[0], { patches: new Map(), patchBytes: 0 }) // no checkpoint comes before the oldest
      if (this.#all.length === 1 || this.#olderBytes() <= maxOlderBytes) return
      this.#all.shift()
    }
  }

  /** Saves what Go has outside of its memory, and returns a function that restores it once. */
  #saveRuntime() {
    const { _inst, _values, _goRefCounts, _ids, _idPool } = this.#go
    const tables = {
      _values: [..._values],
      _goRefCounts: [..._goRefCounts],
      _ids: new Map(_ids),
      _idPool: [..._idPool],
    }
    // The stack pointer is one of them. It differs between two idle moments if Go has moved the stack meanwhile.
    const registers = Object.values(_inst.exports).filter(exported => exported instanceof WebAssembly.Global)
    const values = registers.map(register => register.value)
    return () => {
      Object.assign(this.#go, tables)
      registers.forEach((register, i) => (register.value = values[i]))
    }
  }

  /** Forgets the newest checkpoint. Go stays as it is. */
  drop() {
    for (const [number, patch] of this.#all.pop()?.patches ?? []) applyPatch(this.#copy[number], patch)
    this.#copy.length = this.#all.at(-1)?.pageCount ?? this.#copy.length // the next first checkpoint reuses the pages
  }

  /** Sets Go back to the newest checkpoint, and forgets that checkpoint. */
  restore() {
    const { pageCount, restoreRuntime } = this.#all[this.#all.length - 1]
    const memory = this.#memory()
    this.#copy.forEach((page, number) => memory.set(page, number * pageWords))
    memory.fill(0, pageCount * pageWords) // Go expects zeros in the memory that it adds
    this.#unusedPages += memory.length / pageWords - pageCount
    restoreRuntime()
    this.drop()
  }
}
