// The BullMQ adapter that users copied from version 0.7.0 keeps working.

import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { describe, it } from "node:test"
import { setTimeout as sleep } from "node:timers/promises"
import { Queue, Worker } from "../../data/bullmq-0.7.0.cjs"
import { Queue as PackageQueue, until } from "./helpers.mjs"

function setUp(test, processor, queueOptions, workerOptions) {
  const name = randomUUID()
  const worker = processor && new Worker(`{${name}}`, processor, { connection: {}, prefix: undefined, ...workerOptions })
  test.after(() => worker?.close())
  return { queue: new Queue(`{${name}}`, queueOptions), worker, stored: new PackageQueue(name) }
}

describe("concurrently", { concurrency: true }, () => {
  it("a job is retried, with BullMQ's events and fields", async (test) => {
    const events = []
    const { queue, worker } = setUp(test, (job) => job.attemptsMade < 2 ? Promise.reject(new Error("busy")) : 7,
      { defaultJobOptions: { attempts: 3, removeOnComplete: true } })
    worker.on("active", (job) => events.push(`active ${job.attemptsMade}`))
    worker.on("failed", (job, error) => events.push(`failed ${job.attemptsMade} ${job.failedReason} ${error.message}`))
    const [[job, value], added] = await Promise.all([once(worker, "completed"), queue.add("mail", { to: 1 }, { jobId: "zoë" })])

    assert.deepEqual(events, ["active 0", "failed 1 busy busy", "active 1", "failed 2 busy busy", "active 2"])
    assert.deepEqual([added.id, job.id, job.name, job.data, job.queueName, job.opts, job.attemptsMade, job.returnvalue, value],
      ["zoë", "zoë", "mail", { to: 1 }, queue.name, { attempts: 3 }, 3, 7, 7])
    assert.ok(Math.abs(job.timestamp - Date.now()) < 600_000)
  })

  it("options become those of a send", async (test) => {
    const { queue, stored } = setUp(test, null, { defaultJobOptions: { backoff: 1500 } })
    const added = await queue.addBulk([{}, { attempts: 3, delay: 600_500 }, { attempts: 4, backoff: { type: "exponential", delay: 2e7 }, delay: -1 }]
      .map((opts) => ({ name: "a", opts })))
    const jobs = await Promise.all(added.map(({ id }) => stored.get(id)))
    assert.deepEqual(jobs.map(({ state, attributes }) => [state, attributes["job.attempts"], attributes["job.retryDelaysSeconds"]]),
      [["visible", "1", undefined], ["delayed", "3", "1.5"], ["visible", "4", "20000,40000,43200"]])
  })

  for (const opts of [{ jobId: "one" }, { deduplication: { id: "one" } }]) {
    it(`${Object.keys(opts)} keeps a running job unique`, async (test) => {
      const { queue, stored } = setUp(test)
      await queue.add("a", 1, opts)
      await stored.request("POST", "/messages/receive", {})
      await queue.add("a", 2, opts)
      assert.equal((await stored.request("GET")).totals.sent, 1)
      await queue.add("a", 3, opts.jobId ? { deduplication: { id: "one" } } : { jobId: "one" })
      assert.equal((await stored.request("GET")).totals.sent, 2)
    })
  }

  it("other options throw", async (test) => {
    const { queue } = setUp(test)
    for (const [call, message] of [
      [() => new Queue("a", { prefix: "b" }), /"prefix"/],
      [() => new Queue("a", { defaultJobOptions: { lifo: true } }), /"lifo"/],
      [() => new Worker("a", () => {}, { limiter: {} }), /"limiter"/],
      [() => new Worker("a", "processor.js"), /sandboxed/],
      [() => queue.add("a", 1, { priority: 1 }), /"priority"/],
      [() => queue.add("a", 1, { backoff: { type: "custom" } }), /"backoff.type"/],
      [() => queue.add("a", 1, { backoff: { type: "fixed", jitter: 1 } }), /"backoff.jitter"/],
      [() => queue.add("a", 1, { deduplication: { id: "d", ttl: 1 } }), /"deduplication.ttl"/],
      [() => queue.add("a", 1, { deduplication: { id: "d" }, jobId: "j" }), /cannot be combined/],
    ]) await assert.rejects(async () => call(), message)
  })

  it("UnrecoverableError ends the attempts, and close() waits for the listener", async (test) => {
    const thrown = Object.assign(new Error("no such user"), { name: "UnrecoverableError" })
    const { queue, worker, stored } = setUp(test, () => Promise.reject(thrown))
    const errors = []
    worker.on("failed", (job, error) => sleep(500).then(() => errors.push(error)))
    await Promise.all([once(worker, "failed"), queue.add("a", 1, { attempts: 5, backoff: 600_000 })])
    await worker.close()
    assert.equal(errors[0], thrown)
    assert.equal((await stored.request("GET")).totals.deadLettered, 1)
  })

  it("a listener's error and an unusable result fail no job", async (test) => {
    const { queue, worker, stored } = setUp(test, () => 1n)
    const errors = []
    worker.on("active", () => { throw new Error("active") }).on("completed", () => Promise.reject(new Error("completed")))
    worker.on("error", ({ message }) => errors.push(message))
    await stored.request("PATCH", "", { finishedRetentionSeconds: 600 })
    await assert.rejects(stored.result((await queue.add("a")).id), { state: "acknowledged" })
    assert.match(errors.sort().join(), /^active,completed,the result is not JSON/)
  })

  it("jobs run concurrently, and report their progress", async (test) => {
    let isDone
    const { queue, worker, stored } = setUp(test, (job) => job.updateProgress(job.data).then(() => until(() => isDone)), {},
      { concurrency: 2, lockDuration: 4500 })
    for (const { id, data } of await queue.addBulk([{ name: "a", data: 10 }, { name: "b", data: 20 }])) {
      await until(async () => (await stored.get(id)).progress === data)
    }
    await worker.close(true)
    isDone = true
  })
})
