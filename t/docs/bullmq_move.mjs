// docs/examples/bullmq-move.mjs, in an application that has the switch over BullMQ 5 or 6. adoption.t runs this file.

import assert from "node:assert/strict"
import { exec, spawnSync } from "node:child_process"
import { cpSync, symlinkSync } from "node:fs"
import { dirname } from "node:path"
import { describe, it } from "node:test"
import { PACKAGE, require } from "../packages/node/helpers.mjs"
import { HOUR, KEEP_COMPLETED, REFERENCES, dataOf, pick, runOne, setUp } from "../packages/bullmq/helpers.mjs"

const YEARLY = { pattern: "0 0 3 29 2 *" }

const example = (name) => new URL(`../../docs/examples/${name}`, import.meta.url)
const redisOf = (queue) => queue.client ?? queue.backend.client

/** Leaves the next job active, as a worker does that ends without close(). */
async function abandonNext({ queue, work }, { isLocked }) {
  const job = await work(null, { lockDuration: HOUR }).getNextJob("token")
  if (!isLocked) await (await redisOf(queue)).del(`${queue.toKey(job.id)}:lock`)
}

it("in a folder without bullmq, the error says where to run the script", () => {
  const cwd = `${process.env.TMPDIR}/workspace`
  cpSync(example("bullmq-move.mjs"), `${cwd}/bullmq-move.mjs`)
  const { status, stderr } = spawnSync(process.execPath, ["bullmq-move.mjs", "mail"], { cwd, encoding: "utf8" })
  assert.equal(status, 1)
  assert.match(stderr, /^Error: bullmq is not installed for \S*workspace.*copy this script into a package that depends on bullmq/m)
})

for (const [version, folder] of Object.entries(REFERENCES)) {
  const library = require(folder)
  const cwd = `${process.env.TMPDIR}/application-${version}`
  cpSync(example("bullmq-switch"), `${cwd}/node_modules/bullmq`, { recursive: true })
  cpSync(example("bullmq-move.mjs"), `${cwd}/bullmq-move.mjs`)
  symlinkSync(dirname(require.resolve(`${folder}/package.json`)), `${cwd}/node_modules/bullmq-original`)
  symlinkSync(dirname(PACKAGE), `${cwd}/node_modules/ngx-queues`)

  const run = (command) => new Promise((resolve) => exec(command, { cwd }, (error, stdout, output) => resolve({ status: error?.code ?? 0, output })))

  const setUpBoth = (test) => {
    const old = setUp(test, undefined, { library })
    return { old, ...setUp(test, undefined, { name: old.name }), move: (variables = "") => run(`${variables} node bullmq-move.mjs ${old.name}`) }
  }

  describe(`BullMQ ${version}`, { concurrency: 2 }, () => {
    it("interrupted jobs move, and neither failed jobs nor existing schedulers are reported", async (test) => {
      const { old, queue, stored, move } = setUpBoth(test)
      await runOne(old, "failed")
      await old.queue.add("a", "interrupted")
      await abandonNext(old, { isLocked: false })
      await old.queue.upsertJobScheduler("report", { ...YEARLY, immediately: true }, { data: "run" })
      await abandonNext(old, { isLocked: false })
      await queue.upsertJobScheduler("report", YEARLY)
      const { status, output } = await move()
      assert.equal(status, 0, output)
      assert.deepEqual(dataOf(await queue.getWaiting()), ["interrupted", "run"])
      assert.deepEqual(await old.queue.getJobCounts("active", "failed"), { active: 0, failed: 1 })
      assert.deepEqual([await queue.isPaused(), (await stored.request("GET")).schedules.length], [false, 1])
    })

    it("a rescheduled job and a scheduler's retry keep their due time, and a due run is named", async (test) => {
      const { old, queue, move } = setUpBoth(test)
      await old.queue.upsertJobScheduler("retried", { ...YEARLY, immediately: true }, { data: "retry", opts: { attempts: 2, backoff: 5 * HOUR } })
      await (await old.work(null, { lockDuration: HOUR }).getNextJob("token")).moveToFailed(new Error("failed"), "token")
      await old.queue.upsertJobScheduler("due", { ...YEARLY, immediately: true })
      await (await old.queue.add("a", "rescheduled", { delay: 30 * HOUR, timestamp: Date.now() - 20 * HOUR })).changeDelay(2 * HOUR)
      for (const id of ["retried", "due"]) await queue.upsertJobScheduler(id, YEARLY)
      const { status, output } = await move()
      assert.deepEqual([status, output.match(/\(\w+\) was skipped/g)], [0, ["(due) was skipped"]], output)
      assert.deepEqual((await queue.getDelayed()).map(({ data, delay }) => `${data} ${Math.round(delay / HOUR)}`).sort(), ["rescheduled 2", "retry 5"])
    })

    it("locked jobs and flows are named, and do not pause the new queue", async (test) => {
      const { name, old, queue, move } = setUpBoth(test)
      for (const jobId of ["locked", "unreadable"]) {
        await old.queue.add("a", 1, { jobId })
        await abandonNext(old, { isLocked: jobId === "locked" })
      }
      await (await redisOf(old.queue)).hset(`${old.queue.toKey("unreadable")}:lock`, { wrong: "type" })
      const flows = new library.FlowProducer({ connection: { url: process.env.REDIS_URL } })
      await flows.add({ name: "parent", queueName: name, children: [{ name: "child", queueName: name }] })
      await Promise.all([flows.close(), old.queue.pause()])
      const { status, output } = await move()
      for (const line of [/^locked .* still be running/m, /^unreadable .* not moved/m, /\(parent\) .* flow/, /\(child\) .* flow/]) assert.match(output, line)
      assert.deepEqual([status, await queue.count(), await queue.isPaused(), output.includes("paused")], [1, 0, false, false])
    })

    if (version !== "5") return

    it("each missing scheduler and repeatable job is named", async (test) => {
      const { old, queue, move } = setUpBoth(test)
      for (const [each, user] of [[old.queue, "user-1"], [queue, "user-2"]]) {
        await each.upsertJobScheduler(user, YEARLY, { name: "sync" })
        await each.add("poll", 1, { repeat: YEARLY, jobId: "kept" })
        await each.add("rounded", 1, { repeat: { every: HOUR + 1 }, jobId: each === queue ? undefined : user })
        await each.add("digest", 1, { repeat: YEARLY, jobId: user })
        await each.add("report", 1, { repeat: each === queue ? YEARLY : { every: HOUR } })
      }
      const { repeatJobKey } = await old.queue.add("poll", 1, { repeat: YEARLY, jobId: "lost" })
      const { status, output } = await move()
      assert.deepEqual([status, output.match(/(?<=\(job )\w+/g).sort(), output.includes(repeatJobKey)], [1, ["digest", "poll", "report", "sync"], true])
    })

    it("a pause moves with the jobs, but only once", async (test) => {
      const { old, queue, stored, move } = setUpBoth(test)
      await old.queue.pause()
      await old.queue.addBulk([{ name: "a" }, { name: "rejected", opts: { lifo: true } }])
      const { output } = await move()
      assert.deepEqual([await queue.isPaused(), await queue.count()], [true, 1])
      assert.deepEqual(pick(await stored.request("GET"), "finishedRetentionSeconds finishedBodies"), KEEP_COMPLETED)
      await run(/node -e .*/.exec(output)[0])
      assert.deepEqual([(await move()).status, await queue.isPaused()], [1, false])
    })

    it("REDIS_URL can lack its scheme, as in ioredis", async (test) => {
      const { old, queue, move } = setUpBoth(test)
      await old.queue.add("a")
      const { status, output } = await move(`REDIS_URL=${new URL(process.env.REDIS_URL).host}`)
      assert.deepEqual([status, await queue.count(), await old.queue.count()], [0, 1, 0], output)
    })

    it("nothing moves if the pause fails", async (test) => {
      const { old, queue, move } = setUpBoth(test)
      await Promise.all([old.queue.pause(), old.queue.addBulk([{ name: "a" }, { name: "b" }]), queue.waitUntilReady()])
      const { status, output } = await move("QUEUES_KEY=key-to-move")
      assert.match(output, /nothing was moved.*queues\.pause/)
      assert.deepEqual([status, await queue.count(), await old.queue.count()], [1, 0, 2])
    })
  })
}
