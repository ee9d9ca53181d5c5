// Files in memory, behind the functions of Node's module fs that Go's package syscall calls. They need not know what is
// synced, because package faultdisk undoes the rest when a node is killed.

/** @typedef {{ino: number, size: number, bytes: Uint8Array, entries?: Map<string, Inode>}} Inode A directory has entries. */

const openFlags = { O_WRONLY: 1, O_RDWR: 2, O_CREAT: 64, O_EXCL: 128, O_TRUNC: 512, O_APPEND: 1024, O_DIRECTORY: 65536 }
const lastStandardStream = 2

let lastNumber = lastStandardStream // of inodes and file descriptors

/** @returns {Inode} */
const newFile = () => ({ ino: ++lastNumber, size: 0, bytes: new Uint8Array() })

/** @returns {Inode} */
const newDirectory = () => ({ ...newFile(), entries: new Map() })

let root = newDirectory()
/** @type {Map<number, {inode: Inode, offset: number, appends: boolean}>} By file descriptor. */
let openFiles = new Map()

/** @type {(inode: Inode) => number} */
const bytesIn = ({ bytes, entries }) =>
  [...(entries?.values() ?? [])].reduce((sum, i) => sum + bytesIn(i), bytes.length)

/** Returns how much memory the files take. */
export const diskBytes = () => bytesIn(root)

/** Returns a function that restores the disk once. In a single clone, names and open files still share their inodes. */
export function saveDisk() {
  const saved = structuredClone({ root, openFiles, lastNumber })
  return () => void ({ root, openFiles, lastNumber } = saved)
}

/** An error that Go's package syscall turns into an errno. */
class DiskError extends Error {
  /** @param {string} code */
  constructor(code) {
    super(code)
    this.code = code
  }
}

/** @type {(code: string) => never} */
const refuse = code => {
  throw new DiskError(code)
}

const namesIn = (/** @type {string} */ path) => path.split('/').filter(name => name && name !== '.')
const entriesOf = (/** @type {Inode} */ inode) => inode.entries ?? refuse('ENOTDIR')
const walk = (/** @type {string[]} */ names) =>
  names.reduce((inode, name) => entriesOf(inode).get(name) ?? refuse('ENOENT'), root)
const find = (/** @type {string} */ path) => walk(namesIn(path))
const opened = (/** @type {number} */ fd) => openFiles.get(fd) ?? refuse('EBADF')

/**
 * Returns the entries of the directory that a path lies in, and its name there.
 * @param {string} path
 */
function placeOf(path) {
  const names = namesIn(path)
  const name = names.pop() ?? refuse('EEXIST')
  return { entries: entriesOf(walk(names)), name }
}

/** @type {(path: string, inode: Inode) => void} */
function addEntry(path, inode) {
  const { entries, name } = placeOf(path)
  if (entries.has(name)) refuse('EEXIST')
  entries.set(name, inode)
}

/** @type {(path: string, isDirectory: boolean) => void} */
function removeEntry(path, isDirectory) {
  const inode = find(path)
  if (Boolean(inode.entries) !== isDirectory) refuse(isDirectory ? 'ENOTDIR' : 'EISDIR')
  if (inode.entries?.size) refuse('ENOTEMPTY')
  const { entries, name } = placeOf(path)
  entries.delete(name)
}

/**
 * Only what is written takes memory. The bytes of a file beyond inode.bytes are zeros.
 * @type {(inode: Inode, size: number) => void}
 */
function truncate(inode, size) {
  inode.bytes.fill(0, size)
  inode.size = size
}

/** @type {(inode: Inode, bytes: Uint8Array, at: number) => void} */
function writeAt(inode, bytes, at) {
  const end = at + bytes.length
  inode.size = Math.max(inode.size, end)
  if (at >= inode.bytes.length && bytes.every(byte => byte === 0)) return // a log fills its segments with zeros
  if (end > inode.bytes.length) {
    const larger = new Uint8Array(Math.max(end, Math.ceil(1.5 * inode.bytes.length)))
    larger.set(inode.bytes)
    inode.bytes = larger
  }
  inode.bytes.set(bytes, at)
}

/** @param {Inode} inode */
const statOf = ({ ino, size, entries }) => ({
  ...{ dev: 1, nlink: 1, uid: 0, gid: 0, rdev: 0, blksize: 4096, blocks: 0, atimeMs: 0, mtimeMs: 0, ctimeMs: 0 },
  ino,
  size,
  mode: entries ? 0o40700 : 0o100600,
  isDirectory: () => Boolean(entries),
})

/** @typedef {(fd: number, buffer: Uint8Array, start: number, length: number, position: number | null) => number} Transfer */

const systemCalls = {
  /** @type {(path: string, flags: number) => number} */
  open(path, flags) {
    if (flags & openFlags.O_CREAT) {
      const { entries, name } = placeOf(path)
      if (flags & openFlags.O_EXCL || !entries.has(name)) addEntry(path, newFile())
    }
    const inode = find(path)
    if (flags & openFlags.O_DIRECTORY && !inode.entries) refuse('ENOTDIR')
    if (flags & openFlags.O_TRUNC) truncate(inode, 0)
    openFiles.set(++lastNumber, { inode, offset: 0, appends: Boolean(flags & openFlags.O_APPEND) })
    return lastNumber
  },
  /** @type {Transfer} */
  read(fd, buffer, start, length, position) {
    const file = opened(fd)
    if (file.inode.entries) refuse('EISDIR')
    const at = position ?? file.offset
    const count = Math.max(0, Math.min(length, file.inode.size - at))
    buffer.fill(0, start, start + count).set(file.inode.bytes.subarray(at, at + count), start)
    if (position === null) file.offset += count
    return count
  },
  /** @type {Transfer} */
  write(fd, buffer, start, length, position) {
    const file = opened(fd)
    const at = file.appends ? file.inode.size : (position ?? file.offset)
    if (length > 0) writeAt(file.inode, buffer.subarray(start, start + length), at)
    if (position === null) file.offset = at + length
    return length
  },
  /** @type {(from: string, to: string) => void} */
  rename(from, to) {
    const inode = find(from)
    const [source, target] = [placeOf(from), placeOf(to)]
    if (target.entries.get(target.name) === inode) return
    if (target.entries.has(target.name)) removeEntry(to, Boolean(inode.entries))
    target.entries.set(target.name, inode)
    source.entries.delete(source.name)
  },
  close: (/** @type {number} */ fd) => openFiles.delete(fd),
  ftruncate: (/** @type {number} */ fd, /** @type {number} */ size) => truncate(opened(fd).inode, size),
  truncate: (/** @type {string} */ path, /** @type {number} */ size) => truncate(find(path), size),
  fstat: (/** @type {number} */ fd) => statOf(opened(fd).inode),
  stat: (/** @type {string} */ path) => statOf(find(path)),
  lstat: (/** @type {string} */ path) => statOf(find(path)),
  readdir: (/** @type {string} */ path) => [...entriesOf(find(path)).keys()],
  mkdir: (/** @type {string} */ path) => addEntry(path, newDirectory()),
  link: (/** @type {string} */ from, /** @type {string} */ to) => addEntry(to, find(from)),
  unlink: (/** @type {string} */ path) => removeEntry(path, false),
  rmdir: (/** @type {string} */ path) => removeEntry(path, true),
  // These only check their argument. They return nothing, because Go must not keep an object that undo replaces.
  fsync: (/** @type {number} */ fd) => void opened(fd),
  fchmod: (/** @type {number} */ fd) => void opened(fd),
  chmod: (/** @type {string} */ path) => void find(path),
}

/**
 * Returns an empty disk with the directory /tmp, in the form of Node's module fs.
 * @param {(callback: () => void) => void} later Calls a function once Go is idle.
 * @param {(text: string) => void} print Gets standard output and standard error.
 */
export function makeDisk(later, print) {
  const decoder = new TextDecoder()
  /** @type {(fd: number, bytes: Uint8Array) => number} */
  const writeSync = (_, bytes) => {
    print(decoder.decode(bytes, { stream: true }))
    return bytes.length
  }
  /** @type {Transfer} */
  const write = (fd, buffer, ...rest) =>
    fd <= lastStandardStream ? writeSync(fd, buffer) : systemCalls.write(fd, buffer, ...rest)

  /** @type {(call: Function) => (...args: any[]) => void} */
  const withCallback =
    call =>
    (...args) => {
      const done = args.pop()
      try {
        const result = call(...args)
        later(() => done(null, result))
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        later(() => done(error))
      }
    }
  systemCalls.mkdir('/tmp')
  const calls = Object.entries({ ...systemCalls, write }).map(([name, call]) => [name, withCallback(call)])
  return { constants: openFlags, writeSync, ...Object.fromEntries(calls) }
}
