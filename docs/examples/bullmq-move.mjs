// Moves a queue's waiting, delayed and interrupted jobs from Redis, in an application that has the switch. See docs/jobs/migrate.md.
// It names each job, flow and scheduler that stays behind, and then exits with 1. Failed jobs stay without a report.
// If an unfinished job of the new queue has the same jobId, the old job is dropped as its duplicate.
// In a monorepo, copy it into a package that depends on bullmq.
//
//     REDIS_URL=redis://… node bullmq-move.mjs QUEUE [PREFIX]

import { createHash } from "node:crypto"
import { createRequire } from "node:module"

/** @import { Job } from "bullmq-original" */
/** @typedef {{ key: string, name: string, id?: string, pattern?: string, every?: number | string, tz?: string }} Scheduler */

const bullmq = await import("bullmq").catch((cause) => {
  if (cause.code !== "ERR_MODULE_NOT_FOUND") throw cause
  throw new Error(`bullmq is not installed for ${process.argv[1]}, as in the root of a pnpm workspace; `
    + "copy this script into a package that depends on bullmq, and run it there", { cause })
})
// With pnpm, only the switch can load the original.
const requireInSwitch = createRequire(createRequire(import.meta.url).resolve("bullmq"))

// The key that BullMQ computes for a repeatable job
const COMPUTED_KEY = /^[\da-f]{32,}$|(:.*){4}/
const LONGER_THAN_MD5 = /^[\da-f]{33,}$/

/** Older versions of BullMQ ignore the option `url`, and would read the Redis on localhost. @param {string} url */
function connectionTo(url) {
  if (url.startsWith("/")) return { path: url }
  if (/^[^/]+:\d+(\/\d+)?$/.test(url)) url = `redis://${url}` // ioredis also accepts HOST:PORT
  if (!/^rediss?:/.test(url) || !URL.canParse(url)) throw new Error("set REDIS_URL to a redis:// or rediss:// URL, or to a socket's path")
  const { protocol, hostname, port, pathname, username, password } = new URL(url)
  return {
    url, host: hostname.replace(/[[\]]/g, ""), port: Number(port || 6379), db: Number(pathname.slice(1)),
    username: decodeURIComponent(username), password: decodeURIComponent(password), ...protocol === "rediss:" && { tls: {} },
  }
}

const [name, prefix = "bull"] = process.argv.slice(2)
const options = { connection: connectionTo(process.env.REDIS_URL ?? ""), prefix }
if (!name) throw new Error("pass the queue's name")
if (!("settings" in bullmq)) throw new Error("install the switch first")
/** @type {typeof import("bullmq-original")} */
const { Queue: OldQueue } = requireInSwitch("bullmq-original")
const [old, queue] = [new OldQueue(name, options), new bullmq.Queue(name, options)]
const redis = await (old.client ?? old.backend.client)

/** @param {string} problem */
function report(problem) {
  console.error(problem)
  process.exitCode = 1
}

/** @param {Scheduler} scheduler */
const timingOf = ({ pattern, every }) => String(pattern || every)

/** BullMQ 5 hashes the key that a repeatable job has here. @param {Scheduler} before @param {Scheduler} now */
const hasSameKey = (before, now) => [now.key, createHash("md5").update(now.key).digest("hex")].includes(before.key)

/** Schedulers with chosen ids can differ in nothing else, such as one per user. @param {Scheduler} before @param {Scheduler} now */
const isSameRepeatable = (before, now) =>
  COMPUTED_KEY.test(before.key) && before.name === now.name && timingOf(before) === timingOf(now) && (!before.tz || before.tz === now.tz)
  && (!now.id || LONGER_THAN_MD5.test(before.key))

async function reportMissingSchedulers() {
  /** @type {Scheduler[]} */
  let missing = (await (old.getJobSchedulers?.() ?? old.getRepeatableJobs())).filter(Boolean)
  if (missing.length === 0) return
  // The second list has the timings as the application gave them.
  const unmatched = new Map([...await queue.getJobSchedulers(), ...await queue.getRepeatableJobs()].map((each) => [each.key, each]))
  for (const matches of [hasSameKey, isSameRepeatable]) {
    missing = missing.filter((before) => {
      const match = [...unmatched.values()].find((now) => matches(before, now))
      unmatched.delete(match?.key)
      return !match
    })
  }
  for (const each of missing) report(`the new queue lacks the scheduler ${each.key} (job ${each.name}, ${timingOf(each)}); create it if you still need it`)
}

/** @param {Job} job */
async function belongsToFlow(job) {
  return job.parent || Object.values(await job.getDependenciesCount()).some(Boolean) || job.isWaitingChildren()
}

/** A worker that ends without close() leaves its jobs active, and their locks expire. @param {Job} job */
async function isLocked(job) {
  return await redis.get(`${old.toKey(job.id)}:lock`) !== null
}

/** After changeDelay() or a failure, only the job's score has its due time, above 12 other bits. @param {Job} job */
async function remainingDelay(job) {
  const score = await redis.zscore(old.toKey("delayed"), job.id)
  return Math.max(Math.floor(Number(score) / 4096) - Date.now(), 0)
}

/** Returns the options of the job's copy, or nothing if the new queue's scheduler adds its own. Throws if the job must stay. @param {Job} job */
async function optionsOfCopy(job) {
  const isActive = await job.isActive()
  const delay = await remainingDelay(job)
  if ((job.repeatJobKey || job.opts.prevMillis) && !isActive && !job.attemptsMade) {
    // The new scheduler has usually sent this run too, so it does not change the exit status.
    if (delay === 0) console.error(`the due run ${job.id} (${job.name}) was skipped; add it if the new scheduler has not run it`)
    return undefined
  }
  if (await belongsToFlow(job)) throw new Error("it belongs to a flow")
  if (isActive && await isLocked(job)) throw new Error("it may still be running; stop the old workers, and repeat this after their lockDuration")

  // An interrupted or retrying run of a scheduler becomes a plain job.
  const opts = { ...job.opts, repeat: undefined, prevMillis: undefined, timestamp: undefined }
  return { ...opts, jobId: opts.deduplication ? undefined : job.id, delay, priority: job.priority ?? opts.priority }
}

/** Resolves with whether the queue was running. */
async function pauseNewQueue() {
  const wasRunning = !await queue.isPaused()
  if (wasRunning) await queue.pause()
  const resume = `new (require("bullmq").Queue)(${JSON.stringify(name)}, ${JSON.stringify({ prefix })}).resume()`
  console.error(`the new queue is now paused, like the old one. To resume it, run:\n  node -e '${resume.replaceAll("'", "\\u0027")}'`)
  return wasRunning
}

async function moveJobs() {
  let mustPause = await old.isPaused()
  let hasPaused = false
  let added = 0
  for (const job of await old.getJobs(["active", "waiting", "prioritized", "delayed", "waiting-children"], 0, -1, true)) {
    const reportJob = (/** @type {Error} */ error) => report(`${job.id} (${job.name}) was not moved: ${error.message}`)
    const opts = job && await optionsOfCopy(job).catch(reportJob)
    if (!opts) continue
    if (mustPause) {
      hasPaused = await pauseNewQueue().catch((cause) => {
        throw new Error(`nothing was moved, because the old queue is paused, and pausing the new one failed: ${cause.message}`, { cause })
      })
      mustPause = false
    }
    try {
      await queue.add(job.name, job.data, opts)
      added++
      await job.remove()
    } catch (/** @type {any} */ error) {
      reportJob(error)
    }
  }
  console.log(`jobs added to the new queue: ${added}`)
  if (hasPaused && added === 0) {
    await queue.resume()
    console.error("the new queue was resumed, because it rejected every job")
  }
}

await moveJobs().catch((error) => report(error.message))
await reportMissingSchedulers().catch((error) => report(`the schedulers were not compared: ${error.message}`))
await old.close()
