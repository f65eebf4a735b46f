// Each scenario runs on BullMQ 5 and 6, and on the module. If their results differ, it names its row in the manual.

import assert from "node:assert/strict"
import { describe, it } from "node:test"
import { require, times, until } from "../node/helpers.mjs"
import { BULLMQ, HOUR, KEEP_COMPLETED, REFERENCES, dataOf, differences, event, fail, gate, keysOf, ours, pick, runOne, setUp } from "./helpers.mjs"

const YEARLY = { pattern: "0 0 3 29 2 *" }
const EVENTS = ["active", "progress", "failed", "completed", "paused", "resumed", "closing", "closed"]

/** Leaves jobs whose data and id name their state. */
async function fillStates({ queue, work, held }) {
  const add = (state, opts) => queue.add("a", state, { jobId: `is-${state}`, ...opts })
  const failed = await queue.add("a", "failed")
  await add("retrying", { attempts: 2, backoff: 2 * HOUR })
  await add("active")
  await event(work(({ data }) => data === "active" ? held : fail()), "active", 3)
  await add("delayed", { delay: HOUR })
  await add("waiting")
  return [failed.id, "is-retrying", "is-active", "is-delayed", "is-waiting"]
}

async function runOrder({ work }, count) {
  const order = []
  await event(work(async ({ data }) => order.push(data)), "completed", count)
  return order
}

const nextRunOf = async (queue) => new Date((await queue.getJobSchedulers())[0].next)

const SCENARIOS = [{
  title: "events come in order, with one object per attempt",
  async run({ open, work }) {
    const seen = []
    const worker = work(async (job) => {
      job.mark = "marked"
      await job.updateProgress(50)
      return job.attemptsMade < 1 ? fail() : 7
    })
    for (const name of EVENTS) worker.on(name, (job, ...rest) => seen.push([name, job?.attemptsMade, job?.attemptsStarted, job?.mark, ...rest].join()))
    await Promise.all([event(worker, "completed"), open({ defaultJobOptions: { attempts: 3 } }).add("a")])
    await worker.pause()
    await worker.resume()
    await Promise.all([worker.close(), worker.close()])
    return seen
  },
  expected: ["active,0,1,,waiting", "progress,0,1,marked,50", "failed,1,1,marked,TypeError: busy,active", "active,1,2,,waiting",
    "progress,1,2,marked,50", "completed,2,2,marked,7,active", "paused,,,", "resumed,,,", "closing,,,", "closed,,,"],
}, {
  title: "a job has its fields",
  async run(context) {
    const startedAt = Date.now()
    const job = await runOne(context, "completed", { jobId: "zoë", attempts: 2, backoff: 5, delay: 1, removeOnComplete: 9, own: [1] })
    const timestamps = [startedAt - 50, job.timestamp, job.processedOn, job.finishedOn, Date.now()]
    assert.deepEqual(timestamps, timestamps.toSorted())
    assert.deepEqual([job.queueName, job.queueQualifiedName], [context.name, context.queue.qualifiedName])
    assert.ok(job instanceof context.library.Job)
    return { ...pick(job.toJSON(), "id name data opts delay priority progress returnvalue stacktrace"), prefix: job.prefix }
  },
  expected: {
    id: "zoë", name: "a", data: 1, delay: 0, priority: 0, progress: 0, returnvalue: 7, stacktrace: [], prefix: "bull",
    opts: { jobId: "zoë", attempts: 2, backoff: { type: "fixed", delay: 5 }, delay: 1, removeOnComplete: 9, own: [1] },
  },
}, ...["completed", "failed"].flatMap((name) => [{ jobId: "one" }, { deduplication: { id: "one" } }].map((key) => ({
  title: `a listener of ${name} adds the next run with the same ${Object.keys(key)}`,
  async run({ queue, work }) {
    const worker = work(name === "failed" ? fail : async () => {})
    worker.on(name, (job) => job.data < 10 && queue.add(job.name, job.data + 1, job.opts))
    const [[last]] = await Promise.all([event(worker, name, 10), queue.add("a", 1, { ...key, removeOnComplete: true, removeOnFail: true })])
    return [last.data, last.deduplicationId ?? last.id, await queue.getFailedCount()]
  },
  expected: [10, "one", 0],
}))), {
  title: "a duplicate is dropped, and returns the first id",
  async run({ queue }) {
    const jobs = await queue.addBulk([{ jobId: "x" }, { jobId: "x" }, ...times(2, () => ({ deduplication: { id: "x".repeat(2000) } }))]
      .map((opts, data) => ({ name: "a", data, opts })))
    return [new Set(jobs.map(({ id }) => id)).size, dataOf(await queue.getWaiting())]
  },
  expected: [2, [0, 2]],
}, ...Object.entries({ plain: () => ({}), keyed: (index) => index % 7 ? {} : { jobId: `job-${index}` } }).map(([kind, optsOf]) => ({
  title: `close() waits for ${kind} adds, which keep their order and data`,
  versions: [6], // version 5 reads the data later
  async run(context) {
    const data = { index: 0 }
    await context.queue.waitUntilReady()
    for (; data.index < 120; data.index++) context.queue.add("a", data, optsOf(data.index))
    await context.queue.close()
    return [await context.open().count(), await runOrder(context, 120)]
  },
  expected: [120, times(120, (index) => ({ index }))],
})), {
  title: "the DOMException of a timeout is the job's failure",
  run: async (context) => (await runOne(context, "failed", {}, () => Promise.reject(new DOMException("late", "TimeoutError")))).failedReason,
  expected: "late",
}, {
  title: "UnrecoverableError and its subclasses end the attempts",
  async run({ queue, work, library }) {
    const { UnrecoverableError } = library === ours ? require(BULLMQ) : library
    const errors = [new UnrecoverableError("gone"), new class Declined extends UnrecoverableError {}("declined")]
    const seen = []
    const worker = work(({ data }) => Promise.reject(errors[data])).on("failed", (job, error) => seen.push(errors.indexOf(error)))
    await Promise.all([event(worker, "failed", 2), ...times(2, (data) => queue.add("a", data, { attempts: 5, backoff: HOUR }))])
    return [seen, (await queue.getFailed()).map(({ failedReason, attemptsMade }) => `${failedReason} ${attemptsMade}`).sort()]
  },
  expected: [[0, 1], ["declined 1", "gone 1"]],
}, ...[undefined, { priorities: true, finishedRetentionSeconds: 600 }].flatMap((settings) => [{
  title: "jobs are counted, listed and found by state",
  settings,
  async run(context) {
    const { queue, library } = context
    const ids = await fillStates(context)
    const jobs = await Promise.all(ids.map((id) => library.Job.fromId(queue, id)))
    return {
      counts: pick(await queue.getJobCounts(), "active completed delayed failed prioritized waiting"),
      each: await Promise.all([queue.getActiveCount(), queue.getDelayedCount(), queue.getWaitingCount(), queue.getWaitingChildrenCount(),
        queue.getJobCountByTypes("wait", "failed")]),
      lists: (await Promise.all([queue.getActive(), queue.getDelayed(), queue.getFailed(), queue.getWaitingChildren()])).map(dataOf),
      all: (await queue.getJobs()).length,
      states: await Promise.all([...ids, "other"].map((id) => queue.getJobState(id))),
      tests: await Promise.all([jobs[0].isFailed(), jobs[1].isDelayed(), jobs[2].isActive(), jobs[3].isCompleted(), jobs[4].isWaiting()]),
      attempts: jobs.map(({ attemptsMade, failedReason, finishedOn }) => [attemptsMade, failedReason, finishedOn > 0].join()),
    }
  },
  expected: {
    counts: { active: 1, completed: 0, delayed: 2, failed: 1, prioritized: 0, waiting: 1 },
    each: [1, 2, 1, 0, 2],
    lists: [["active"], ["delayed", "retrying"], ["failed"], []],
    all: 5,
    states: ["failed", "delayed", "active", "delayed", "waiting", "unknown"],
    tests: [true, true, true, false, true],
    attempts: ["1,busy,true", "1,busy,false", "0,,false", "0,,false", "0,,false"],
  },
}, {
  title: "all but a running job can be removed",
  settings,
  async run(context) {
    const { queue } = context
    const ids = await fillStates(context)
    const waiting = await queue.getJob("is-waiting")
    await waiting.remove()
    await assert.rejects((await queue.getJob("is-active")).remove(), /not be removed/)
    return [await waiting.getState(), await Promise.all(ids.map((id) => queue.remove(id))), dataOf(await queue.getJobs())]
  },
  expected: ["unknown", [1, 1, 0, 1, 1], ["active"]],
}, {
  title: "drain() spares running, failed and delayed jobs",
  settings,
  async run(context) {
    const { queue } = context
    const left = async () => dataOf(await queue.getJobs()).sort().join()
    await fillStates(context)
    await queue.addBulk(times(230, () => ({ name: "a" })))
    return [await queue.drain().then(left), await queue.drain(true).then(left)]
  },
  expected: ["active,delayed,failed,retrying", "active,failed"],
}]), {
  title: "clean() keeps to its age, limit and type",
  async run(context) {
    const { queue } = context
    await fillStates(context)
    const cleaned = []
    for (const args of [[HOUR, 0, "wait"], [HOUR, 0, "failed"], [0, 0, "active"], [0, 1, "delayed"], [1, 0, "failed"]]) cleaned.push((await queue.clean(...args)).length)
    return [cleaned, await queue.clean(0, 9, "wait"), (await queue.getJobs()).length]
  },
  expected: [[0, 0, 0, 1, 1], ["is-waiting"], 2],
}, {
  title: "a retried job keeps its jobId and priority",
  settings: { priorities: true },
  async run(context) {
    const { queue } = context
    await runOne(context, "failed", { jobId: "one" })
    const [[job], [copy]] = [await queue.getFailed(), await queue.getFailed()]
    await queue.add("a", 2, { priority: 1 })
    await job.retry()
    await queue.add("a", 3, { jobId: "one" })
    return [await copy.getState(), await queue.getJobState("one"), await queue.getFailedCount(), await runOrder(context, 2)]
  },
  expected: ["waiting", "waiting", 0, [1, 2]],
}, {
  title: "getJobs() takes a range",
  async run({ queue }) {
    await queue.addBulk(times(5, (data) => ({ name: "a", data })))
    return Promise.all([[0, 1, true], [1, 2], [-1, -1], [3, -1, true], [0, 0], [7, 9]].map((range) => queue.getJobs(["waiting", "wait"], ...range).then(dataOf)))
  },
  expected: [[0, 1], [3, 2], [0], [3, 4], [4], []],
}, {
  title: "a queue has no global concurrency",
  run: ({ queue }) => queue.getGlobalConcurrency(),
  expected: null,
}, {
  title: "a paused queue keeps its jobs",
  async run(context) {
    const { queue } = context
    await queue.pause()
    await queue.add("a", 1)
    const paused = [await queue.isPaused(), await queue.getWaitingCount()]
    await queue.resume()
    return [paused, await queue.isPaused(), await runOrder(context, 1)]
  },
  expected: [[true, 1], false, [1]],
}, {
  title: "a worker starts, pauses and closes on request",
  async run({ queue, work, held }) {
    const worker = work(({ data }) => data === 1 ? held : null, { autorun: false, concurrency: 2, lockDuration: 60_000 })
    const seen = [worker.isRunning()]
    await Promise.all([event(worker, "ready"), worker.waitUntilReady(), queue.add("a", 1), queue.add("a", 1)])
    const running = worker.on("completed", ({ data }) => seen.push(data)).run()
    await event(worker, "active", 2)
    await assert.rejects(worker.run(), /already running/)
    seen.push(worker.isRunning())
    await Promise.all([worker.pause().then(() => seen.push("paused")), held.open(), running])
    seen.push(worker.isPaused(), await (await queue.add("a", 2)).getState())
    await Promise.all([event(worker, "completed"), worker.resume()])
    await worker.close()
    return [...seen, worker.isRunning()]
  },
  expected: [false, true, 1, 1, "paused", true, "waiting", 2, false],
}, {
  title: "a prefix keeps queues apart",
  async run({ open, work }) {
    const queues = [undefined, "bull", "a.b", "a b", "{a}"].map((prefix) => open({ prefix }))
    await Promise.all(queues.map((queue, data) => queue.add("a", data)))
    const counts = await Promise.all(queues.map((queue) => queue.count()))
    return [counts, (await event(work(async () => {}, { prefix: queues[3].opts.prefix }), "completed"))[0].data]
  },
  expected: [[2, 2, 1, 1, 1], 3],
}, {
  title: "schedulers are stored, run and removed",
  async run({ queue, work }) {
    await Promise.all([queue.upsertJobScheduler("year.end", { ...YEARLY, tz: "Asia/Tokyo" }),
      queue.upsertJobScheduler("tick", { every: 1000 }, { name: "poll", data: 5, opts: { attempts: 3 } })])
    const [job] = await event(work(async () => {}), "completed")
    const next = new Date((await queue.getJobScheduler("year.end")).next).toISOString().slice(5, 16)
    const listed = (await queue.getJobSchedulers()).map(({ key, name, tz, every }) => [key, name, tz, every].join())
    const removed = [await queue.removeJobScheduler("tick"), await queue.removeJobScheduler("tick"), await queue.getJobScheduler("tick")]
    return [job.name, job.data, job.opts.attempts, job.opts.repeat.every, job.repeatJobKey, next, listed, removed]
  },
  expected: ["poll", 5, 3, 1000, "tick", "02-28T18:00", ["year.end,year.end,Asia/Tokyo,", "tick,poll,,1000"], [true, false, undefined]],
}, {
  title: "the list of schedulers has no ids, so a start that removes them by id keeps them",
  async run({ queue }) {
    const removed = []
    for (const key of ["undefined", "a", "a"]) {
      for (const { id } of await queue.getJobSchedulers()) removed.push(await queue.removeJobScheduler(id))
      await queue.upsertJobScheduler(key, YEARLY)
    }
    return [removed, await keysOf(queue)]
  },
  expected: [[false, false, false], ["a", "undefined"]],
}, ...[undefined, null].map((id) => ({
  title: `the id ${id} finds and removes nothing`,
  async run({ queue, library }) {
    await queue.add("a")
    const results = [await queue.getJob(id), await library.Job.fromId(queue, id), await queue.getJobState(id), await queue.remove(id), await queue.removeJobScheduler(id)]
    await assert.rejects(queue.upsertJobScheduler(id, YEARLY), library === ours ? /needs an id/ : Error)
    return [results, await queue.getWaitingCount()]
  },
  expected: [[undefined, undefined, "unknown", 1, false], 1],
})), {
  title: "a scheduler's id can be a number",
  async run({ queue }) {
    await queue.upsertJobScheduler(0, YEARLY)
    await queue.upsertJobScheduler("5", YEARLY)
    const { key, name } = await queue.getJobScheduler(0)
    return [String(key), name, await queue.removeJobScheduler(5), await queue.removeJobScheduler(5), await keysOf(queue)]
  },
  expected: ["0", "0", true, false, ["0"]],
}, {
  title: "a scheduler's id can be empty",
  async run({ queue }) {
    await queue.upsertJobScheduler("", YEARLY, { name: "a" })
    return [await keysOf(queue), await queue.removeJobScheduler(""), await keysOf(queue)]
  },
  expected: [[""], true, []],
}, {
  title: "a scheduler uses the process's time zone",
  async run({ queue }) {
    await assert.rejects((await queue.upsertJobScheduler("a", YEARLY)).remove(), /belongs to a job scheduler/)
    return new Date((await queue.getJobScheduler("a")).next).getUTCHours()
  },
  expected: 2,
}, {
  title: "a completed job is found, unless it has removeOnComplete",
  defaults: KEEP_COMPLETED,
  async run(context) {
    const seen = []
    for (const removeOnComplete of [undefined, 5, true, 0]) {
      const job = await runOne(context, "completed", { removeOnComplete })
      const found = await context.queue.getJob(job.id)
      seen.push([await context.queue.getJobState(job.id), found?.name, found?.data, found?.returnvalue, found?.attemptsMade].join())
    }
    return seen
  },
  expected: ["completed,a,1,7,1", "completed,a,1,7,1", "unknown,,,,", "unknown,,,,"],
}, {
  title: "a repeatable job runs with its data and options",
  versions: [5],
  async run({ open, work }) {
    const queue = open({ settings: { repeatKeyHashAlgorithm: "sha256" } })
    const { repeatJobKey } = await queue.add("tick", 5, { repeat: { every: 1000 }, jobId: "one", attempts: 3, repeatJobKey: "ignored" })
    const [job] = await event(work(async () => {}), "completed", 2)
    assert.deepEqual([job.repeatJobKey, job.id === "one", repeatJobKey === "ignored"], [repeatJobKey, false, false])
    return [job.name, job.data, job.opts.attempts, job.opts.repeat.jobId, await queue.removeRepeatableByKey(repeatJobKey)]
  },
  expected: ["tick", 5, 3, "one", true],
}, {
  title: "another timing or jobId is another repeatable job, unless it has a key",
  versions: [5],
  async run({ queue }) {
    const counts = []
    for (const [repeat, jobId] of [[YEARLY], [YEARLY], [YEARLY, "one"], [{ ...YEARLY, jobId: "one" }], [{ ...YEARLY, tz: "UTC" }], [{ every: HOUR }],
      [{ ...YEARLY, key: "k" }], [{ every: HOUR, key: "k" }]]) {
      await queue.add("a", 1, { repeat, jobId })
      counts.push((await queue.getRepeatableJobs()).length)
    }
    const removed = [await queue.removeRepeatable("a", YEARLY, "one"), await queue.removeRepeatable("a", YEARLY, "one"), await queue.removeRepeatable("a", { key: "k" })]
    return [counts, removed, (await queue.getRepeatableJobs(0, 1)).length]
  },
  expected: [[1, 1, 2, 2, 3, 4, 5, 5], [true, false, true], 2],
}, {
  title: "repeatable jobs are listed as they were given, and removed by those values",
  versions: [5],
  async run({ queue }) {
    for (const repeat of [YEARLY, { ...YEARLY, tz: "Asia/Tokyo" }, { every: 1500 }, { pattern: "*/10 * * * * *", utc: true }]) await queue.add("a", 1, { repeat })
    const seen = []
    for (const { name, pattern, every, tz, id, next } of await queue.getRepeatableJobs()) {
      seen.push(`${pattern} ${every} ${tz} ${next > 0} ${await queue.removeRepeatable(name, { pattern, every, tz }, id)}`)
    }
    return [seen.sort(), await queue.getJobSchedulers()]
  },
  expected: [["*/10 * * * * * null null true true", "0 0 3 29 2 * null Asia/Tokyo true true", "0 0 3 29 2 * null null true true", "null 1500 null true true"], []],
}, {
  title: "the calls for repeatable jobs remove a scheduler",
  versions: [5],
  async run({ queue }) {
    await queue.upsertJobScheduler("old", YEARLY)
    const [{ key }] = await queue.getRepeatableJobs()
    return [key, await queue.removeRepeatableByKey(key), await queue.removeRepeatableByKey(key), await queue.getJobSchedulers()]
  },
  expected: ["old", true, false, []],
}, {
  title: "utc selects the time zone",
  versions: [5],
  async run({ queue }) {
    await queue.upsertJobScheduler("a", { ...YEARLY, utc: true })
    return (await nextRunOf(queue)).getUTCHours()
  },
  expected: 3,
}, {
  title: "a pattern can have steps of seconds",
  async run({ queue }) {
    await queue.upsertJobScheduler("a", { pattern: "*/20 * * * * *" })
    const { next, pattern } = await queue.getJobScheduler("a")
    return [next % 20_000, next <= Date.now() + 20_000, pattern]
  },
  expected: [0, true, "*/20 * * * * *"],
}, ...[[HOUR, "delayed"], [-1, "failed"]].map(([lastDelay, state]) => ({
  title: `a backoff strategy returns 0, and then ${lastDelay}`,
  async run({ queue, work }) {
    const calls = []
    const worker = work(fail, { settings: { backoffStrategy: async (attemptsMade, type, error, job) => {
      calls.push([attemptsMade, type, error, job.data, job.failedReason].join())
      return attemptsMade < 2 ? 0 : lastDelay
    } } })
    const [[job, error]] = await Promise.all([event(worker, "failed", 3), ...[1, 5].map((attempts) => queue.add("a", attempts, { attempts, backoff: { type: "own" } }))])
    return [calls, String(error), await job.getState(), (await queue.getJob(job.id)).failedReason]
  },
  expected: [["1,own,TypeError: busy,5,busy", "2,own,TypeError: busy,5,busy"], "TypeError: busy", state, "busy"],
})), {
  title: "changeDelay() moves a job, which keeps its id, data and options",
  settings: { priorities: true },
  defaults: KEEP_COMPLETED,
  async run({ queue, work }) {
    const job = await queue.add("a", 1, { jobId: "zoë", delay: HOUR, attempts: 3, priority: 2 })
    await job.changeDelay(2 * HOUR)
    await queue.add("a", 2, { jobId: "zoë" })
    const found = await queue.getJob("zoë")
    const delayed = [job.delay, found.delay, await job.getState(), await queue.count()]
    await found.changeDelay(0)
    const [ran] = await event(work(async () => {}), "completed")
    await assert.rejects(job.changeDelay(HOUR), /delayed/)
    return [delayed, ran.id, ran.data, pick(ran.opts, "delay attempts priority"), await found.getState(), await queue.count()]
  },
  expected: [[2 * HOUR, 2 * HOUR, "delayed", 1], "zoë", 1, { delay: HOUR, attempts: 3, priority: 2 }, "completed", 0],
}, {
  difference: "connection",
  async run({ queue, open }) {
    await queue.add("a")
    const count = async () => open({ connection: { url: `${process.env.REDIS_URL}/1` } }).count()
    return count().catch(({ name }) => name)
  },
  expected: 0, here: "Error",
}, {
  difference: "add()",
  run: async ({ queue }) => (await queue.add("a")).id.length,
  expected: 1, here: 36,
}, {
  difference: "add()",
  title: "add() after close()",
  async run({ queue }) {
    await queue.waitUntilReady()
    await queue.close()
    return queue.add("a").then(() => "added", () => "rejected")
  },
  expected: "rejected", here: "added",
}, {
  difference: "jobId",
  async run(context) {
    await runOne(context, "failed", { jobId: "one" })
    return [await context.queue.getJobState("one"), await context.queue.add("a", 2, { jobId: "one" }).then(() => context.queue.count())]
  },
  expected: ["failed", 0], here: ["unknown", 1],
}, {
  difference: "delay",
  run: async (context) => (await runOne(context, "failed", { attempts: 2, backoff: HOUR })).delay,
  expected: HOUR, here: 0,
}, {
  difference: "attempts",
  async run(context) {
    const job = await context.queue.getJob((await runOne(context, "failed")).id)
    await job.retry()
    await assert.rejects(job.retry(), /failed/)
    return [job.opts.attempts, (await event(context.work(async () => {}), "completed"))[0].attemptsMade]
  },
  expected: [0, 2], here: [1, 1],
}, {
  difference: "priority",
  settings: { priorities: true },
  async run(context) {
    const { queue } = context
    await queue.addBulk([1001, 1000, 100, 50, 10, 5, 4, 3, 2, 1, 0].map((priority) => ({ name: "a", data: priority, opts: { priority } })))
    return [await queue.getPrioritizedCount(), (await queue.getPrioritized()).length, (await runOrder(context, 11)).join()]
  },
  expected: [10, 10, "0,1,2,3,4,5,10,50,100,1000,1001"], here: [0, 0, "0,1,2,3,5,4,10,50,100,1000,1001"],
}, ...[undefined, { finishedRetentionSeconds: 600 }].map((settings) => ({
  difference: "removeOnComplete",
  settings,
  async run(context) {
    const { queue } = context
    const { id } = await runOne(context, "completed")
    return [await queue.getJobState(id), (await queue.getJob(id))?.returnvalue, await queue.getCompletedCount(), (await queue.getCompleted()).length]
  },
  expected: ["completed", 7, 1, 1], here: settings ? ["completed", 7, 0, 0] : ["unknown", undefined, 0, 0],
})), {
  difference: "removeOnFail",
  run: (context) => runOne(context, "failed", { removeOnFail: 0 }).then(() => context.queue.getFailedCount()),
  expected: 0, here: 1,
}, {
  difference: "removeOnFail",
  title: "a long failedReason",
  async run(context) {
    const { id, failedReason } = await runOne(context, "failed", {}, () => Promise.reject(new Error("x".repeat(2000))))
    return [failedReason.length, (await context.queue.getJob(id)).failedReason.length]
  },
  expected: [2000, 2000], here: [2000, 990],
}, {
  difference: "removeOnComplete",
  title: "large data and results",
  defaults: KEEP_COMPLETED,
  async run({ queue, work }) {
    let errors = 0
    const worker = work(async () => "x".repeat(1_100_000)).on("error", () => errors++)
    const [{ id }] = await Promise.all([queue.add("a", "x".repeat(17_000)), event(worker, "completed")])
    const { data, returnvalue } = await queue.getJob(id)
    return [data?.length, returnvalue?.length, errors]
  },
  expected: [17_000, 1_100_000, 0], here: [undefined, undefined, 1],
}, {
  difference: "limiter",
  async run({ queue, work }, expected) {
    await queue.addBulk(times(5, () => ({ name: "a" })))
    const worker = work(async () => {}, { concurrency: 5, limiter: { max: 3, duration: HOUR } })
    await event(worker, "completed", expected)
    await worker.close()
    return 5 - await queue.count()
  },
  expected: 3, here: 1,
}, {
  difference: "upsertJobScheduler()",
  run: ({ queue }) => queue.upsertJobScheduler("a", YEARLY).then(() => queue.getDelayedCount()),
  expected: 1, here: 0,
}, {
  difference: "upsertJobScheduler()",
  title: "immediately, and a fraction of a second",
  async run({ queue }) {
    await queue.upsertJobScheduler("a", { ...YEARLY, immediately: true })
    const isDue = await nextRunOf(queue) <= Date.now()
    await queue.upsertJobScheduler("b", { every: 1100 })
    return [isDue, (await queue.getJobScheduler("b")).every]
  },
  expected: [true, 1100], here: [false, 2000],
}, {
  difference: "repeat",
  versions: [5],
  async run({ queue }) {
    await queue.add("a", 1, { repeat: { every: 1500, tz: "UTC" }, jobId: "one" })
    return pick((await queue.getRepeatableJobs())[0], "key id every")
  },
  expected: { key: "eb404f0cf079657e43c4d7cb32840ad9", id: undefined, every: "1500" }, here: { key: "a:one::UTC:1500", id: "one", every: 1500 },
}, {
  difference: "changeDelay()",
  async run(context) {
    const jobs = [await runOne(context, "failed", { jobId: "one", attempts: 2, backoff: HOUR }), await context.queue.add("a", 1, { delay: HOUR })]
    const found = await Promise.all(jobs.map(({ id }) => context.queue.getJob(id)))
    return Promise.all(found.map((job) => job.changeDelay(HOUR).then(() => "changed", ({ name }) => name)))
  },
  expected: ["changed", "changed"], here: ["TypeError", "TypeError"],
}, {
  difference: "emit()",
  async run({ queue, work }) {
    const worker = work(async () => {})
    const [emit, seen] = [worker.emit.bind(worker), []]
    worker.emit = (name, ...args) => seen.push(name) && emit(name, ...args)
    await Promise.all([event(worker, "completed"), queue.add("a")])
    return seen.includes("completed")
  },
  expected: true, here: false,
}, {
  difference: "getJobs()",
  async run(context) {
    await runOne(context, "failed", { attempts: 2, backoff: HOUR })
    await context.queue.add("a", 2, { delay: 2 * HOUR })
    return dataOf(await context.queue.getDelayed())
  },
  expected: [1, 2], here: [2, 1],
}, {
  difference: "updateProgress()",
  async run({ queue, work, held }) {
    const [[job]] = await Promise.all([event(work((job) => job.updateProgress({ step: 1 }).then(() => held)), "progress"), queue.add("a")])
    return (await queue.getJob(job.id)).progress
  },
  expected: { step: 1 }, here: 0,
}, {
  difference: "close(true)",
  async run({ queue, work }) {
    const finish = gate()
    const worker = work(() => finish)
    await Promise.all([event(worker, "active"), queue.add("a")])
    await worker.close(true)
    finish.open()
    await until(() => !worker.isRunning())
    return queue.getActiveCount()
  },
  expected: 1, here: 0,
}, {
  difference: "stalledCounter",
  async run(context) {
    const job = await runOne(context, "completed", { attempts: 2 }, async (job) => job.attemptsMade || job.updateProgress(5).then(fail))
    return [job.stalledCounter, typeof job.token, job.failedReason, job.stacktrace.length, job.progress]
  },
  expected: [0, "string", "busy", 1, 5], here: [undefined, "undefined", undefined, 0, 0],
}]

describe("scenarios", { concurrency: 10 }, () => {
  for (const { difference, title = difference, versions = [5, 6], settings, defaults, run, expected, here = expected } of SCENARIOS) {
    const label = settings ? `${title}, with ${Object.keys(settings)}` : title
    for (const version of versions) {
      const library = require(REFERENCES[version])
      it(`BullMQ ${version}: ${label}`, async (test) => assert.deepEqual(await run(setUp(test, settings, { library }), expected), expected))
    }
    it(`module: ${label}`, async (test) => assert.deepEqual(await run(setUp(test, settings, { defaults }), here), here))
  }
})

it("the manual has the same differences", () => {
  // queue.mjs provokes the race of remove().
  const tested = [...SCENARIOS.filter((scenario) => "here" in scenario).map(({ difference }) => difference), "remove()"]
  assert.deepEqual(new Set(tested), new Set(Object.keys(differences)))
})
