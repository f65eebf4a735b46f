// The client of Grpc.pm. Runs each input line "COMMAND ARGUMENT..." and prints "done".

import assert from "node:assert/strict"
import { once } from "node:events"
import { Agent, request } from "node:http"
import { createInterface } from "node:readline"
import { call, encode, frame, open, responses, values } from "../client/grpc/wire.mjs"

const CONCURRENCY = 8
const topic = "projects/pubsub/topics/grpc"
const subscription = "projects/pubsub/subscriptions/grpc"
const headers = { authorization: `Bearer ${process.env.API_KEY}` }
const agent = new Agent({ keepAlive: true })
const data = Buffer.alloc(200, "x")
const streams = []

async function rest(path, body) {
  const [response] = await once(request(`${process.env.REST_URL}/v1/${path}`, {
    method: "POST", agent, headers: { ...headers, "content-type": "application/json" },
  }).end(body), "response")

  assert.equal(response.statusCode, 200)

  return JSON.parse(Buffer.concat(await response.toArray()))
}

const grpc = async (method, body) => assert.equal(await call(method, body, headers), "0")

const repeat = (times, step) => Promise.all(Array.from({ length: CONCURRENCY }, async () => {
  while (times-- > 0) await step()
}))

function openStream(maxMessages) {
  const stream = open("Subscriber/StreamingPull", headers)

  stream.write(frame(encode([1, subscription], [5, 600], [7, maxMessages], [10, 1])))
  streams.push(stream)

  return stream
}

let consumer

const commands = {
  restPublish(count, batch) {
    const message = { data: data.toString("base64"), attributes: { origin: "bench" } }
    const body = JSON.stringify({ messages: Array(batch).fill(message) })

    return repeat(count / batch, () => rest(`${topic}:publish`, body))
  },

  grpcPublish(count, batch) {
    const message = encode([1, data], [2, encode([1, "origin"], [2, "bench"])])
    const body = frame(encode([1, topic], ...Array(batch).fill([2, message])))

    return repeat(count / batch, () => grpc("Publisher/Publish", body))
  },

  restConsume: (count) => repeat(count / 100, async () => {
    const { receivedMessages } = await rest(`${subscription}:pull`, '{"maxMessages":100}')
    const ackIds = receivedMessages.map(({ ackId }) => ackId)

    await rest(`${subscription}:acknowledge`, JSON.stringify({ ackIds }))
  }),

  // As Google's clients do by default: 1,000 outstanding messages and unary acks.
  async grpcConsume(count) {
    const acks = []

    consumer ??= responses(openStream(1000))

    while (count > 0) {
      const ids = values((await consumer.next()).value, 1)
        .map((received) => [2, values(received, 1)[0]])

      count -= ids.length
      acks.push(grpc("Subscriber/Acknowledge", frame(encode([1, subscription], ...ids))))
    }

    await Promise.all(acks)
  },

  // These have no flow control and are never read.
  open: (count) => Promise.all(Array.from({ length: count }, () => {
    const stream = openStream(0)

    stream.write(frame(encode()))

    return once(stream, "response")
  })),

  close() {
    consumer = undefined

    return Promise.all(streams.splice(0).map((stream) => stream.end().status))
  },
}

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...numbers] = line.split(" ")

  await commands[name](...numbers.map(Number))
  console.log("done")
}

process.exit()
