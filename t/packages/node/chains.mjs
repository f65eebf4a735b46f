// Which sends have the receipt handle of a running job.

import assert from "node:assert/strict"
import { EventEmitter, once } from "node:events"
import { describe, it } from "node:test"
import { Queue, Worker, loadCopy, newQueue, settle, start, startRecorder, times, until } from "./helpers.mjs"

/** Runs one job, and returns its handle. */
async function runJob({ url, handles }, handler) {
  const queue = newQueue({ url })
  await queue.send("job", "job")
  await new Worker(queue, { job: handler }).drain()
  return handles.at(-1)
}

describe("a handler's send", { timeout: 50_000 }, () => {
  it("has its job's handle, however it is made", async () => {
    const recorder = await startRecorder()
    const { url } = recorder
    const [plain, fifo] = [newQueue({ url }), newQueue({ url }, { kind: "fifo", finishedRetentionSeconds: 0 })]
    const ways = {
      single: (data) => plain.send("a", data),
      bulk: (data) => plain.sendMany(times(11, () => ({ name: "a", data }))),
      keyed: (data) => plain.send("a", data, { key: "k" }),
      fifo: (data) => fifo.send("a", data, { groupId: "g" }),
      request: (data) => plain.request("post", "/messages?maxMessages=20", { body: JSON.stringify(data) }),
      timer: (data) => new Promise((resolve) => { setTimeout(() => resolve(plain.send("a", data)), 1) }),
      otherSpelling: (data) => new Queue(plain.name, {}, { url: `${url.toUpperCase()}/`, idempotency: false }).send("a", data),
      otherCopy: (data) => new (loadCopy().Queue)(plain.name, {}, { url }).send("a", data),
    }
    const handle = await runJob(recorder, async () => {
      for (const [name, send] of Object.entries(ways)) await send(name)
      await plain.request("POST", "/messages/delete", { keys: ["k"] })
    })
    for (const name in ways) assert.deepEqual(recorder.handlesOf(name), [handle], name)
    assert.deepEqual(recorder.othersWithHandle, [])
  })

  it("has none for another URL or project", async () => {
    const [own, other] = [await startRecorder(), await startRecorder()]
    await runJob(own, async () => {
      await newQueue({ url: other.url }).send("a", "port")
      await newQueue({ url: own.url, project: "o/other" }).send("a", "project")
      await settle([newQueue({ url: `${own.url}/prefix` }).send("a", "prefix")])
    })
    assert.deepEqual([other.handlesOf("port"), own.handlesOf("project"), own.handlesOf("prefix")], times(3, () => [undefined]))
  })

  it("has none after the handler has ended, unless it has started before", async () => {
    for (const fails of [false, true]) {
      let hasEnded = false
      const recorder = await startRecorder((data) => data.includes("unawaited") && !hasEnded)
      const queue = newQueue({ url: recorder.url })
      const [events, calls] = [new EventEmitter(), []]
      await settle([runJob(recorder, () => {
        calls.push(queue.send("a", "unawaited"), once(events, "end").then(() => queue.send("a", "late")))
        if (fails) throw new Error("failed")
      })])
      hasEnded = true
      events.emit("end")
      await Promise.all(calls)
      assert.deepEqual([recorder.handlesOf("unawaited"), recorder.handlesOf("late")], [recorder.handles, [undefined]])
    }
  })

  it("keeps its handle when another job ends, whose callbacks then have none", async (test) => {
    const recorder = await startRecorder()
    const [queue, next] = times(2, () => newQueue({ url: recorder.url }))
    const events = new EventEmitter()
    const [{ messageId }] = await queue.sendMany([{ name: "short", data: 1 }, { name: "long", data: 2 }])
    const sendLater = (data) => once(events, "send").then(() => next.send("a", data))
    const calls = []
    const handlers = { short: () => void calls.push(sendLater("ended")), long: () => calls[calls.push(sendLater("running")) - 1] }
    start(test, new Worker(queue, handlers, { concurrency: 2 }))
    await queue.result(messageId)
    await until(() => calls.length === 2)
    events.emit("send")
    await Promise.all(calls)
    assert.deepEqual([recorder.handlesOf("ended"), recorder.handlesOf("running")], [[undefined], [recorder.handles[1]]])
  })

  it("shares its request only with those of jobs, and keeps its FIFO order", async (test) => {
    const recorder = await startRecorder()
    const { url, sends } = recorder
    const [jobs, plain, fifo] = [newQueue({ url }), newQueue({ url }), newQueue({ url }, { kind: "fifo", finishedRetentionSeconds: 0 })]
    await Promise.all([plain.configure(), fifo.configure(), jobs.sendMany(times(2, (index) => ({ name: "a", data: index })))])
    const events = new EventEmitter()
    const sendBoth = async (data) => {
      await once(events, "send")
      await Promise.all([plain.send("a", `plain ${data}`), fifo.send("a", data, { groupId: "g" })])
    }
    const calls = [sendBoth("first")]
    start(test, new Worker(jobs, { a: () => calls[calls.push(sendBoth("job")) - 1] }, { concurrency: 2 }))
    await until(() => calls.length === 3)
    calls.push(sendBoth("last"))
    sends.length = 0
    events.emit("send")
    await Promise.all(calls)

    const requests = sends.map(({ data, handle }) => [data.join(), recorder.handles.includes(handle)])
    assert.deepEqual(requests.filter(([data]) => data.startsWith("plain")).sort(), [["plain first,plain last", false], ["plain job,plain job", true]])
    assert.deepEqual(requests.filter(([data]) => !data.startsWith("plain")), [["first", false], ["job,job", true], ["last", false]])
  })

  it("keeps its handle when a rejected batch is split", async () => {
    const recorder = await startRecorder()
    const queue = newQueue({ url: recorder.url })
    const handle = await runJob(recorder, () => settle([queue.send("a", "valid"), queue.send("a", "invalid", { priority: 1 })]))
    assert.ok(recorder.sends.some(({ data }) => data.join() === "valid"))
    assert.deepEqual(recorder.handlesOf("valid"), [handle])
  })

  it("gives no handle to onError", async (test) => {
    const recorder = await startRecorder()
    const queue = newQueue({ url: recorder.url })
    await queue.send("a", "job")
    const a = { attempts: 1, timeoutSeconds: 0.01, run: () => until(() => recorder.handlesOf("onError").length > 0) }
    start(test, new Worker(queue, { a }, { onError: () => queue.send("b", "onError", { delaySeconds: 600 }) }))
    await until(() => recorder.handlesOf("onError").length > 0)
    assert.deepEqual(recorder.handlesOf("onError"), [undefined])
  })
})
