// Counts while leaders are killed. Run it with: kv playground -like-etcd -run 'npm test'
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { noop } from 'cockatiel'
import { Etcd3 } from 'etcd3'
import * as counter from './counter.js'

const increment = process.env.NAIVE ? counter.incrementNaively : counter.increment
const failovers = Number(process.env.FAILOVERS ?? 3)

/**
 * Runs a command of kv. Not with execFileSync, which would keep the clients from writing during the fault.
 * @param {string[]} args
 */
const kv = (...args) => promisify(execFile)('kv', args)

test('each increment counts once', async t => {
  const hosts = process.env.ETCD_ENDPOINTS?.split(',')
  assert.ok(hosts, "run this test with: kv playground -like-etcd -run 'npm test'")
  const etcd = new Etcd3({
    hosts,
    defaultCallOptions: () => ({ deadline: Date.now() + 10_000 }),
    faultHandling: { host: () => noop }, // by default, a member that has failed is avoided for 5 s
  })
  t.after(() => etcd.close())

  const clients = Array.from({ length: 12 }, (_, i) => ({ key: `count/${i}`, increments: 0 }))
  /** Waits until each client has counted further. */
  async function progress() {
    const before = clients.map(client => client.increments)
    while (clients.some((client, i) => client.increments < before[i] + 2)) await sleep(10, undefined, { signal: t.signal })
  }

  for (let i = 0; i < failovers; i++) {
    let counting = true
    const working = clients.map(async client => {
      for (; counting; client.increments++) await increment(etcd, client.key)
    })
    try {
      await progress()
      await kv('kill', 'leader')
      await progress()
      await kv('start', 'all')
    } finally {
      counting = false
      await Promise.all(working)
    }
    for (const { key, increments } of clients) {
      const { count } = await counter.read(etcd, key)
      assert.equal(count, increments, `${key} is ${count} after ${increments} increments`)
    }
  }
})
