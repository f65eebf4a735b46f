// How the Node.js package limits, combines and orders concurrent calls.

import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import { it } from "node:test"
import { setImmediate, setTimeout as sleep } from "node:timers/promises"
import { Queue, QueuesError, jobsIn, loadCopy, newQueue, require, settle, startProxy, stopClock, times, until } from "./helpers.mjs"

const { limiterOf } = require("../../../src/clients/node/lib/limiter")
const FULL = [429, '{"error": "queue_full"}']

let sockets = 0
let requests = 0
subscribe("net.client.socket", () => sockets++)
subscribe("http.client.request.start", () => requests++)

/** A queue whose sends pass through `handle`. */
async function proxiedQueue(handle, settings) {
  const url = await startProxy((request, forward) => request.url.endsWith("/messages") ? handle(request, forward) : forward())
  const queue = newQueue({ url }, settings)
  await queue.configure()
  return queue
}

it("5,000 concurrent sends, and gets and cancels, take 32 connections", async () => {
  const name = randomUUID()
  const sent = await Promise.all(times(5000, (index) => new Queue(name).send("a", index)))
  const queue = new Queue(name)
  assert.equal((await queue.request("GET")).totals.sent, 5000)

  const jobs = await Promise.all(times(100, (index) => queue.get(sent[index * 49].messageId)))
  assert.deepEqual(jobs.map(({ data }) => data), times(100, (index) => index * 49))
  await Promise.all(jobs.map(({ messageId }, index) => queue.cancel(index % 2 ? messageId : { key: messageId })))
  assert.equal(sockets, 32)
})

it("one queue's burst holds up no call to another", async () => {
  const [busy, other] = [newQueue(), newQueue()]
  const [{ messageId }] = await Promise.all([busy.send("a"), other.configure()])
  for (const callBusy of [() => busy.send("a", "x".repeat(5000)), () => busy.get(messageId)]) {
    const paths = []
    const record = ({ request }) => paths.push(request.path)
    subscribe("http.client.request.start", record)
    await Promise.all([...times(100, callBusy), other.send("a"), other.get(messageId), other.cancel({ key: "k" })])
    unsubscribe("http.client.request.start", record)
    assert.deepEqual(paths.flatMap((path, index) => path.includes(other.name) ? [index] : []), [33, 35, 37])
  }
})

it("queues take turns, and each keeps its order", async () => {
  const limiter = limiterOf("turns")
  const started = []
  await Promise.all([...times(32, () => "a0"), "a1", "a2", "a3", "a4", "b1", "b2", "c1"]
    .map((name) => limiter.run(async () => started.push(name), undefined, name[0])))
  assert.deepEqual(started.slice(32), ["a1", "b1", "c1", "a2", "b2", "a3", "a4"])
})

it("ten senders that each await their send share a request", async () => {
  const queue = newQueue()
  await queue.configure()
  requests = 0
  await Promise.all(times(10, async () => {
    for (let job = 0; job < 20; job++) await queue.send("a")
  }))
  assert.ok(requests >= 20 && requests <= 0.25 * 200, `${requests} requests`)
})

it("only small jobs with the same key and settings are combined", async () => {
  const sizes = []
  const url = await startProxy(({ body }, forward) => sizes.push(jobsIn(body)) && forward())
  const queue = newQueue()
  await queue.configure()
  const open = (connection, settings) => new Queue(queue.name, settings, { url, ...connection })
  const results = await settle([open(), open({ key: "qk_wrong" }), open({}, { maxBacklog: 99 }), open({ idempotency: false })]
    .map((each) => each.send("a")))
  assert.deepEqual(results.map(({ status }) => status), [undefined, 401, undefined, undefined])
  await Promise.all(times(4, () => open().send("a", "é".repeat(1500))))
  assert.deepEqual(sizes, [1, 1, 1, 1, 2, 2])
})

for (const [title, responses, expected] of [
  ["is split after a 403", [[403, ""]], [3, 1, 1, 1]],
  ["is split after a 413", [[413, ""]], [3, 1, 1, 1]],
  ["is split if the queue is full", [FULL], [3, 1, 1, 1]],
  ["stays whole after another 429", [[429, ""]], [3, 3]],
  ["stays whole if it may be stored", [[502, ""], FULL], [3, 3, 3]],
  ["is then still split after a 400", [[502, ""], [400, ""]], [3, 3, 1, 1, 1]],
  ["is split if an earlier 503 had no effect", [[503, "", { "Queues-Outcome": "rejected" }], FULL], [3, 3, 1, 1, 1]],
]) {
  it(`a batch ${title}`, async () => {
    const sizes = []
    const queue = await proxiedQueue(({ body }, forward) => responses[sizes.push(jobsIn(body)) - 1] ?? forward())
    await Promise.all(times(3, () => queue.send("a")))
    assert.deepEqual(sizes, expected)
  })
}

it("each failed call has its own error, with its caller's frame", async () => {
  const queue = newQueue({ key: "qk_wrong" })
  const id = randomUUID()
  const calls = [["send", "a"], ["send", "b"], ["sendMany", [{ name: "a" }]], ["get", id], ["result", id], ["result", "1"],
    ["cancel", { key: "k" }], ["configure"], ["request", "GET"]]
  async function application(queue, [method, argument]) {
    await queue[method](argument)
  }
  const errors = await settle([...calls.map((call) => application(queue, call)), application(newQueue(), ["result", id])])
  for (const { stack } of errors) assert.match(stack, /^(Queues|Job)Error: .* application \(/s)
  assert.notEqual(errors[0], errors[1])
})

it("calls in their backoff hold up no other", async () => {
  const limiter = limiterOf("backoff")
  let isFull = true
  const full = times(32, () => limiter.run(async () => {
    if (isFull) throw new QueuesError("", { code: "queue_full", status: 429 })
  }))
  await Promise.all([...full, limiter.run(async () => { isFull = false })])
})

it("a call that has waited in a healthy burst keeps its retries", async (test) => {
  const advance = stopClock(test)
  const limiter = limiterOf("burst")
  let attempts = 0
  await Promise.all([...times(32, () => limiter.run(async () => advance(1))), limiter.run(async () => {
    if (++attempts < 3) throw new QueuesError("", { code: "connection_failed" })
  })])
})

it("if the server is silent, waiting calls fail together, and later ones try again", async (test) => {
  const advance = stopClock(test)
  const limiter = limiterOf("silent")
  const open = []
  const errors = settle(times(1000, () => limiter.run(() => new Promise((_, reject) => open.push(reject)))))
  for (let timeouts = 0; timeouts < 2; timeouts++) {
    await until(() => open.length === 32)
    advance(10)
    for (const reject of open.splice(0)) reject(new QueuesError("", { code: "connection_failed" }))
  }
  assert.ok((await errors).every(({ code }) => code === "connection_failed"))
  assert.match((await errors)[999].message, /was not sent/)

  advance(1)
  const later = limiter.run(async () => 1)
  advance(10) // a blocked event loop
  assert.equal(await later, 1)
})

it("the calls of one key do not each wait for a full queue", async (test) => {
  let attempts = 0
  const queue = await proxiedQueue(() => {
    if (attempts++ === 0) advance(10)
    return FULL
  })
  const advance = stopClock(test)
  const errors = await settle(times(5, () => Promise.all([queue.send("a", 1, { key: "k" }), queue.cancel({ key: "k" })])))
  assert.deepEqual(errors.map(({ code }) => code), times(5, () => "queue_full"))
  assert.equal(attempts, 10)
})

it("two copies of the package keep one order", async () => {
  const queue = newQueue()
  const copy = new (loadCopy().Queue)(queue.name)
  assert.equal((await Promise.all([queue.send("a", 1, { key: "k" }), copy.cancel({ key: "k" })]))[1], true)
})

it(`random calls, lost responses and reloads, with seed ${process.env.SEED}`, async () => {
  const generator = (state) => (below) => (state = state * 48_271 % 2_147_483_647) % below
  const [random, randomFault] = [1, 2].map((offset) => generator(process.env.SEED % 1e9 + offset))
  const seen = new Set()
  const faults = { lost: 0, late: [] }
  // Only first attempts are disturbed, so that no call runs out of retries.
  const disturb = async ({ headers: { "idempotency-key": key } }, forward) => {
    const fault = seen.size < seen.add(key).size ? randomFault(12) : -1
    await sleep(randomFault(4))
    if (fault === 0) return forward().then(() => { faults.lost++ })
    return fault === 1 ? faults.late.push(forward) && [504, ""] : forward()
  }
  const standard = await proxiedQueue(disturb)
  const fifo = await proxiedQueue(disturb, { kind: "fifo", finishedRetentionSeconds: 0 })

  const plain = []
  const byKey = new Map()
  const byGroup = times(8, () => [])
  const ids = new Map()
  const calls = []
  for (let number = 0; number < 600; number++) {
    const [kind, group] = [random(4), random(8)]
    const key = `k${random(20)}`
    const [queue, options] = [[standard, {}], [standard, { key }], [fifo, { groupId: `${group}` }], [fifo, { groupId: `${group}` }]][kind]
    const data = { number }
    if (random(25) === 0) {
      calls.push(assert.rejects(queue.send("a", data, { ...options, priority: 10 }), { field: "priority" }))
    } else if (options.key && random(4) === 0) {
      const existed = byKey.delete(key)
      calls.push(queue.cancel({ key }).then((result) => assert.equal(result, existed)))
    } else {
      calls.push(queue.send("a", data, options).then(({ messageId }) => ids.set(number, messageId)))
      if (options.key) byKey.set(key, number)
      else (options.groupId ? byGroup[group] : plain).push(number)
    }
    data.number = "changed after the call"
    if (number % 200 === 100) process.kill(process.env.NGINX_PID, "SIGHUP")
    if (random(6) === 0) await (random(2) ? sleep(random(20)) : setImmediate())
  }
  await Promise.all(calls)
  await Promise.all(faults.late.map((forward) => forward()))
  assert.ok(faults.lost > 0 && faults.late.length > 0)

  const stored = async (queue) => {
    const messages = []
    for (let page = {}; page.nextPageToken || !page.messages; messages.push(...page.messages)) {
      page = await queue.request("GET", `/messages?limit=100${page.messages ? `&pageToken=${page.nextPageToken}` : ""}`)
    }
    return messages.map((message) => ({ ...message, ...JSON.parse(message.body) }))
  }
  const [inStandard, inFifo] = [await stored(standard), await stored(fifo)]
  const numbers = (messages) => messages.map(({ number }) => number)
  inFifo.sort((a, b) => a.seq - b.seq)
  assert.deepEqual(numbers(inStandard).sort(), [...plain, ...byKey.values()].sort())
  assert.deepEqual(times(8, (group) => numbers(inFifo.filter(({ groupId }) => groupId === `${group}`))), byGroup)
  for (const { number, messageId } of [...inStandard, ...inFifo]) assert.equal(ids.get(number), messageId)
  assert.equal((await standard.request("GET")).totals.sent + inFifo.length, ids.size)
})
