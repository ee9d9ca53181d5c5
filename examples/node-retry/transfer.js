// Moves an amount between two keys in one transaction of etcd3. Run it with: kv playground -run 'node transfer.js'
import { readFileSync } from 'node:fs'
import { Etcd3 } from 'etcd3'

// For a secured cluster, KV_CREDENTIALS names a file of `kv user add -out`. It has the CA, a key and a certificate.
const pem = process.env.KV_CREDENTIALS ? readFileSync(process.env.KV_CREDENTIALS) : undefined
const etcd = new Etcd3({
  hosts: (process.env.KV_ADDR ?? 'localhost:8080').split(','),
  credentials: pem && { rootCertificate: pem, privateKey: pem, certChain: pem },
  // Node.js refuses an IP address as the server name of TLS. Each certificate that kv issues to a member has this name.
  grpcOptions: { 'grpc.ssl_target_name_override': 'localhost' },
})

await etcd.put('accounts/alice').value(100)
await etcd.put('accounts/bob').value(0)

// With its default isolation, stm() always reports a conflict if it reads and writes two keys that were last changed in
// different revisions. This is Isolation.RepeatableReads, a name that etcd3 exports only to TypeScript.
const repeatableReads = 2
await etcd.stm({ isolation: repeatableReads }).transact(async tx => {
  const alice = Number(await tx.get('accounts/alice'))
  const bob = Number(await tx.get('accounts/bob'))
  await tx.put('accounts/alice').value(alice - 30)
  await tx.put('accounts/bob').value(bob + 30)
})
console.log(`alice has ${await etcd.get('accounts/alice')}, bob has ${await etcd.get('accounts/bob')}`)
etcd.close()
