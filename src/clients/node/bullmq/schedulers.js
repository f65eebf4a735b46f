"use strict"

// BullMQ's job schedulers, as entries of the queue's schedules.

const { randomUUID } = require("node:crypto")
const { performance } = require("node:perf_hooks")
const { setTimeout: sleep } = require("node:timers/promises")
const { isDeepStrictEqual } = require("node:util")
const { QueuesError, failedWith } = require("../lib/errors")
const { SCHEDULE_STATE } = require("../lib/remote-queue")
const { Job } = require("./job")
const { validName } = require("./options")
const { logged, warnOnce } = require("./unsupported")

/** @import { RemoteQueue } from "../lib/remote-queue" */
/** @import { Store } from "./store" */
/** @typedef {Record<string, any>} Schedule */

// An update replaces the whole list, so two processes must not edit it together. Reading it back would not help
// against a slow one. Each checks in under this name, and edits only if it then sees no other such check-in.
const EDITOR = { workerId: randomUUID(), name: "job scheduler update" }
// The check-in of a process that has died lasts for a minute.
const MAX_WAIT_MS = 90_000
const QUIET_WAIT_MS = 10_000
const MAX_SCHEDULES = 100
const MAX_REQUEST_KIB = 64
const READ_ONLY = [...SCHEDULE_STATE, "declared", "overridden"]
const FIELDS = ["cron", "everySeconds", "timeZone", "body", "attributes", "priority", "overlap"]

/** @param {Schedule} [one] @param {Schedule} [other] */
const isSame = (one, other) => FIELDS.every((field) => isDeepStrictEqual(one?.[field] || null, other?.[field] || null))

/** The read-only fields grow after a run, so a stored list would no longer fit into a request. @param {Schedule} schedule */
const writableFields = (schedule) => Object.fromEntries(Object.entries(schedule).filter(([field, value]) => value !== null && !READ_ONLY.includes(field)))

/** @param {RemoteQueue} remote @returns {Promise<Schedule[]>} */
const readSchedules = async (remote) => ((await remote.describe()).schedules ?? []).filter((/** @type {Schedule} */ { declared }) => !declared)

/**
 * Applications remove all repeatable jobs at their start. That must spare the schedules from other sources, and work with any key.
 * @param {Store} store
 */
async function readOwnSchedules(store) {
  const { remote } = store
  if (remote.settings.schedules !== undefined) return []
  try {
    return (await store.retry(() => readSchedules(remote))).filter(({ attributes }) => attributes?.["bullmq.scheduler"])
  } catch (error) {
    if (failedWith(error, 403)) warnOnce(`queue ${remote.name}: repeatable jobs are neither listed nor removed, because the key lacks queues.get`)
    else if (!failedWith(error, "queue_not_found")) throw error
    return []
  }
}

/** @param {RemoteQueue} remote @param {Schedule[]} schedules */
async function writeSchedules(remote, schedules) {
  const body = JSON.stringify({ priorities: remote.settings.priorities, schedules })
  await remote.request("PATCH", "", body).catch((error) => {
    const limit = schedules.length > MAX_SCHEDULES ? `${MAX_SCHEDULES} job schedulers`
      : Buffer.byteLength(body) > MAX_REQUEST_KIB * 1024 && `${MAX_REQUEST_KIB} KiB of job schedulers in all, including their data`
    throw limit && failedWith(error, 400, 413) ? new QueuesError(`queue ${remote.name} can have at most ${limit}; see docs/jobs/migrate.md`, error) : error
  })
}

/** Resolves with false if another process is editing the list. @param {RemoteQueue} remote @param {string} name @param {Schedule} [entry] */
async function tryToWrite(remote, name, entry) {
  try {
    const { listed } = await remote.request("POST", "/workers", EDITOR)
    /** @type {{ workers: import("..").WorkerStatus[] }} */
    const { workers } = await remote.request("GET", "/workers")
    if (!listed) throw new Error(`queue ${remote.name}: a job scheduler cannot change while memory or the list of workers is full`)
    if (workers.some((worker) => worker.name === EDITOR.name && worker.workerId !== EDITOR.workerId)) return false
    const others = (await readSchedules(remote)).filter((schedule) => schedule.name !== name).map(writableFields)
    await writeSchedules(remote, entry ? [...others, { name, ...entry }] : others)
    return true
  } finally {
    await remote.request("POST", "/workers", { ...EDITOR, state: "stopped" })
  }
}

/** Removes the schedule if there is no `entry`. Resolves with whether it existed. @param {Store} store @param {string} name @param {Schedule} [entry] */
async function changeSchedule(store, name, entry) {
  const { remote } = store
  if (remote.settings.schedules !== undefined) throw new TypeError(`queue ${remote.name} has schedules in its settings, which replace its job schedulers`)
  const startedAt = performance.now()
  for (let backoffMs = 20; performance.now() - startedAt < MAX_WAIT_MS; backoffMs = Math.min(2 * backoffMs, 2000)) {
    const stored = (await store.retry(() => readSchedules(remote))).find((schedule) => schedule.name === name)
    if (isSame(stored, entry) || await store.retry(() => tryToWrite(remote, name, entry))) return stored !== undefined
    if (performance.now() - startedAt > QUIET_WAIT_MS) {
      warnOnce(`queue ${remote.name}: waiting for another process to change its job schedulers; if it has ended, this takes up to a minute`)
    }
    await sleep(backoffMs * Math.random())
  }
  throw new Error(`queue ${remote.name}: the job scheduler ${name} was not changed, because other processes keep changing theirs`)
}

/** It logs every failure, because applications catch it, expecting "already exists". @param {Store} store @param {() => Promise<boolean>} change */
async function inOrder(store, change) {
  try {
    return await store.inOrder(change, `${store.remote.url} schedules`)
  } catch (/** @type {any} */ error) {
    throw logged(error)
  }
}

/** @param {Store} store @param {string} id @param {Schedule} [entry] */
const setScheduler = (store, id, entry) => inOrder(store, async () => changeSchedule(store, validName(id, 64), entry))

/** @param {Store} store @param {string} id */
const removeOwnScheduler = (store, id) => inOrder(store, async () => {
  const own = (await readOwnSchedules(store)).find(({ attributes }) => attributes["bullmq.scheduler"] === id)
  return own !== undefined && changeSchedule(store, own.name)
})

/** Pairs each schedule with its job, in the order of their next runs. @param {Store} store @param {Schedule[]} schedules */
const withJobs = (store, schedules) => schedules.map((schedule) => ({
  schedule,
  job: new Job(store, { messageId: "", body: schedule.body, attributes: { "ezgh.schedule": schedule.name, ...schedule.attributes } }),
  next: Date.parse(schedule.nextRunAt),
})).sort((one, other) => one.next - other.next)

/** @param {Store} store */
async function listSchedulers(store) {
  return withJobs(store, await store.retry(() => readSchedules(store.remote))).map(({ schedule, job, next }) => {
    const pattern = schedule.cron ?? job.opts.repeat?.pattern
    const timing = pattern ? { pattern, tz: schedule.timeZone } : { every: schedule.everySeconds * 1000 }
    return { key: job.repeatJobKey, name: job.name, next, ...timing, template: { data: job.data, opts: { ...job.opts, repeat: undefined } } }
  })
}

/** The values are as they were given, because removeRepeatable() computes the id from them. @param {Store} store */
async function listRepeatableJobs(store) {
  return withJobs(store, await readOwnSchedules(store)).map(({ job, next }) => {
    const { pattern = null, every = null, tz = null, jobId: id } = job.opts.repeat ?? {}
    return { key: job.repeatJobKey, name: job.name, id, next, pattern, every, tz, endDate: null }
  })
}

module.exports = { listRepeatableJobs, listSchedulers, removeOwnScheduler, setScheduler }
