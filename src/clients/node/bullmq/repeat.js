"use strict"

// Converts BullMQ's repeat options, which job schedulers and repeatable jobs share.

const { logged, rejectOptions, unsupported, warnOnce } = require("./unsupported")

/** @import { Options } from "./options" */

/** @param {number} everySeconds */
const interval = (everySeconds) => ({ everySeconds, timeZone: "UTC" })

/** Returns the timing fields of a schedule. @param {Options} repeat */
function timingOf({ pattern, every, tz, utc, immediately, ...others }) {
  rejectOptions({ ...others, key: null, jobId: null }, "repeat.")
  if (!pattern === !every) throw logged(new TypeError('a job scheduler needs either "pattern" or "every"'))
  if (immediately) warnOnce('the option "repeat.immediately" has no effect: the first run is at the next regular time')
  if (every % 1000) warnOnce('the option "repeat.every" is rounded up to whole seconds')
  if (every) return interval(Math.ceil(every / 1000))

  const fields = pattern.trim().split(/\s+/)
  const [stepsInSeconds, step = 1] = /^\*(?:\/(\d+))?(?: \*){5}$/.exec(fields.join(" ")) ?? []
  if (stepsInSeconds && 60 % Number(step) === 0) return interval(Number(step))
  if (fields.length === 6 && !/^0+$/.test(fields.shift())) throw unsupported(`seconds in the pattern ${JSON.stringify(pattern)}; use 0, or "every"`)
  return { cron: fields.join(" "), timeZone: tz || (utc ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone) }
}

/**
 * The id of a repeatable job's scheduler. It is stored, so its form must never change.
 * @param {string} name @param {Options} repeat @param {string} [jobId]
 */
const repeatKeyOf = (name, repeat, jobId) =>
  String(repeat.key || `${name || "default"}:${jobId || repeat.jobId || ""}::${repeat.tz || ""}:${repeat.pattern || repeat.every}`)

module.exports = { repeatKeyOf, timingOf }
