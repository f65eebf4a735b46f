// The Node.js package's arguments, errors and logs.

import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { describe, it } from "node:test"
import { inspect } from "node:util"
import * as exported from "../../../src/clients/node/index.js"
import { PACKAGE, Postpone, Queue, Worker, loggerTo, newQueue, require, start, startProxy, until } from "./helpers.mjs"

const { QUEUES_KEY, QUEUES_URL, TMPDIR } = process.env

/** Calls a method of the queue in another process, and blocks this one. @param {exported.Queue} queue @param {string} call */
const callSync = (queue, call, env = process.env) =>
  execFileSync(process.execPath, ["-e", `new (require(process.argv[1]).Queue)("${queue.name}").${call}`, PACKAGE], { env })

it("import and require share their classes", () => {
  const required = require(PACKAGE)
  assert.deepEqual(Object.keys(required).sort(), ["JobError", "PermanentError", "Postpone", "Queue", "QueuesError", "Worker"])
  for (const name of Object.keys(required)) assert.equal(exported[name], required[name])
})

it("configure() removes a setting although another one is null", async () => {
  const queue = newQueue({}, { retryPolicy: { delaysSeconds: [5] }, maxBacklog: 9 })
  await queue.configure()
  await new Queue(queue.name, { retryPolicy: null, maxBacklog: null }).configure()
  const { retryPolicy, maxBacklog } = await queue.request("GET")
  assert.deepEqual({ retryPolicy, maxBacklog }, { retryPolicy: null, maxBacklog: 9 })
})

it("bad arguments are named", async () => {
  const queue = newQueue()
  const run = () => {}
  for (const [call, message] of [
    [() => new Queue("a/b"), /queue name "a\/b"/],
    [() => new Queue("a", { url: QUEUES_URL }), /third argument/],
    [() => newQueue({ host: "a" }), /unknown option "host"/],
    [() => newQueue({ url: "localhost:1" }).send("a"), /QUEUES_URL/],
    [() => newQueue({ project: "a" }).send("a"), /QUEUES_PROJECT/],
    [() => queue.send({ userId: 7 }), /job name/],
    [() => queue.send("a", run), /function cannot be converted/],
    [() => queue.send("a", 1, { delaySeconds: NaN }), /delaySeconds must not be NaN/],
    [() => queue.send("a", 1, { deliverAt: new Date("") }), /deliverAt must not be Invalid Date/],
    [() => queue.get(123), /messageId/],
    [() => queue.result("a", { timeout: 1 }), /unknown option "timeout"/],
    [() => queue.request("POST", "pause"), /start with "\/"/],
    [() => new Worker("a", {}), /takes a Queue/],
    [() => new Worker([queue, { queue, weight: 1 }], {}), /all queues or to none/],
    [() => new Worker(queue, run), /the name "\*"/],
    [() => new Worker(queue, new Map([["a", run]])), /plain object/],
    [() => new Worker(queue, { a: { run, retries: 1 } }), /unknown option "retries" of handler "a"/],
    [() => new Worker(queue, {}, { concurrency: "2" }), /concurrency .* string 2/],
    [() => new Postpone("1"), /string 1/],
    [() => new Postpone(NaN), /NaN/],
    [() => new Postpone(43_201), /43200/],
  ]) await assert.rejects(async () => call(), message)
})

it("a request whose timeout outlasts the time for retries is still repeated", async () => {
  const { retry } = require("../../../src/clients/node/lib/retry")
  let requests = 0
  const request = () => Promise.reject(new exported.QueuesError(`request ${++requests}`, { code: "connection_failed" }))
  await assert.rejects(retry(request, 0), /request 2/)
})

it("the key can be in a file with comments", async () => {
  const queue = newQueue()
  writeFileSync(`${TMPDIR}/node.key`, `# a comment\n${QUEUES_KEY}\n`)
  callSync(queue, 'send("a")', { ...process.env, QUEUES_KEY: "", QUEUES_KEY_FILE: `${TMPDIR}/node.key` })
  assert.equal((await queue.request("GET")).counts.visible, 1)
})

it("a job that is lost to a blocked event loop is reported with that cause", async () => {
  const queue = newQueue()
  const block = () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000)
    callSync(queue, 'request("POST", "/messages/receive", { waitSeconds: 20 })')
  }
  await queue.send("block")
  await assert.rejects(new Worker(queue, { block }, { visibilityTimeoutSeconds: 1 }).drain(), /event loop was blocked/)
})

describe("concurrently", { concurrency: true }, () => {
  it("no object shows the key or a receipt handle", async () => {
    const queue = newQueue({ key: QUEUES_KEY })
    const objects = [queue, await queue.send("a", 1, { priority: 99 }).catch((error) => error),
      await newQueue({ key: `${QUEUES_KEY}\n1` }).send("a").catch((error) => error)]
    const worker = new Worker(queue, { a: (job) => objects.push(job, worker) })
    await queue.send("a")
    await worker.drain()
    assert.equal(objects.length, 5)
    assert.doesNotMatch(inspect(objects, { depth: null, showHidden: true }), new RegExp(`${QUEUES_KEY}|receiptHandle`))
  })

  it("any thrown value becomes a reason", async () => {
    const queue = newQueue()
    for (const [thrown, reason] of [[undefined, /undefined/], [{ code: 7 }, /code: 7/], ["\ud800\0 text", /text/], ["é".repeat(1e6), /éé/]]) {
      const { messageId } = await queue.send("a", null, { attempts: 1 })
      await assert.rejects(new Worker(queue, { a() { throw thrown } }).drain(), { cause: thrown })
      await assert.rejects(queue.result(messageId), { state: "deadLettered", lastFailure: reason })
    }
  })

  it("so does an error whose message is not a string", async (test) => {
    const queue = newQueue({ logger: loggerTo([]) })
    const error = Object.assign(new Error(), { message: { __proto__: null, code: 7 } })
    const { messageId } = await queue.send("a", null, { attempts: 1 })
    start(test, new Worker(queue, { a() { throw error } }))
    await assert.rejects(queue.result(messageId), { lastFailure: /code: 7/ })
  })

  it("a property of every object is not a handler", async () => {
    const queue = newQueue()
    await queue.send("constructor")
    await assert.rejects(new Worker(queue, {}).drain(), /no handler/)
  })

  it("an unknown name has the reason that the server matches, and is escaped in the log", async (test) => {
    const lines = []
    const queue = newQueue({ logger: loggerTo(lines) })
    const [{ messageId }] = await queue.sendMany([{ name: "App\\Zoë" }, { name: "a\nb\x1b[31m\x9b\u2028" }])
    start(test, new Worker(queue, {}))
    await until(async () => (await queue.request("GET")).counts.retrying === 2)
    assert.equal((await queue.get(messageId)).lastFailure, 'worker: App\\Zoë: Error: this worker has no handler for "App\\Zoë"')
    assert.match(lines.join(), /job (a\\nb\\u001b\[31m\\u009b\\u2028) .* no handler for "\1"/)
  })

  it("a handler that ignores its signal keeps its slot, but not its job", async (test) => {
    const queue = newQueue()
    const [stuck, next] = await queue.sendMany([{ name: "stuck" }, { name: "next" }])
    let finish, job
    const run = (running) => new Promise((resolve) => { [job, finish] = [running, resolve] })
    start(test, new Worker(queue, { stuck: { run, timeoutSeconds: 0.01, delaysSeconds: [600] }, next: () => 1 }, { onError() {} }))

    await until(async () => (await queue.get(stuck.messageId)).state === "retrying")
    assert.equal(job.signal.reason.name, "TimeoutError")
    assert.equal((await queue.get(next.messageId)).state, "visible")
    finish()
    assert.equal(await queue.result(next.messageId), 1)
    assert.equal((await queue.get(stuck.messageId)).state, "retrying")
  })

  it("stop() gives up on such a handler", async (test) => {
    const queue = newQueue()
    const { messageId } = await queue.send("stuck")
    let signal
    const worker = start(test, new Worker(queue, { stuck: (job) => new Promise(() => { signal = job.signal }) }, { shutdownSeconds: 0 }))

    await until(() => signal)
    await assert.rejects(worker.run(), /already running/)
    await worker.stop()
    assert.equal(signal.reason.name, "AbortError")
    assert.equal((await queue.get(messageId)).receiveCount, 0)
  })

  for (const [name, onError] of [["by default", undefined], ["if onError rejects", () => Promise.reject(new Error("no tracker"))]]) {
    it(`a failure is logged with its stack and cause ${name}`, async (test) => {
      const lines = []
      const queue = newQueue({ logger: loggerTo(lines) })
      start(test, new Worker(queue, { a() { throw new Error("outer", { cause: new Error("inner") }) } }, { onError }))
      const { messageId } = await queue.send("a", null, { attempts: 1 })
      await assert.rejects(queue.result(messageId), { state: "deadLettered" })
      assert.match(lines.join(), /^job a .*outer\n +at .*inner/s)
    })
  }

  it("a proxy's 404 page is a wrong URL at the start, and an outage later", async (test) => {
    let hasBackend = false
    const url = await startProxy((request, forward) => hasBackend ? forward() : [404, "no backend"])
    const lines = []
    const queue = newQueue({ url, logger: loggerTo(lines) })
    const worker = new Worker(queue, { cut() { hasBackend = false }, next: () => 1 })
    await assert.rejects(worker.run(), { status: 404, code: "invalid_response" })

    hasBackend = true
    const [cut, next] = await queue.sendMany([{ name: "cut" }, { name: "next" }])
    start(test, worker)
    await until(() => lines.length > 0)
    hasBackend = true
    assert.equal(await queue.result(next.messageId), 1)
    assert.equal((await queue.get(cut.messageId)).state, "acknowledged")
  })
})
