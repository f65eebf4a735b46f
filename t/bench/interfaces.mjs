// The senders and consumers of Interfaces.pm, on one clock.
//
//   node interfaces.mjs CLIENT APPLICATION_PORT [CONCURRENCY]
//
// Each input line is a round, and gets a line with its figures. Both are JSON.
// It fails unless each message arrives once and intact.

import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { createHmac, hash } from "node:crypto"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { Agent, createServer, request } from "node:http"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { crc32 } from "node:zlib"
import { call, encode, frame, open, responses, values } from "../client/grpc/wire.mjs"

/**
 * @typedef {(body: string, sender: number) => Promise<unknown>} Send
 * @typedef {{ documents: string, senders: number, messages: number, pauseMs?: number }} Round
 */

const CONSUMERS = 16
const BATCH = 10
const STALL_MS = 120_000
const PROJECT = "/v1/organizations/o/projects/p"
const QUEUE = `${PROJECT}/queues/bench`

const [client, applicationPort, concurrency] = process.argv.slice(2)
const { PACKAGES, QUEUES_URL, QUEUES_KEY, SQS_SECRET } = process.env
const { host, hostname, port } = new URL(QUEUES_URL)
const agent = new Agent({ keepAlive: true })
const bearer = { authorization: `Bearer ${QUEUES_KEY}` }

/** @type {Map<number, () => void>} By checksum, the callback of each message that has not arrived. */
const expected = new Map()
/** @type {import("node:child_process").ChildProcess[]} */
const children = []
let lastId = 0

/** @param {number} checksum */
function arrived(checksum) {
  assert.ok(expected.has(checksum), "a message has changed, or arrived twice")
  expected.get(checksum)()
  expected.delete(checksum)
}

/** @param {string | Buffer} body */
const consume = (body) => arrived(crc32(body))

/** @param {string | Buffer} key @param {string} data */
const hmac = (key, data) => createHmac("sha256", key).update(data).digest()

/** Without a body, it sends a GET. @param {string} path @param {string} [body] @param {object} headers */
async function http(path, body, headers = bearer) {
  const options = { hostname, port, path, agent, method: body ? "POST" : "GET", headers: { "content-type": "application/json", ...headers } }
  const [response] = await once(request(options).end(body), "response")
  const result = await text(response)

  assert.ok(response.statusCode < 300, `${path}: ${response.statusCode} ${result}`)

  return result
}

/** @param {string} path @param {object} [body] */
const api = async (path, body) => JSON.parse(await http(path, JSON.stringify(body)) || "{}")

/** @param {string} action @param {object} parameters */
async function sqs(action, parameters) {
  const body = JSON.stringify({ QueueUrl: `${QUEUES_URL}/000000000000/bench`, ...parameters })
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, "")
  const scope = `${date.slice(0, 8)}/us-east-1/sqs/aws4_request`
  const headers = { "content-type": "application/x-amz-json-1.0", host, "x-amz-date": date, "x-amz-target": `AmazonSQS.${action}` }
  const names = Object.keys(headers).join(";")
  const canonical = ["POST", "/sqs", "", ...Object.entries(headers).map((pair) => pair.join(":")), "", names, hash("sha256", body)]
  const signature = hmac(scope.split("/").reduce(hmac, `AWS4${SQS_SECRET}`),
    ["AWS4-HMAC-SHA256", date, scope, hash("sha256", canonical.join("\n"))].join("\n")).toString("hex")

  headers.authorization = `AWS4-HMAC-SHA256 Credential=all/${scope}, SignedHeaders=${names}, Signature=${signature}`

  return JSON.parse(await http("/sqs", body, headers) || "{}")
}

/** @param {string} method @param {...[number, string | number | Buffer]} fields */
const grpc = async (method, ...fields) => assert.equal(await call(method, frame(encode(...fields)), bearer), "0")

/** Each consumer passes a step's result to its next step. @template T @param {(previous?: T) => Promise<T>} step */
function startConsumers(step) {
  Array.from({ length: CONSUMERS }, async () => {
    for (let previous; ;) previous = await step(previous)
  })
}

/** @param {(body: string, headers: object) => string | void} respond */
const startApplication = (respond) => once(createServer(async (delivery, response) => {
  response.end(respond(await text(delivery), delivery.headers))
}).listen(applicationPort, "127.0.0.1"), "listening")

/** @param {"send" | "work"} role @param {(line: string) => void} onLine */
function startPython(role, onLine) {
  const child = spawn("python3", ["-B", `${import.meta.dirname}/interfaces.py`, role, concurrency ?? ""],
    { env: { ...process.env, PYTHONPATH: `${PACKAGES}/python` }, stdio: ["pipe", "pipe", "inherit"] })

  children.push(child.on("exit", () => assert.ok(child.killed, `the Python process "${role}" has exited`)))
  process.on("exit", () => child.kill())
  createInterface({ input: child.stdout }).on("line", onLine)

  return child.stdin
}

/** @type {Send} */
const sendToQueue = (body) => api(`${QUEUE}/messages`, { body })

/** @type {Record<string, () => Promise<Send>>} Each starts its consumers. */
const clients = {
  async queues() {
    await api(`${PROJECT}/queues`, { name: "bench" })

    startConsumers(async (ack) => {
      const { messages } = await api(`${QUEUE}/messages/receive`, { ack, maxMessages: BATCH, waitSeconds: 20 })

      for (const { body } of messages) consume(body)

      return messages.map(({ receiptHandle }) => receiptHandle)
    })

    return sendToQueue
  },

  async sqs() {
    await api(`${PROJECT}/queues`, { name: "bench" })

    startConsumers(async () => {
      const { Messages = [] } = await sqs("ReceiveMessage", { MaxNumberOfMessages: BATCH, WaitTimeSeconds: 20 })
      const Entries = Messages.map(({ ReceiptHandle }, index) => ({ Id: `${index}`, ReceiptHandle }))

      for (const { Body } of Messages) consume(Body)
      if (Entries.length > 0) await sqs("DeleteMessageBatch", { Entries })
    })

    return (MessageBody) => sqs("SendMessage", { MessageBody })
  },

  // As Google's clients do by default: 1,000 outstanding messages and unary acks.
  async pubsub() {
    const [topic, subscription] = ["projects/pubsub/topics/bench", "projects/pubsub/subscriptions/bench"]

    await grpc("Publisher/CreateTopic", [1, topic])
    await grpc("Subscriber/CreateSubscription", [1, subscription], [2, topic])

    const stream = open("Subscriber/StreamingPull", bearer)

    stream.write(frame(encode([1, subscription], [5, 60], [7, 1000])))

    Array.fromAsync(responses(stream), (response) => {
      const received = values(response, 1)

      for (const message of received) consume(values(values(message, 2)[0], 1)[0])
      if (received.length > 0) grpc("Subscriber/Acknowledge", [1, subscription], ...received.map((message) => [2, values(message, 1)[0]]))
    })

    return (body) => grpc("Publisher/Publish", [1, topic], [2, encode([1, body])])
  },

  // Each sender has its own partition.
  async queen() {
    await api("/api/v1/configure", { queue: "bench", options: {} })

    startConsumers(async () => {
      const { messages = [] } = await api(`/api/v1/pop/queue/bench?consumerGroup=g&batch=${BATCH}&partitions=${BATCH}&wait=true`)
      const acknowledgments = messages.map(({ transactionId, partitionId, leaseId }) => ({ transactionId, partitionId, leaseId }))

      if (messages.length === 0) return
      for (const { data } of messages) consume(JSON.stringify(data))
      for (const { success } of await api("/api/v1/ack/batch", { consumerGroup: "g", acknowledgments })) assert.ok(success)
    })

    return (body, sender) => http("/api/v1/push", `{"items":[{"queue":"bench","partition":"p${sender}","payload":${body}}]}`)
  },

  async inbox() {
    await startApplication(consume)

    return (body) => http("/inbox", body)
  },

  async push() {
    await api(`${PROJECT}/queues`, { name: "bench" })

    const { signingSecret } = await api(`${PROJECT}/subscriptions`, { queueId: "bench", target: { url: `http://localhost:${applicationPort}/` } })
    const key = Buffer.from(signingSecret.replace("whsec_", ""), "base64url")

    await startApplication((batch, headers) => {
      const [, time, signature] = headers["ezgh-signature"].match(/^t=(\d+),v1=(\w+)$/)

      assert.equal(signature, hmac(key, `${time}.${batch}`).toString("hex"))
      for (const { body } of JSON.parse(batch).messages) consume(body)
    })

    return sendToQueue
  },

  // The reply is the request's body, and has arrived when the sender has it.
  async replies() {
    await startApplication((body) => body)

    return async (body) => consume(await http("/inbox", body))
  },

  async node() {
    const { Queue, Worker } = await import(`${PACKAGES}/node/index.js`)
    const queue = new Queue("bench")

    new Worker(queue, { job: async ({ data }) => consume(JSON.stringify(data)) }, concurrency && { concurrency: Number(concurrency) }).run()

    return (body) => queue.send("job", JSON.parse(body))
  },

  async python() {
    const confirms = []
    const sends = startPython("send", (sender) => confirms[sender]())

    startPython("work", (checksum) => arrived(Number(checksum)))

    return (body, sender) => new Promise((resolve) => {
      confirms[sender] = resolve
      sends.write(`${sender} ${body}\n`)
    })
  },
}

/** @param {number[]} times */
const median = (times) => times.sort((a, b) => a - b)[times.length >> 1]

/** With a pause, a sender waits for each arrival, and then leaves time for the ack. @param {Send} send @param {Round} round */
async function run(send, { documents, senders, messages, pauseMs }) {
  const lines = readFileSync(documents, "utf8").split("\n")
  const [sendTimes, arrivals] = [[], []]
  const start = performance.now()

  await Promise.all(Array.from({ length: senders }, async (_, sender) => {
    while (arrivals.length < messages) {
      let body, checksum

      do {
        body = `{"benchId":${++lastId},${lines[arrivals.length % lines.length].slice(1)}`
        checksum = crc32(body)
      } while (expected.has(checksum))

      if (pauseMs) await Promise.all(arrivals).then(() => sleep(pauseMs))

      const sentAt = performance.now()

      arrivals.push(new Promise((resolve) => expected.set(checksum, () => resolve(performance.now() - sentAt))))
      await send(body, sender)
      sendTimes.push(performance.now() - sentAt)
    }
  }))

  const arrival = median(await Promise.all(arrivals))

  return { arrival, send: median(sendTimes), rate: 1000 * messages / (performance.now() - start) }
}

const send = await clients[client]()

for await (const line of createInterface({ input: process.stdin })) {
  const stall = setTimeout(() => assert.fail(`${expected.size} messages have not arrived`), STALL_MS)

  console.log(JSON.stringify(await run(send, JSON.parse(line))))
  clearTimeout(stall)
}

await Promise.all(children.map((child) => child.kill() && once(child, "exit")))
process.exit()
