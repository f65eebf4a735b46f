// Sends each non-empty input line as a job, in batches of 10.
//
//   QUEUES_URL=http://127.0.0.1:8080 QUEUES_KEY=qk_... QUEUES_PROJECT=acme/shop \
//   node producer.mjs orders < lines
//
// For a FIFO queue, also set GROUP_ID.

import { randomUUID } from "node:crypto"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"

const { QUEUES_URL, QUEUES_KEY, QUEUES_PROJECT, GROUP_ID } = process.env
if (!QUEUES_URL || !QUEUES_KEY || !QUEUES_PROJECT || !process.argv[2]) {
  throw new Error("set QUEUES_URL, QUEUES_KEY and QUEUES_PROJECT, and pass a queue name")
}
const [org, project] = QUEUES_PROJECT.split("/")
const url = new URL(`${QUEUES_URL}/v1/organizations/${org}/projects/${project}/queues/${process.argv[2]}/messages`)

/**
 * Retries with the same key and body, so the batch is stored once.
 * @param {object[]} messages
 */
async function send(messages) {
  const request = {
    method: "POST",
    headers: {
      Authorization: `Bearer ${QUEUES_KEY}`,
      "Content-Type": "application/json",
      "Idempotency-Key": randomUUID(),
    },
    body: JSON.stringify({ messages }),
  }
  for (let backoff = 0.2; ; backoff = Math.min(backoff * 2, 10)) {
    let delay = backoff * (0.5 + Math.random() / 2)
    const response = await fetch(url, { ...request, signal: AbortSignal.timeout(10_000) })
      .catch((error) => console.error(`${error}; retrying`))
    if (response) {
      const text = await response.text().catch(String)
      if (response.ok) return
      if (response.status !== 429 && response.status < 500) throw new Error(`${response.status} ${text}`)
      delay = Math.max(delay, Math.min(Number(response.headers.get("Retry-After")) || 0, 60))
      console.error(`${response.status}; retrying`)
    }
    await sleep(delay * 1000)
  }
}

const batch = []
for await (const body of createInterface({ input: process.stdin })) {
  // Workers skip an id that they have done. That covers a retry after the key
  // has expired, which takes 5 minutes by default.
  if (body) batch.push({ body, groupId: GROUP_ID, attributes: { id: randomUUID() } })
  if (batch.length === 10) await send(batch.splice(0))
}
if (batch.length > 0) await send(batch)
