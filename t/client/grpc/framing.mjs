// Malformed input, nginx's own limits, and clients that stop reading.

import assert from "node:assert/strict"
import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { gzipSync } from "node:zlib"
import { call, encode, frame, open, responses, values } from "./wire.mjs"

const PUBLISH = "Publisher/Publish"
const STREAM = "Subscriber/StreamingPull"
const gzip = { "grpc-encoding": "gzip" }
const topic = [1, "projects/shop/topics/orders"]
const first = frame(encode([1, "projects/shop/subscriptions/billing"], [5, 600], [10, 1]))
const bomb = gzipSync(Buffer.alloc(11e6))
let cases = 0

async function test(name, body) {
  cases++
  await body().then(() => console.log(`ok - ${name}`),
    (error) => console.log(`not ok - ${name}\n${error.stack}`))
}

async function action(name) {
  console.log(`do ${name}`)

  return Number((await once(process.stdin, "data"))[0])
}

const invalid = {
  "no message": [Buffer.alloc(0), /^3 .*complete/],
  "half a prefix": [Buffer.alloc(3), /^3 .*complete/],
  "a cut message": [frame(encode(topic), 0, 100), /^3 .*complete/],
  "an unknown flag": [frame(encode(topic), 2), /^3 .*flag/],
  "malformed protobuf": [frame(Buffer.from([10, 200])), /^3 .*protobuf/],
  "invalid UTF-8": [frame(encode([1, Buffer.alloc(9, 255)])), /^3 .*UTF-8/],
  "compression without a header": [frame(bomb, 1), /^3 .*grpc-encoding/],
  "unknown compression": [frame(bomb, 1), /^12 .*gzip/, { "grpc-encoding": "zstd" }],
  "damaged gzip": [frame(bomb.subarray(0, 50), 1), /^3 .*damaged/, gzip],
  "too much after gzip": [frame(bomb, 1), /^3 .*payload size/, gzip],
  "half a million fields": [
    frame(gzipSync(Buffer.alloc(1e6, encode([15, ""]))), 1), /^3 .*too many/, gzip,
  ],
}

for (const method of [PUBLISH, STREAM]) {
  for (const [name, [body, status, headers]] of Object.entries(invalid)) {
    await test(`${method}: ${name}`, async () =>
      assert.match(await call(method, body, headers), status))
  }

  await test(`${method}: a huge length is rejected before its data`, async () => {
    const stream = open(method)

    stream.write(frame(Buffer.alloc(0), 0, 2 ** 32 - 1))
    assert.match(await stream.status, /^3 .*payload size/)
  })
}

await test("unknown fields are skipped, a second message is not", async () => {
  const request = frame(encode(topic, [99, "new"], [100, 1]))

  assert.equal(await call("Publisher/GetTopic", request), "0")
  assert.match(await call("Publisher/GetTopic", Buffer.concat([request, request])), /^3 /)
})

await test("errors of nginx get a gRPC status", async () => {
  assert.match(await call("Publisher/DeleteTopic", frame(encode(topic))), /^7 /)
  assert.match(await open(PUBLISH, { "content-length": 1e9 }).status,
    /^3 .*client_max_body_size/)
})

await test("nginx's body limits apply to each request of a stream", async () => {
  const [stream, stalled] = [open(STREAM), open(STREAM)]
  const replies = responses(stream)

  stream.write(first)
  stalled.resume().write(Buffer.concat([first, first.subarray(0, 9)]))
  assert.match(await stalled.status, /^14 .*client_body_timeout/)

  for (let count = 0; count < 12; count++) {
    const request = frame(encode([6, "x".repeat(1e6)]))

    stream.write(request.subarray(0, 2))
    await sleep(5)
    stream.write(request.subarray(2))
    assert.deepEqual((await replies.next()).value, encode([4, ""]))
  }

  stream.end()
  await replies.next()
  assert.equal(await stream.status, "0")
})

await test("calls can be canceled while they wait for Redis", async () => {
  const subscription = [1, "projects/shop/subscriptions/billing"]
  const publish = frame(encode(topic, [2, encode([1, "x"])]))
  const acking = open(STREAM)

  acking.write(first)
  assert.equal(await call(PUBLISH, publish), "0")

  const [received] = values((await responses(acking).next()).value, 1)
  const [ackId] = values(received, 1)

  await action("pause_redis")

  const pulling = open(STREAM)
  const unary = open("Subscriber/Pull").end(frame(encode(subscription, [3, 1])))
  const uploading = open(PUBLISH)

  acking.write(frame(encode([2, ackId], [3, 0], [4, ackId])))
  pulling.write(first)
  uploading.write(publish.subarray(0, 9))

  // This call needs no Redis. Its status shows that the others have arrived.
  const roundTrip = () => call(PUBLISH, Buffer.alloc(3))

  await roundTrip()
  for (const stream of [acking, pulling, unary, uploading, open(PUBLISH)]) stream.destroy()
  await roundTrip()
  await action("resume_redis")
  assert.equal(await action("released"), 1)
})

async function blockedStream() {
  const stream = open(STREAM)

  stream.write(first)
  await once(stream, "response")
  await sleep(200)
  assert.equal(await action("in_flight"), 1)

  return stream
}

await test("a blocked stream leases one response, and releases it", async () => {
  const messages = Array(6).fill([2, encode([1, Buffer.alloc(1e6)])])

  assert.equal(await call(PUBLISH, frame(encode(topic, ...messages))), "0")

  const stream = await blockedStream()

  stream.destroy()
  assert.equal(await action("released"), 1)
})

await test("blocked streams stay within queues_worker_buffer_limit", async () => {
  const streams = Array.from({ length: 6 }, () => open(STREAM))

  for (const stream of streams) stream.write(first)
  assert.match(await Promise.race(streams.map((stream) => stream.status)), /^14 .*buffers/)
  for (const stream of streams) stream.destroy()
  assert.equal(await action("released"), 1)
})

await test("blocked and silent streams do not keep an old worker alive", async () => {
  await blockedStream()

  const silent = open(STREAM)

  await call("Publisher/GetTopic", frame(encode(topic)))
  await action("reload")
  assert.match(await silent.status, /^14 /)
  assert.equal(await action("released"), 1)
})

console.log(`1..${cases}`)
process.exit()
