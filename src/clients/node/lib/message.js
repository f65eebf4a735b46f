"use strict"

// How a job is stored in a message. The Python package uses the same format.

const { createHash } = require("node:crypto")
const { MAX_ATTEMPTS, checkInteger } = require("./limits")

/**
 * @typedef {{ messageId: string, receiptHandle: string, body: string, attributes: Record<string, string>,
 *   sentAt: string, receiveCount: number, groupId?: string, seq?: string }} Message
 */

/** @param {string | undefined} key */
const encodeKey = (key) =>
  typeof key !== "string" || /^[ -~]{0,128}$/.test(key) ? key : createHash("sha256").update(key).digest("hex")

/** @param {unknown} value */
function encodeValue(value) {
  const json = JSON.stringify(value ?? null)
  if (json === undefined) throw new TypeError(`a ${typeof value} cannot be converted to JSON`)
  return json
}

/** @param {string} name @param {unknown} data @param {import("..").SendOptions} options */
function encodeJob(name, data, { attempts, attributes, key, ...fields }) {
  if (typeof name !== "string" || !name) throw new TypeError("the job name must be a non-empty string")
  if ("body" in fields) throw new TypeError('"body" is not an option; pass it as the data')
  // JSON would turn these into null, which the server treats as absent.
  for (const [field, value] of Object.entries(fields)) {
    if ((typeof value === "number" || value instanceof Date) && !Number.isFinite(Number(value))) {
      throw new RangeError(`${field} must not be ${value}`)
    }
  }
  attributes = { ...attributes, "job.name": name }
  if (attempts !== undefined) attributes["job.attempts"] = String(checkInteger("attempts", attempts, 1, MAX_ATTEMPTS))
  return JSON.stringify({ body: encodeValue(data), attributes, key: encodeKey(key), ...fields })
}

/** @param {Pick<Message, "attributes">} message */
const jobName = ({ attributes }) => attributes["job.name"] ?? attributes["ezgh.schedule"] ?? "default"

/** @param {Message} message */
function jobAttempts({ attributes }) {
  const attempts = Number(attributes["job.attempts"])
  return Number.isInteger(attempts) && attempts >= 1 && attempts <= MAX_ATTEMPTS ? attempts : undefined
}

module.exports = { encodeJob, encodeKey, encodeValue, jobAttempts, jobName }
