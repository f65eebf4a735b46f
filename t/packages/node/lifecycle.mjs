// The Node.js package inside an application: aborts, shutdowns, async contexts, copies and fake timers.

import assert from "node:assert/strict"
import { AsyncLocalStorage } from "node:async_hooks"
import { once } from "node:events"
import { describe, it } from "node:test"
import timers from "node:timers/promises"
import * as helpers from "./helpers.mjs"

const { PermanentError, Worker, loadCopy, loggerTo, newQueue, start, startProxy, times, until } = helpers
const sleep = timers.setTimeout

/** Returns a Worker class whose waits after an abort last until the test ends them. */
function controlWaits(test) {
  const waits = new Map()
  const { mock } = test.mock.method(timers, "setTimeout", (ms) => new Promise((resolve) => waits.set(ms, resolve)))
  const { Worker } = loadCopy()
  mock.restore()
  const elapse = async (ms) => {
    await until(() => waits.has(ms))
    waits.get(ms)()
    waits.delete(ms)
    await timers.setImmediate()
  }
  return { Worker, elapse }
}

const isPending = (promise) => Promise.race([promise.then(() => false), sleep(400, true)])

it("send() and drain() work under fake timers, which control a handler's timeout", async (test) => {
  const queue = newQueue()
  test.mock.timers.enable()
  await queue.send("a")
  const run = () => test.mock.timers.tick(600_000)
  await assert.rejects(new Worker(queue, { a: { run, timeoutSeconds: 600 } }).drain(), { name: "TimeoutError" })
})

describe("concurrently", { concurrency: true }, () => {
  it("a shutdown returns a job at its abort, warns, and waits for the cleanup", async (test) => {
    const lines = []
    const queue = newQueue({ logger: loggerTo(lines) })
    const { messageId } = await queue.send("long\n")
    let finish
    const run = () => new Promise((resolve) => { finish = resolve })
    const worker = start(test, new (controlWaits(test).Worker)(queue, { "*": run }, { shutdownSeconds: 0 }))

    await until(() => finish)
    const stopped = worker.stop()
    await until(async () => (await queue.get(messageId)).state === "visible")
    assert.match(lines.join(), new RegExp(`^job long\\\\n .${messageId}. outlasted the shutdown`))
    assert.ok(await isPending(stopped))
    finish()
    await stopped
    assert.equal((await queue.get(messageId)).state, "visible")
  })

  it("a handler that outlasts its abort is logged until it returns", async (test) => {
    const lines = []
    const queue = newQueue({ logger: loggerTo(lines) })
    const { messageId } = await queue.send("stuck", null, { attempts: 1 })
    const { Worker, elapse } = controlWaits(test)
    let finish
    const run = () => new Promise((resolve) => { finish = resolve })
    start(test, new Worker(queue, { stuck: { run, timeoutSeconds: 0.001 } }, { onError() {} }))

    await elapse(5000)
    await elapse(60_000)
    finish()
    await elapse(60_000)
    assert.equal(lines.length, 2)
    assert.match(lines[1], new RegExp(`^job stuck .${messageId}. still runs .*timed out`))
  })

  it("stop() waits for onError, whose outcome a second call does not change", async (test) => {
    const queue = newQueue({}, { redrivePolicy: null })
    const calls = []
    const onError = (error, job) => new Promise((finish) => calls.push({ job, finish }))
    await queue.send("a")
    const worker = start(test, new Worker(queue, { a() { throw new PermanentError() } }, { onError, shutdownSeconds: 600 }))

    await until(() => calls.length === 2)
    assert.deepEqual(calls.map(({ job }) => [job.outcome, job.signal.aborted]), [["deadLettered", false], ["unknown", false]])
    const stopped = worker.stop()
    assert.ok(await isPending(stopped))
    for (const { finish } of calls) finish()
    await stopped
  })

  it("but not beyond shutdownSeconds", async (test) => {
    const lines = []
    const queue = newQueue({ logger: loggerTo(lines) })
    let isCalled
    await queue.send("unknown")
    const worker = start(test, new Worker(queue, {}, { onError: () => new Promise(() => { isCalled = true }), shutdownSeconds: 0.5 }))
    await until(() => isCalled)
    await worker.stop()
    await until(() => /onError outlasted/.test(lines.join()))
  })

  it("onError can await stop(), and run() still waits for it", async () => {
    const queue = newQueue()
    await queue.sendMany(times(2, () => ({ name: "unknown" })))
    let ended = 0
    const onError = () => sleep(1).then(() => worker.stop()).then(() => sleep(10)).then(() => ended++)
    const worker = new Worker(queue, {}, { onError, concurrency: 2, shutdownSeconds: 600 })
    await worker.run()
    assert.equal(ended, 2)
  })

  for (const [method, kind] of [["run", "standard"], ["run", "fifo"], ["drain", "standard"]]) {
    it(`each ${kind} job starts in the context of ${method}()`, async () => {
      const queue = newQueue({}, { kind, finishedRetentionSeconds: 0 })
      const storage = new AsyncLocalStorage()
      const seen = []
      const a = (job) => {
        seen.push(storage.getStore())
        storage.enterWith(job.id)
      }
      const worker = new Worker(queue, { a }, { concurrency: 0 })
      await queue.sendMany(times(12, () => ({ name: "a", groupId: kind === "fifo" ? "g" : undefined })))
      storage.run("worker", () => worker[method]())
      await sleep(1)
      storage.run("request", () => { worker.concurrency = 4 })
      await until(() => seen.length === 12)
      await worker.stop()
      assert.deepEqual(seen, times(12, () => "worker"))
    })
  }

  it("two copies recognize each other's errors and queues", async () => {
    const copy = loadCopy()
    const names = ["JobError", "PermanentError", "Postpone", "QueuesError"]
    for (const name of names) {
      class Subclass extends helpers[name] {}
      const error = new copy[name](1, {})
      assert.deepEqual(names.filter((each) => error instanceof helpers[each]), [name])
      assert.deepEqual([error, new Subclass(1, {}), null].map((each) => each instanceof Subclass), [false, true, false])
      assert.ok(!(Object.assign(new Error(), { name }) instanceof copy[name]))
    }

    const queue = newQueue()
    const { messageId } = await queue.send("a")
    await assert.rejects(new copy.Worker(queue, { a() { throw new PermanentError() } }).drain())
    assert.equal((await queue.get(messageId)).state, "deadLettered")
  })

  it("result() ends with its signal: before, during and between requests", async () => {
    const id = crypto.randomUUID()
    await assert.rejects(newQueue().result(id, { signal: AbortSignal.abort(new Error("gone")) }), /^Error: gone/)
    for (const response of [once(new EventTarget(), "never"), [503, ""], [200, '{"attributes": {}}']]) {
      const controller = new AbortController()
      const url = await startProxy(() => sleep(20).then(() => controller.abort(new Error("gone"))) && response)
      const result = newQueue({ url }).result(id, { signal: controller.signal, timeoutSeconds: 600 })
      await assert.rejects(Promise.race([result, sleep(20_000, null, { ref: false })]), /^Error: gone/)
    }
  })
})
