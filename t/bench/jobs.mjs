// The producers and consumers of Jobs.pm and JobPackages.pm, for either broker.
//
//   node jobs.mjs QUEUE SETTINGS_AS_JSON
//
// For each input line "COUNT RATE", it sends that many jobs at that rate per
// second (0: unlimited). When all are done, it prints the median milliseconds
// from a send to the handler. Without producers, it only prints a NUL for each
// finished job.

import { Agent, request } from "node:http"
import { createRequire } from "node:module"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import * as ngxQueues from "../../src/clients/node/index.js"

/**
 * @typedef {{ sentAt: string, text: string }} Job
 * @typedef {(jobs: Job[], producer: number) => Promise<unknown>} Send
 * @typedef {{ body: string, receiveCount: number, receiptHandle: string }} Message
 */

const queueName = process.argv[2]
const { client, packages, socket, bytes, producers, consumers, batch, batchSize, delay, backoff, failOnce, uneven, results, listener, idleQueues,
  withoutDefaults } = JSON.parse(process.argv[3])
const { QUEUES_URL, QUEUES_KEY } = process.env
const QUEUE = `/v1/organizations/o/projects/p/queues/${queueName}`

// By default, ngx_queues accepts 10 jobs per request. BullMQ has no such limit.
const jobsPerSend = client === "bullmq" && batch > 1 ? 100 : batchSize ?? batch
const servedNames = idleQueues ? Array.from({ length: idleQueues }, (_, index) => queueName + index) : [queueName]

const now = () => performance.now().toFixed(3).padStart(12, "0")
const text = "x".repeat(bytes - JSON.stringify({ sentAt: now(), text: "" }).length)

let round = { count: 0, delays: [], finish() {} }
let started = 0

/** @param {Job} job @param {number} attempt */
function handle(job, attempt) {
  if (failOnce && attempt === 1) throw new Error("the first attempt fails")
  if (round.delays.push(performance.now() - Number(job.sentAt)) === round.count) round.finish()
  if (results) return { done: true }
}

/** Waits for each of 1 to 40 ms equally often, in a scattered order. @type {typeof handle} */
const handleUnevenly = (job, attempt) => sleep(1 + started++ * 17 % 40).then(() => handle(job, attempt))

const libraryHandler = uneven ? handleUnevenly : handle

/** @param {Message} message */
const handleMessage = (message) => handle(JSON.parse(message.body), message.receiveCount)

/** Returns a function that posts JSON on a connection of its own. */
function connect() {
  const { hostname, port } = new URL(QUEUES_URL)
  const agent = new Agent({ keepAlive: true })
  const headers = { Authorization: `Bearer ${QUEUES_KEY}`, "Content-Type": "application/json" }

  return (path, body) => new Promise((resolve, reject) => {
    request({ hostname, port, path, method: "POST", agent, headers }, (response) => {
      let json = ""

      response.setEncoding("utf8").on("data", (chunk) => { json += chunk }).on("end", () => {
        if (response.statusCode < 300) resolve(JSON.parse(json))
        else reject(new Error(`${path}: ${response.statusCode} ${json}`))
      })
    }).on("error", reject).end(JSON.stringify(body))
  })
}

/** @returns {Send} */
function httpProducers() {
  const posts = Array.from({ length: producers }, connect)

  return (jobs, producer) => {
    const messages = jobs.map((job) => ({ body: JSON.stringify(job), delaySeconds: delay }))

    return posts[producer](`${QUEUE}/messages`, jobs.length > 1 ? { messages } : messages[0])
  }
}

/** @param {number} maxMessages */
async function consume(maxMessages) {
  const post = connect()
  let ack = []

  for (;;) {
    const { messages, ackResults } =
      await post(`${QUEUE}/messages/receive`, { ack, maxMessages, waitSeconds: 20 })

    for (const { error } of ackResults) if (error) throw new Error(`ack: ${error}`)
    ack = []

    const failures = []

    for (const message of messages) {
      const { receiptHandle } = message

      try {
        handleMessage(message)
        ack.push(receiptHandle)
      } catch (error) {
        failures.push({ receiptHandle, visibilityTimeoutSeconds: 0, reason: String(error) })
      }
    }

    if (failures.length > 0) await post("/v1/receipts/visibility", { entries: failures })
  }
}

/** @param {typeof import("bullmq")} library BullMQ, or the module that replaces it @returns {Send} */
function bullmqApplication({ Queue, Worker }) {
  const connection = { path: socket }
  const queue = new Queue(queueName, { connection, defaultJobOptions: {
    attempts: 3, backoff: { type: "exponential", delay: backoff * 1000 }, removeOnComplete: results ? { age: 3600 } : true,
    ...(delay && { delay: delay * 1000 }),
  } })
  const options = { connection, concurrency: consumers * batch }
  const handleJob = async (job) => libraryHandler(job.data, job.attemptsMade + 1)

  for (const name of consumers > 0 ? servedNames : []) {
    // The listener counts the jobs, so a round cannot end without all of its events.
    if (listener) new Worker(name, async () => {}, options).on("completed", handleJob)
    else new Worker(name, handleJob, options)
  }

  return (jobs) => batch > 1
    ? queue.addBulk(jobs.map((data) => ({ name: "job", data })))
    : queue.add("job", jobs[0])
}

/** @type {Record<string, () => Send>} Each starts its consumers. */
const clients = {
  minimal() {
    for (let i = 0; i < consumers; i++) consume(batch)

    return httpProducers()
  },

  // Ten job slots share one receive loop, as those of a BullMQ worker share a connection.
  loop() {
    for (let slots = consumers * batch; slots > 0; slots -= 10) consume(Math.min(slots, 10))

    return httpProducers()
  },

  node() {
    const open = (name) => new ngxQueues.Queue(name, results ? { finishedRetentionSeconds: 3600 } : {})
    const queue = open(queueName)
    const job = { run: async ({ data, attempt }) => libraryHandler(data, attempt), attempts: 3, delaysSeconds: [backoff] }

    // BullMQ does not log failures either.
    if (consumers > 0) new ngxQueues.Worker(servedNames.map(open), { job }, { concurrency: consumers * batch, onError() {} }).run()

    return (jobs) => batch > 1
      ? queue.sendMany(jobs.map((data) => ({ name: "job", data })), { batchSize })
      : queue.send("job", jobs[0], { delaySeconds: delay })
  },

  bullmq: () => bullmqApplication(createRequire(`${packages}/`)("bullmq")),

  adapter() {
    const library = createRequire(new URL("../../src/clients/node/", import.meta.url))("ngx-queues/bullmq")

    // As in docs/examples/bullmq-switch/index.js
    if (!withoutDefaults) library.settings["*"] = { finishedRetentionSeconds: 86400, finishedBodies: true }

    return bullmqApplication(library)
  },
}

const send = clients[client]()

/** @param {number} count */
const newJobs = (count) => Array.from({ length: count }, () => ({ sentAt: now(), text }))

/** @param {number} count */
const sendUnlimited = (count) => Promise.all(Array.from({ length: producers }, async (_, producer) => {
  while (count > 0) {
    const jobs = newJobs(Math.min(count, jobsPerSend))

    count -= jobs.length
    await send(jobs, producer)
  }
}))

/** @param {number} count @param {number} rate */
async function sendOnSchedule(count, rate) {
  const start = performance.now()
  const sends = []

  for (let i = 0; i < count; i++) {
    const early = start + i * 1000 / rate - performance.now()

    if (early > 0) await sleep(early)
    sends.push(send(newJobs(1), i % producers))
  }

  await Promise.all(sends)
}

if (producers === 0) setInterval(() => process.stdout.write("\0".repeat(round.delays.splice(0).length)), 250)

for await (const line of createInterface({ input: process.stdin })) {
  const [count, rate] = line.split(" ").map(Number)
  const handled = new Promise((finish) => { round = { count, delays: [], finish } })

  await (rate ? sendOnSchedule(count, rate) : sendUnlimited(count))
  if (consumers > 0) await handled
  await sleep(50) // the last acks belong to this round
  console.log(round.delays.sort((a, b) => a - b)[count >> 1] ?? 0)
}

process.exit()
