"use strict"

// Errors and warnings for the parts of BullMQ that the module lacks.

const { failedWith } = require("../lib/errors")
const { toStderr } = require("../lib/remote-queue")

// Base and Store read the first three. The others only tune BullMQ's use of Redis, or belong to NestJS.
const QUIET_OPTIONS = ["connection", "prefix", "settings", "blockingConnection", "sharedConnection", "skipMetasUpdate", "skipVersionCheck",
  "skipWaitingForReady", "streams", "drainDelay", "lockRenewTime", "maximumRateLimitDelay", "runRetryDelay", "skipStalledCheck",
  "stalledInterval", "name", "configKey", "processors", "forceDisconnectOnShutdown", "extraOptions"]

const warnings = new Set()

/**
 * For an error that BullMQ would not throw. Applications catch such errors, and continue without the feature.
 * @template {Error} E @param {E} error
 */
function logged(error) {
  warnOnce(error.message)
  return error
}

/** @param {string} what */
const unsupported = (what) => logged(new TypeError(`ngx-queues does not support BullMQ's ${what}; see docs/jobs/migrate.md`))

/** Rethrows a send's error, and logs it if the job broke a limit of the server. @param {Error} error @returns {never} */
function rethrowSendError(error) {
  throw failedWith(error, 400, 413) ? logged(error) : error
}

/** @param {string} message */
function warnOnce(message) {
  if (!warnings.has(message)) toStderr(message)
  warnings.add(message)
}

/** For options without which jobs would run differently. @param {Record<string, unknown>} options */
function rejectOptions(options, parent = "") {
  for (const name in options) if (options[name]) throw unsupported(`option "${parent}${name}"`)
}

/** @param {string} owner @param {Record<string, unknown>} options */
function warnAboutOptions(owner, options) {
  for (const name in options) if (options[name] && !QUIET_OPTIONS.includes(name)) warnOnce(`the ${owner} option "${name}" has no effect`)
}

/** @param {string} name */
function rejectCall(name) {
  throw unsupported(`${name}()`)
}

/** Each list is separated by spaces. @param {object} target @param {{ async?: string, sync?: string, getters?: string }} names */
function rejectMembers(target, { async = "", sync = "", getters = "" }) {
  for (const name of async.match(/\w+/g) ?? []) defineMethod(target, name, async () => rejectCall(name))
  for (const name of sync.match(/\w+/g) ?? []) defineMethod(target, name, () => rejectCall(name))
  for (const name of getters.match(/\w+/g) ?? []) {
    // A subclass can have a field of that name.
    Object.defineProperty(target, name, { get() { throw unsupported(`property "${name}"`) }, set(value) { defineMethod(this, name, value) } })
  }
}

/** Like a class's method, it is not enumerable. @param {object} target @param {string} name @param {(this: any, ...args: any[]) => unknown} value */
const defineMethod = (target, name, value) => Object.defineProperty(target, name, { value, configurable: true, writable: true })

module.exports = { defineMethod, logged, rejectCall, rejectMembers, rejectOptions, rethrowSendError, unsupported, warnAboutOptions, warnOnce }
