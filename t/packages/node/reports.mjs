// What onError learns if a repeated report is stale.

import assert from "node:assert/strict"
import { it } from "node:test"
import { Worker, loggerTo, newQueue, startProxy, stopClock } from "./helpers.mjs"

/** Runs one job, whose first acknowledgement goes to `lose` and gets no response. Resolves with onError's calls. */
async function runWithFailedAck(visibilityTimeoutSeconds, lose) {
  const errors = []
  let acks = 0
  const url = await startProxy(async (request, forward) => {
    if (!request.url.endsWith("/receipts/ack") || acks++ > 0) return forward()
    await lose(queue, forward)
  })
  const queue = newQueue({ url, logger: loggerTo([]) })
  const onError = (error, job) => errors.push(`${job.outcome}: ${error.message}`)
  // A worker that stops cannot receive the job again.
  const worker = new Worker(queue, { a() { worker.stop() } }, { visibilityTimeoutSeconds, onError })

  await queue.send("a")
  await worker.run()
  assert.equal(acks, 2)
  return errors
}

it("a job that another worker got after a lost acknowledgement is reported", async (test) => {
  const advance = stopClock(test)
  const errors = await runWithFailedAck(1, async (queue) => {
    await queue.request("POST", "/messages/receive", { waitSeconds: 20 })
    advance(1)
  })
  assert.deepEqual(errors, ["unknown: the job was lost, and may run twice: its outcome was not confirmed within visibilityTimeoutSeconds"])
})

it("a lost response within the timeout is not", async (test) => {
  const advance = stopClock(test)
  assert.deepEqual(await runWithFailedAck(600, (queue, forward) => forward().then(() => advance(500))), [])
})
