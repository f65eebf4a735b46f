// Pulls, handles and acknowledges a subscription's messages with Google's client.
// On SIGTERM, it finishes the current message, releases the others and exits.
//
//   PUBSUB_URL=http://127.0.0.1:8080 PROJECT_ID=shop API_KEY=qk_... \
//   node subscriber.mjs billing

import { appendFileSync, existsSync, readFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"
import { v1 } from "@google-cloud/pubsub"
import { GoogleAuth, OAuth2Client } from "google-auth-library"

const { PUBSUB_URL, PROJECT_ID: projectId, API_KEY, DONE = "done.txt" } = process.env
const url = new URL(PUBSUB_URL)
const authClient = new OAuth2Client()
authClient.setCredentials({ access_token: API_KEY }) // the API key is the access token
const subscriber = new v1.SubscriberClient({
  fallback: true, // REST, not gRPC
  protocol: url.protocol.replace(":", ""),
  apiEndpoint: url.hostname,
  port: Number(url.port) || (url.protocol === "https:" ? 443 : 80),
  projectId,
  auth: new GoogleAuth({ authClient, projectId }),
})
const subscription = `projects/${projectId}/subscriptions/${process.argv[2]}`
const deadline = Number(process.env.DEADLINE ?? 30) // seconds

let stopping = false
let pulling = false
for (const signal of ["SIGTERM", "SIGINT"]) {
  process.on(signal, () => {
    stopping = true
    if (pulling) process.exit(0) // idle: a message that arrives now is redelivered
  })
}

// 429 and 5xx. By default, the client retries acks and extensions only after a 503.
const transient = [4, 8, 13, 14] // DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, INTERNAL, UNAVAILABLE
const retry = { retryCodes: transient }

const extend = (ackIds, ackDeadlineSeconds) =>
  ackIds.length > 0 &&
  subscriber.modifyAckDeadline({ subscription, ackIds, ackDeadlineSeconds }, { retry })

// Delivery is at least once, so skip ids that are already done. Here one line in a
// file is both the work and its record. With a database, do both in one
// transaction, with the id as a unique key.
const done = new Set(existsSync(DONE) ? readFileSync(DONE, "utf8").split("\n") : [])

async function handle(message) {
  const order = JSON.parse(message.data) // invalid JSON becomes a dead letter
  const id = message.attributes.id ?? message.messageId
  if (done.has(id)) return
  await sleep((order.seconds ?? 0) * 1000) // your code
  appendFileSync(DONE, `${id}\n`)
  done.add(id)
}

async function handleAll(received) {
  const open = new Set(received.map(({ ackId }) => ackId))
  const handled = []
  const failed = new Set() // ordering keys whose later messages must wait
  // The work may outlast the deadline, so keep extending it.
  await extend([...open], deadline)
  const timer = setInterval(
    () => extend([...open], deadline)?.catch?.(console.error), (deadline / 3) * 1000)
  try {
    for (const { ackId, message } of received) {
      try {
        if (!stopping && !failed.has(message.orderingKey || ackId)) {
          await handle(message)
          handled.push(ackId)
          continue
        }
      } catch (error) {
        console.error(message.messageId, error.message)
        if (message.orderingKey) failed.add(message.orderingKey)
      }
      open.delete(ackId)
      await extend([ackId], 0) // releases the message
    }
  } finally {
    clearInterval(timer)
    await acknowledge(handled) // even if a release failed
  }
}

const acknowledge = (ackIds) =>
  ackIds.length > 0 && subscriber.acknowledge({ subscription, ackIds }, { retry })

for (let failures = 0; !stopping; ) {
  try {
    pulling = true
    const [{ receivedMessages }] = await subscriber.pull(
      { subscription, maxMessages: 10 }, { timeout: 30_000 })
    pulling = false
    failures = 0
    await handleAll(receivedMessages)
  } catch (error) {
    if (!transient.includes(error.code)) throw error
    await sleep(Math.min(0.2 * 2 ** failures++, 10) * (0.5 + Math.random() / 2) * 1000)
  }
}
await subscriber.close()
