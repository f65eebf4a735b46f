"use strict"

// BullMQ's job schedulers, as entries of the queue's schedules.

const { performance } = require("node:perf_hooks")
const { setTimeout: sleep } = require("node:timers/promises")
const { isDeepStrictEqual } = require("node:util")
const { Job } = require("./job")
const { validName } = require("./options")
const { rejectOptions, unsupported } = require("./unsupported")

/** @import { Store } from "./store" */
/** @typedef {Record<string, any>} Schedule */

// An update replaces the whole list, so another process can undo it with a list that it has read before.
// A process therefore writes back only a fresh list, and checks its entry once such writes have arrived.
const FRESH_MS = 100
const SETTLE_MS = 300
const MAX_READS = 5
const MAX_WRITES = 30
const FIELDS = ["cron", "everySeconds", "timeZone", "body", "attributes", "priority", "overlap"]

/** @type {Map<string, symbol>} The latest unfinished call for each schedule. An earlier one must not undo it. */
const latestCalls = new Map()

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

/** @param {Store} store @returns {Promise<Schedule[]>} */
async function readSchedules({ remote }) {
  for (let reads = 1; ; reads++) {
    const startedAt = performance.now()
    const { schedules } = await remote.describe()
    if (performance.now() - startedAt < FRESH_MS || reads === MAX_READS) return (schedules ?? []).filter((/** @type {Schedule} */ { declared }) => !declared)
  }
}

/** Removes the schedule if there is no `entry`. Resolves with whether it existed. @param {Store} store @param {string} id @param {Schedule} [entry] */
async function setSchedule(store, id, entry) {
  const { remote } = store
  if (remote.settings.schedules !== undefined) throw new TypeError(`queue ${remote.name} has schedules in its settings, which replace its job schedulers`)
  const [name, call] = [validName(id, 64), Symbol()]
  const key = `${remote.url} ${name}`
  /** @type {Schedule | undefined} */
  let original
  latestCalls.set(key, call)

  /** @param {boolean} isFirst */
  async function writeIfNeeded(isFirst) {
    const schedules = await readSchedules(store)
    const stored = schedules.find((schedule) => schedule.name === name)
    if (isFirst) original ??= stored
    const isSuperseded = !isFirst && (latestCalls.get(key) !== call || (stored && !isSame(stored, original)))
    if (isSuperseded || isSame(stored, entry)) return false
    const others = schedules.filter((schedule) => schedule !== stored)
    return remote.request("PATCH", "", { priorities: remote.settings.priorities, schedules: entry ? [...others, { name, ...entry }] : others })
  }

  try {
    for (let writes = 0; await store.inOrder(() => store.retry(() => writeIfNeeded(writes === 0), store.retryMs), `${remote.url} schedules`);) {
      if (++writes === MAX_WRITES) throw new Error(`queue ${remote.name}: other processes keep overwriting the schedule ${name}`)
      await sleep(SETTLE_MS * (1 + Math.random()))
    }
    return original !== undefined
  } finally {
    if (latestCalls.get(key) === call) latestCalls.delete(key)
  }
}

/** In the order of their next runs. @param {Store} store */
async function listSchedulers(store) {
  return (await store.retry(() => readSchedules(store))).map(({ cron, everySeconds, timeZone, nextRunAt, body, ...schedule }) => {
    const { name, data, opts, repeatJobKey } = new Job(store, { messageId: "", body, attributes: { "ezgh.schedule": schedule.name, ...schedule.attributes } })
    const timing = cron ? { pattern: cron, tz: timeZone } : { every: everySeconds * 1000 }
    return { key: repeatJobKey, name, next: Date.parse(nextRunAt), ...timing, template: { data, opts } }
  }).sort((one, other) => one.next - other.next)
}

module.exports = { listSchedulers, setSchedule, timingOf }
