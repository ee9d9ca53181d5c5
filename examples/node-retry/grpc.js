// Uses kv's own gRPC API. Run it with: kv playground -run 'node grpc.js'
import { promisify } from 'node:util'
import { credentials, loadPackageDefinition } from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'

const files = loadSync('kv/v1/kv.proto', { includeDirs: ['../../proto'], defaults: true, longs: String })
const { KV } = /** @type {any} */ (loadPackageDefinition(files)).kv.v1
const kv = new KV((process.env.KV_ADDR ?? 'localhost:8080').split(',')[0], credentials.createInsecure())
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
