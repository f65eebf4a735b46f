// Receives the messages of a queue, handles each, acknowledges it. SIGTERM ends it
// when what it has in hand is done.
//
//   QUEUES_URL=http://127.0.0.1:8080 QUEUES_KEY=qk_... QUEUES_PROJECT=acme/shop \
//   node worker.mjs orders

import { appendFileSync, existsSync, readFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

const { QUEUES_URL, QUEUES_KEY, QUEUES_PROJECT, DONE = "done.txt" } = process.env
const [org, project] = QUEUES_PROJECT.split("/")
const queue = `/v1/organizations/${org}/projects/${project}/queues/${process.argv[2]}`
const visibility = Number(process.env.VISIBILITY ?? 30) // seconds
const maxMessages = Number(process.env.MAX_MESSAGES ?? 10)

const stop = new AbortController()
for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, () => stop.abort())

// What is busy or away (429, 503, no connection) is asked again, later each time,
// but not before it says (Retry-After, where that is seconds; a minute at most);
// three times more when it is to stop.
async function post(path, body, timeout = 10, signals = [], beforeRetry = async () => {}) {
  for (let attempt = 0; ; attempt++) {
    let pause = Math.min(0.2 * 2 ** attempt, 10) * (0.5 + Math.random() / 2)
    let status
    try {
      const response = await fetch(QUEUES_URL + path, {
        method: "POST",
        headers: { Authorization: `Bearer ${QUEUES_KEY}`, "Content-Type": "application/json" },
        body: JSON.stringify(body),
        signal: AbortSignal.any([AbortSignal.timeout(timeout * 1000), ...signals]),
      })
      status = response.status
      if (response.ok) return await response.json()
      const after = response.headers.get("retry-after") // a date, of some proxies
      if (/^\d+$/.test(after)) pause = Math.max(pause, Math.min(Number(after), 60))
    } catch (error) {
      status = undefined // no answer, or a part of one
    }
    if (status !== undefined && status !== 429 && status !== 503) {
      throw new Error(`${path}: ${status}`)
    }
    if (stop.signal.aborted && (signals.length > 0 || attempt >= 3)) {
      throw new Error(`${path}: stopped`)
    }
    await beforeRetry()
    await sleep(pause * 1000)
  }
}

const setVisibility = (receiptHandles, visibilityTimeoutSeconds, reason) =>
  post("/v1/receipts/visibility", {
    entries: receiptHandles.map((receiptHandle) => ({ receiptHandle, visibilityTimeoutSeconds, reason })),
  })

// Delivery is at least once, so an order whose id is known is done. Here a line of
// a file is both the work and the note that it was done; with a database, do both
// in one transaction, the id being a unique key.
const done = new Set(existsSync(DONE) ? readFileSync(DONE, "utf8").split("\n") : [])

async function handle(message) {
  const order = JSON.parse(message.body) // what cannot be read ends as a dead letter
  const id = message.attributes.id ?? message.messageId
  if (done.has(id)) return
  await sleep((order.seconds ?? 0) * 1000) // your code
  appendFileSync(DONE, `${id}\n`)
  done.add(id)
}

const handled = [] // receipt handles for the next receive to acknowledge

async function handleAll(messages) {
  const open = new Set(messages.map((message) => message.receiptHandle))
  // Work may take longer than the visibility timeout: it is extended meanwhile.
  const timer = setInterval(
    () => setVisibility([...open], visibility).catch(console.error), (visibility / 3) * 1000)
  const failed = new Set() // groups of a FIFO queue, which wait behind what failed
  try {
    for (const { receiptHandle, groupId, receiveCount, ...message } of messages) {
      let pause = 0
      let reason // shown in the dead letter, if this was the last attempt
      if (failed.has(groupId)) {
        reason = "An earlier message of the group failed."
      } else if (!stop.signal.aborted) {
        try {
          await handle(message)
          handled.push(receiptHandle)
          continue
        } catch (error) {
          console.error(message.messageId, error.message)
          reason = String(error).slice(0, 256) // at most 1,024 bytes
          pause = Math.min(2 ** receiveCount, visibility)
          if (groupId !== undefined) failed.add(groupId)
        }
      }
      open.delete(receiptHandle)
      await setVisibility([receiptHandle], pause, reason) // it comes again then
    }
  } finally {
    clearInterval(timer)
  }
}

// Acknowledges without a receive: after one has failed, and before exiting. That
// receive may have applied the acks, so stale handles are expected.
async function acknowledge() {
  if (handled.length === 0) return
  await post("/v1/receipts/ack", { receiptHandles: handled })
  handled.length = 0
}

async function receive() {
  const request = { ack: handled, maxMessages, waitSeconds: 20, visibilityTimeoutSeconds: visibility }
  try {
    const { messages, ackResults } =
      await post(`${queue}/messages/receive`, request, 30, [stop.signal], acknowledge)
    handled.length = 0
    for (const { error } of ackResults) if (error) console.error(error) // it may be redelivered
    return messages
  } catch (error) {
    if (!stop.signal.aborted) throw error
    return []
  }
}

try {
  while (!stop.signal.aborted) await handleAll(await receive())
} finally {
  await acknowledge()
}
