"use strict"

// BullMQ's job schedulers, as entries of the queue's schedules.

const { randomUUID } = require("node:crypto")
const { performance } = require("node:perf_hooks")
const { setTimeout: sleep } = require("node:timers/promises")
const { isDeepStrictEqual } = require("node:util")
const { Job } = require("./job")
const { validName } = require("./options")
const { rejectOptions, unsupported, warnOnce } = require("./unsupported")

/** @import { RemoteQueue } from "../lib/remote-queue" */
/** @import { Store } from "./store" */
/** @typedef {Record<string, any>} Schedule */

// An update replaces the whole list, so two processes must not edit it together. Reading it back would not help
// against a slow one. Each checks in under this name, and edits only if it then sees no other such check-in.
const EDITOR = { workerId: randomUUID(), name: "job scheduler update" }
// The check-in of a process that has died lasts for a minute.
const MAX_WAIT_MS = 90_000
const QUIET_WAIT_MS = 10_000
const FIELDS = ["cron", "everySeconds", "timeZone", "body", "attributes", "priority", "overlap"]

/** @param {Schedule} [one] @param {Schedule} [other] */
const isSame = (one, other) => FIELDS.every((field) => isDeepStrictEqual(one?.[field] || null, other?.[field] || null))

/** @param {import("./options").Options} repeat */
function timingOf({ pattern, every, tz, ...others }) {
  rejectOptions(others, "repeat.")
  if (!pattern === !every) throw new TypeError('a job scheduler needs either "pattern" or "every"')
  if (every % 1000) throw unsupported('option "repeat.every" with a fraction of a second')
  if (every) return { everySeconds: every / 1000, timeZone: "UTC" }
  const fields = pattern.trim().split(/\s+/)
  if (fields.length === 6 && !/^0+$/.test(fields.shift())) throw unsupported('cron field for seconds, unless it is 0; use "every"')
  return { cron: fields.join(" "), timeZone: tz || Intl.DateTimeFormat().resolvedOptions().timeZone }
}

/** @param {RemoteQueue} remote @returns {Promise<Schedule[]>} */
const readSchedules = async (remote) => ((await remote.describe()).schedules ?? []).filter((/** @type {Schedule} */ { declared }) => !declared)

/** Resolves with false if another process is editing the list. @param {RemoteQueue} remote @param {string} name @param {Schedule} [entry] */
async function tryToWrite(remote, name, entry) {
  try {
    const { listed } = await remote.request("POST", "/workers", EDITOR)
    /** @type {{ workers: import("..").WorkerStatus[] }} */
    const { workers } = await remote.request("GET", "/workers")
    if (!listed) throw new Error(`queue ${remote.name}: a job scheduler cannot change while memory or the list of workers is full`)
    if (workers.some((worker) => worker.name === EDITOR.name && worker.workerId !== EDITOR.workerId)) return false
    const others = (await readSchedules(remote)).filter((schedule) => schedule.name !== name)
    await remote.request("PATCH", "", { priorities: remote.settings.priorities, schedules: entry ? [...others, { name, ...entry }] : others })
    return true
  } finally {
    await remote.request("POST", "/workers", { ...EDITOR, state: "stopped" })
  }
}

/** Removes the schedule if there is no `entry`. Resolves with whether it existed. @param {Store} store @param {string} id @param {Schedule} [entry] */
async function setSchedule(store, id, entry) {
  const { remote } = store
  if (remote.settings.schedules !== undefined) throw new TypeError(`queue ${remote.name} has schedules in its settings, which replace its job schedulers`)
  const name = validName(id, 64)
  return store.inOrder(async () => {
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
  }, `${remote.url} schedules`)
}

/** In the order of their next runs. @param {Store} store */
async function listSchedulers(store) {
  return (await store.retry(() => readSchedules(store.remote))).map(({ cron, everySeconds, timeZone, nextRunAt, body, ...schedule }) => {
    const { name, data, opts, repeatJobKey } = new Job(store, { messageId: "", body, attributes: { "ezgh.schedule": schedule.name, ...schedule.attributes } })
    const timing = cron ? { pattern: cron, tz: timeZone } : { every: everySeconds * 1000 }
    return { key: repeatJobKey, name, next: Date.parse(nextRunAt), ...timing, template: { data, opts: { ...opts, repeat: undefined } } }
  }).sort((one, other) => one.next - other.next)
}

module.exports = { listSchedulers, setSchedule, timingOf }
