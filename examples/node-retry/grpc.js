// Uses kv's own gRPC API. Run it with: kv playground -run 'node grpc.js'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { credentials, loadPackageDefinition } from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'

const files = loadSync('kv/v1/kv.proto', { includeDirs: ['../../proto'], defaults: true, longs: String })
const { KV } = /** @type {any} */ (loadPackageDefinition(files)).kv.v1
const [address] = (process.env.KV_ADDR ?? 'localhost:8080').split(',')
// For a secured cluster, KV_CREDENTIALS names a file of `kv user add -out`. It has the CA, a key and a certificate.
const pem = process.env.KV_CREDENTIALS ? readFileSync(process.env.KV_CREDENTIALS) : undefined
const kv = new KV(address, pem ? credentials.createSsl(pem, pem, pem) : credentials.createInsecure(), {
  // Node.js refuses an IP address as the server name of TLS. Each certificate that kv issues to a member has this name.
  'grpc.ssl_target_name_override': 'localhost',
})
const put = promisify(kv.Put.bind(kv))
const txn = promisify(kv.Txn.bind(kv))

const order = Buffer.from('order')
await put({ key: Buffer.from('cart/apple'), value: Buffer.from('2') })
await put({ key: order, value: Buffer.from('paid') })

// If the order is paid, delete the keys with the prefix cart/. The byte after "/" is "0".
const { succeeded, responses } = await txn({
  compare: [{ key: order, field: 'FIELD_VALUE', relation: 'RELATION_EQUAL', value: Buffer.from('paid') }],
  success: [{ delete: { range: { from: Buffer.from('cart/'), to: Buffer.from('cart0') } } }],
})
console.log(succeeded ? `deleted ${responses[0].delete.deleted}` : 'not paid')
kv.close()
