"use strict"

const { MAX_ATTEMPTS, MAX_DELAY_SECONDS, checkInteger, checkNumber, checkOptions } = require("./limits")

/** @typedef {{ run?: (job: import("./job").Job) => unknown, attempts: number, delaysSeconds: readonly number[], timeoutSeconds?: number }} Handler */

/** @type {Handler} Also applies to a job without a handler. */
const DEFAULTS = { attempts: 10, delaysSeconds: [10, 60, 300, 1800, 7200] }

/** @param {string} name @param {import("..").Handler} handler @returns {Handler} */
function readHandler(name, handler) {
  const owner = `handler "${name}"`
  const options = typeof handler === "function" ? { run: handler } : handler
  if (typeof options?.run !== "function") throw new TypeError(`${owner} must be a function, or have the function "run"`)
  checkOptions(owner, options, ["run", "attempts", "delaysSeconds", "timeoutSeconds"])

  const { run, attempts = DEFAULTS.attempts, delaysSeconds = DEFAULTS.delaysSeconds, timeoutSeconds } = options
  checkInteger(`attempts of ${owner}`, attempts, 1, MAX_ATTEMPTS)
  if (!delaysSeconds?.length) throw new TypeError(`delaysSeconds of ${owner} must be a non-empty array`)
  for (const delay of delaysSeconds) checkNumber(`delaysSeconds of ${owner}`, delay, 0, MAX_DELAY_SECONDS)
  if (timeoutSeconds !== undefined) checkNumber(`timeoutSeconds of ${owner}`, timeoutSeconds, 0.001, MAX_DELAY_SECONDS)
  return { run, attempts, delaysSeconds, timeoutSeconds }
}

/** @param {import("..").Handlers} handlers */
function readHandlers(handlers) {
  // A Map's entries and a class's methods are not the object's own fields.
  if (typeof handlers !== "object" || !handlers || (Object.keys(handlers).length === 0 && handlers.constructor?.name !== "Object")) {
    throw new TypeError('the handlers must be a plain object that maps job names to functions; the name "*" matches all other jobs')
  }
  return new Map(Object.entries(handlers).map(([name, handler]) => [name, readHandler(name, handler)]))
}

/** @param {Handler} handler @param {number} attempt */
function retryDelaySeconds({ delaysSeconds }, attempt) {
  const delay = delaysSeconds[Math.min(attempt, delaysSeconds.length) - 1]
  return Math.min(Math.round(delay * (0.8 + 0.4 * Math.random())), MAX_DELAY_SECONDS)
}

module.exports = { DEFAULTS, readHandlers, retryDelaySeconds }
