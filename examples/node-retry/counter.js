// Two ways to add 1 to a number in etcd. Both repeat a request that fails, but only one counts right.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

/** @import { Etcd3 } from 'etcd3' */

/**
 * Calls a function until it succeeds, for a minute at most.
 * @template T
 * @param {() => PromiseLike<T>} attempt
 * @returns {Promise<T>}
 */
export async function retry(attempt) {
  const deadline = Date.now() + 60_000
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (Date.now() > deadline) throw error
      await sleep(20)
    }
  }
}

/**
 * Returns a number and the revision of its last change. Both are 0 if the key does not exist.
 * @param {Etcd3} etcd
 * @param {string} key
 */
export async function read(etcd, key) {
  const [found] = (await retry(() => etcd.get(key).exec())).kvs
  return { count: Number(found?.value.toString() ?? 0), revision: found?.mod_revision ?? 0 }
}

/**
 * The bug. A write that fails may have happened. Its repetition then finds the key changed, takes that for the work of
 * another client, and adds 1 again.
 * @param {Etcd3} etcd
 * @param {string} key
 */
export async function incrementNaively(etcd, key) {
  for (;;) {
    const { count, revision } = await read(etcd, key)
    const result = await retry(() => etcd.if(key, 'Mod', '==', revision).then(etcd.put(key).value(count + 1)).commit())
    if (result.succeeded) return
  }
}

/**
 * The fix. The same transaction writes a receipt, which tells our own change from that of another client.
 * @param {Etcd3} etcd
 * @param {string} key
 */
export async function increment(etcd, key) {
  const receipt = `receipts/${randomUUID()}`
  for (;;) {
    const { count, revision } = await read(etcd, key)
    const result = await retry(() =>
      etcd
        .if(key, 'Mod', '==', revision)
        .then(etcd.put(key).value(count + 1), etcd.put(receipt).value(key))
        .else(etcd.get(receipt))
        .commit(),
    )
    if (result.succeeded || result.responses[0].response_range.kvs.length > 0) break
  }
  await retry(() => etcd.delete().key(receipt).exec()) // an attempt that arrives after this has an old revision
}
