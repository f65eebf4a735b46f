// The defaults in settings["*"], and lookups of completed jobs.

import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { it } from "node:test"
import { times } from "../node/helpers.mjs"
import { KEEP_COMPLETED, event, pick, proxied, runOne, setUp, warnings } from "./helpers.mjs"

const defaults = KEEP_COMPLETED

for (const [title, settings, options, expected] of [
  ["no defaults", undefined, {}, [0, false]],
  ["the defaults", undefined, { defaults }, [86400, true]],
  ["its own retention", { finishedRetentionSeconds: 60 }, { defaults }, [60, true]],
  ["its own finishedBodies", { finishedBodies: false }, { defaults }, [86400, false]],
  ["its own retention of 0", { finishedRetentionSeconds: 0 }, { defaults }, [0, false]],
  ["a default retention of 0", { finishedBodies: true }, { defaults: { ...defaults, finishedRetentionSeconds: 0 } }, [0, false]],
  ["a FIFO name", undefined, { defaults, name: `${randomUUID()}.fifo` }, [0, false]],
]) {
  it(`a queue is created with ${title}`, async (test) => {
    const { queue, stored } = setUp(test, settings, options)
    await queue.waitUntilReady()
    const { finishedRetentionSeconds = 0, finishedBodies = false } = await stored.request("GET")
    assert.deepEqual([finishedRetentionSeconds, finishedBodies], expected)
  })
}

it("a worker applies the defaults to an existing queue, and only 0 turns them off", async (test) => {
  const { name, queue, stored } = setUp(test)
  const rateLimit = { messages: 1000, periodSeconds: 1 }
  const seen = []
  await queue.waitUntilReady()
  for (const each of [{ ...defaults, rateLimit }, undefined, { ...defaults, finishedRetentionSeconds: 0 }]) {
    seen.push(await (await runOne(setUp(test, undefined, { name, defaults: each }), "completed")).getState())
  }
  assert.deepEqual([seen, (await stored.request("GET")).rateLimit.messages], [["completed", "completed", "unknown"], 1000])
})

it("without defaults, removeOnComplete is ignored", async (test) => {
  assert.equal(await (await runOne(setUp(test, KEEP_COMPLETED), "completed", { removeOnComplete: true })).getState(), "completed")
})

for (const [title, options, lookUp, expected] of [
  ["getJob()", {}, (queue, job) => queue.getJob(job.id), 1],
  ["getState()", {}, (queue, job) => job.getState(), 1],
  ["a jobId", {}, (queue) => Promise.all([queue.getJob("one"), queue.getJob(randomUUID()), queue.getJob("7".repeat(36))]), 0],
  ["a queue that keeps completed jobs", { defaults }, (queue, job) => queue.getJob(job.id), 0],
]) {
  it(`lookups that find nothing warn ${expected} times for ${title}`, async (test) => {
    const context = setUp(test, undefined, options)
    const job = await runOne(context, "completed", { removeOnComplete: true })
    for (let calls = 0; calls < 2; calls++) await lookUp(context.queue, job)
    assert.equal(warnings(new RegExp(`${context.name}: .* not found.* finishedRetentionSeconds`)), expected)
  })
}

for (const [title, options] of [["drops", {}], ["keeps", { defaults }]]) {
  it(`a queue that ${title} completed jobs is checked once, however many ids are missing`, async (test) => {
    const context = setUp(test, undefined, options)
    const { id } = await runOne(context, "completed", { removeOnComplete: true })
    let requests = 0
    const queue = await proxied(context.open, /^GET .*queues\/[^/]+$/, (request, forward) => {
      requests++
      return forward()
    })
    const countRequests = async () => {
      requests = 0
      await Promise.all(times(5, () => queue.getJob(id)))
      return requests
    }
    assert.equal(await countRequests() - await countRequests(), 1)
  })
}

it("a record without attributes is found", async (test) => {
  const { open, work } = setUp(test, undefined, { defaults })
  const queue = await proxied(open, /^GET .*messages\//, async (request, forward) => {
    const [status, body] = await forward()
    return [status, JSON.stringify({ ...JSON.parse(body), attributes: undefined, body: undefined })]
  })
  const [{ id }] = await Promise.all([queue.add("a", 1), event(work(async () => 7), "completed")])
  assert.deepEqual(pick(await queue.getJob(id), "name data returnvalue"), { name: "default", data: undefined, returnvalue: 7 })
})
