// How the module stores job schedulers and repeatable jobs among a queue's schedules.

import assert from "node:assert/strict"
import { it } from "node:test"
import { loadCopy, require, stopClock, times } from "../node/helpers.mjs"
import { HOUR, connect, gate, keysOf, logged, pick, proxied, setUp, warnings } from "./helpers.mjs"

const YEARLY = { pattern: "0 3 29 2 *" }

const schedulesOf = async (stored) => (await stored.request("GET")).schedules

it("an unchanged scheduler is not written, and the last call wins", async (test) => {
  const { open, stored } = setUp(test, { priorities: true })
  let writes = 0
  const queue = await proxied(open, /^PATCH/, (request, forward) => forward(writes++))
  const upsert = () => [queue.upsertJobScheduler("a", YEARLY), queue.upsertJobScheduler("b", { every: HOUR }, { opts: { priority: 5000 } })]
  upsert()
  queue.upsertJobScheduler("c", YEARLY)
  queue.removeJobScheduler("c")
  assert.deepEqual(await Promise.all([keysOf(queue), queue.close().then(() => writes)]), [["a", "b"], 4])
  await Promise.all([...upsert(), queue.removeJobScheduler("c")])
  assert.deepEqual([writes, (await stored.request("GET")).schedules.map(({ name, overlap }) => `${name} ${overlap}`)], [4, ["a skip", "b skip"]])
})

it("queue.remove() warns that a scheduler stays", async (test) => {
  const { queue } = setUp(test)
  await queue.remove((await queue.upsertJobScheduler("a", YEARLY)).id)
  assert.deepEqual(await keysOf(queue), ["a"])
  assert.match(logged.join(), /does not remove a job scheduler/)
})

it("a scheduler without tz follows a change of the process's time zone", async (test) => {
  const { queue } = setUp(test)
  const original = process.env.TZ
  test.after(() => { process.env.TZ = original })
  for (const zone of ["Asia/Tokyo", "Europe/Paris"]) {
    process.env.TZ = zone
    await queue.upsertJobScheduler("a", YEARLY)
    assert.equal((await queue.getJobScheduler("a")).tz, zone)
  }
})

it("a slow process overwrites no other's scheduler", async (test) => {
  const { name, open, queue, stored } = setUp(test)
  const [hasRead, mayWrite] = [gate(), gate()]
  let checks = 0
  const slow = await proxied(open, /^PATCH/, (request, forward) => {
    hasRead.open()
    return mayWrite.then(forward)
  })
  loadCopy()
  const fast = await proxied(() => new (require("ngx-queues/bullmq").Queue)(name), /^GET .*workers$/, (request, forward) => {
    if (++checks === 3) mayWrite.open()
    return forward()
  })
  await Promise.all([slow.upsertJobScheduler("a", YEARLY), hasRead.then(() => fast.upsertJobScheduler("b", YEARLY)).then(mayWrite.open)])
  assert.deepEqual([await keysOf(queue), await stored.workers()], [["a", "b"], []])
})

it("a scheduler's wait for another process is limited", async (test) => {
  const advance = stopClock(test)
  const { open, stored } = setUp(test)
  await stored.request("POST", "/workers", { workerId: "other", name: "job scheduler update" })
  const queue = await proxied(open, /^GET .*workers$/, (request, forward) => forward().finally(() => advance(45)))
  await assert.rejects(queue.upsertJobScheduler("a", YEARLY), /was not changed/)
  assert.equal(warnings(new RegExp(`${queue.name}: waiting for another process`)), 1)
})

it("an unchanged repeatable job is not written, and its listed values remove it", async (test) => {
  let writes = 0
  const queue = await proxied(setUp(test).open, /^PATCH/, (request, forward) => forward(writes++))
  const earlier = logged.length
  for (let starts = 0; starts < 2; starts++) await queue.add("a.b", 1, { repeat: YEARLY, jobId: "zoë", repeatJobKey: "other" })
  const [job] = await queue.getRepeatableJobs()
  assert.deepEqual([writes, job.key, logged.slice(earlier)], [1, "a.b:zoë:::0 3 29 2 *", []])
  assert.ok(await queue.removeRepeatable(job.name, pick(job, "pattern every tz"), job.id))
})

it("timings are converted, and each loss has one warning", async (test) => {
  const { queue, stored } = setUp(test)
  const repeats = [{ every: 1 }, { every: 1500, immediately: true }, { pattern: "* * * * * *" }, { pattern: "*/5 * * * *" }, { ...YEARLY, utc: true, tz: "Asia/Tokyo" }]
  for (const repeat of repeats) await queue.add("a", 1, { repeat, deduplication: { id: "d" } })
  assert.deepEqual((await schedulesOf(stored)).map(({ everySeconds, timeZone }) => everySeconds ?? timeZone), [1, 2, 1, "Europe/Berlin", "Asia/Tokyo"])
  assert.deepEqual([/rounded up/, /"repeat.immediately"/, /"deduplication" has no effect/].map(warnings), [1, 1, 1])
})

it("the calls for repeatable jobs leave other schedules as they are", async (test) => {
  const { queue, stored } = setUp(test, { priorities: true })
  await queue.waitUntilReady()
  await stored.request("PATCH", "", { schedules: [{ name: "other", cron: YEARLY.pattern, catchUpSeconds: 60, priority: 3, body: "text" }] })
  const before = await schedulesOf(stored)
  queue.upsertJobScheduler("own", YEARLY)
  assert.deepEqual([(await queue.getRepeatableJobs()).map(({ key }) => key), await keysOf(queue)], [["own"], ["other", "own"]])
  assert.deepEqual(await Promise.all([queue.removeRepeatableByKey("other"), queue.removeRepeatable("a", { key: "other" }), queue.removeRepeatableByKey("own")]), [false, false, true])
  assert.deepEqual([await schedulesOf(stored), await queue.removeJobScheduler("other")], [before, true])
})

it("those calls find nothing with schedules in the settings, or without queues.get", async (test) => {
  const { name, open, queue } = setUp(test)
  await queue.upsertJobScheduler("a", YEARLY)
  for (const other of [await connect("QUEUES_KEY", "key-to-send", open), setUp(test, { schedules: [] }, { name }).queue]) {
    assert.deepEqual([await other.getRepeatableJobs(), await other.removeRepeatableByKey("a"), await other.removeRepeatable("a", { key: "a" })], [[], false, false])
  }
  assert.deepEqual([await keysOf(queue), warnings(new RegExp(name)), warnings(/lacks queues\.get/)], [["a"], 1, 1])
})

it("nor do they need the permission to create the queue", async (test) => {
  const { open, queue, stored } = setUp(test)
  await queue.waitUntilReady()
  const reader = await connect("QUEUES_KEY", "key-to-count", open)
  await stored.request("DELETE")
  assert.deepEqual(await reader.getRepeatableJobs(), [])
})

for (const [count, bytes, limit] of [[100, 1, /at most 100 job schedulers/], [92, 600, /at most 64 KiB of job schedulers/]]) {
  it(`a full list of ${count} names its limit, and can still change`, async (test) => {
    const { queue, stored } = setUp(test)
    await stored.request("PATCH", "", { schedules: times(count, (index) => ({ name: `s${index}`, cron: YEARLY.pattern, body: "1".repeat(bytes) })) })
    await assert.rejects(queue.upsertJobScheduler("more", YEARLY, { data: "x".repeat(5000) }), limit)
    await queue.upsertJobScheduler("s0", YEARLY)
    assert.deepEqual([await queue.removeJobScheduler("s1"), (await keysOf(queue)).length, warnings(limit)], [true, count - 1, 1])
  })
}
