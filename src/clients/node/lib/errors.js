"use strict"

const { inspect, types } = require("node:util")
const { MAX_DELAY_SECONDS, checkNumber } = require("./limits")

class QueuesError extends Error {
  /**
   * @param {string} message
   * @param {{ code: string, status?: number | null, field?: string | null, retryAfterSeconds?: number, cause?: unknown }} details
   */
  constructor(message, details) {
    super(message, details)
    this.status = details.status ?? null
    this.code = details.code
    this.field = details.field ?? null
    if (details.retryAfterSeconds) this._retryAfterSeconds = details.retryAfterSeconds
  }
}

class JobError extends Error {
  /** @param {string} message @param {{ state: string, lastFailure?: string, cause?: unknown }} details */
  constructor(message, details) {
    super(message, details)
    this.state = details.state
    this.lastFailure = details.lastFailure ?? null
  }
}

class PermanentError extends Error {}

class Postpone extends Error {
  /** @param {number} seconds */
  constructor(seconds) {
    super(`postponed for ${seconds} seconds`)
    this.seconds = Math.ceil(checkNumber("the delay of Postpone", seconds, 0, MAX_DELAY_SECONDS))
  }
}

for (const [name, type] of Object.entries({ QueuesError, JobError, PermanentError, Postpone })) type.prototype.name = name

/** @param {unknown} error @param {...(string | number)} kinds Error codes or statuses. */
const failedWith = (error, ...kinds) =>
  error instanceof QueuesError && kinds.some((kind) => kind === error.code || kind === error.status)

/** @param {unknown} error */
const isTemporary = (error) =>
  error instanceof QueuesError && (error.status === null || error.status >= 500 || failedWith(error, 408, 429))

/** For a URL that has worked before: some proxies return their own 404 while they have no backend. @param {unknown} error */
const isOutage = (error) => isTemporary(error) || (failedWith(error, "invalid_response") && failedWith(error, 404))

/** @param {unknown} thrown @returns {Error} */
function toError(thrown) {
  if (thrown instanceof Error || types.isNativeError(thrown)) return thrown
  return new Error(typeof thrown === "string" ? thrown : inspect(thrown), { cause: thrown })
}

module.exports = { JobError, PermanentError, Postpone, QueuesError, failedWith, isOutage, isTemporary, toError }
