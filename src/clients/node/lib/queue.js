"use strict"

// The public methods are documented in index.d.ts.

const { randomUUID } = require("node:crypto")
const { setTimeout: sleep } = require("node:timers/promises")
const { parseJson } = require("./connection")
const { JobError, QueuesError, failedWith } = require("./errors")
const { batchBody, batches, checkNumber, checkOptions } = require("./limits")
const { encodeJob, encodeKey, jobName } = require("./message")
const { RemoteQueue } = require("./remote-queue")
const { RETRY_MS, retry } = require("./retry")

/** @import * as api from ".." */

const MAX_WAIT_SECONDS = 20

/** @type {WeakMap<object, RemoteQueue>} Gives workers access without a public property. */
const remoteQueues = new WeakMap()

/** @param {unknown} error */
function nullIfMissing(error) {
  if (failedWith(error, "message_not_found", "queue_not_found")) return null
  throw error
}

/** @param {string} id */
function messagePath(id) {
  if (typeof id !== "string" || !/^[\w-]+$/.test(id)) throw new TypeError(`the job id must be a messageId, but is "${id}"`)
  return `/messages/${id}`
}

/** @param {api.JobStatus} job */
function decode(job) {
  job.name = jobName(job)
  if (job.state === "inFlight" && job.nextAttemptAt) job.state = "retrying"
  if (job.body) job.data = parseJson(job.body)
  if (job.reply && job.reply.status < 300) job.result = parseJson(job.reply.body)
  return job
}

/** @param {api.JobStatus} job */
function resultOf({ messageId, state, finishedAt, reply, result, lastFailure }) {
  if (state === "acknowledged" && (!reply || result !== undefined)) return result
  if (reply) lastFailure = reply.status < 300 ? "the result is not JSON" : reply.body
  const problem = finishedAt ? "has no result" : "did not finish in time"
  throw new JobError(`job ${messageId} ${problem} (${state})${lastFailure ? `: ${lastFailure}` : ""}`, { state, lastFailure })
}

/** @implements {api.Queue} */
class Queue {
  #remote
  #idempotency

  /** @param {string} name @param {api.QueueSettings} settings @param {api.ConnectionOptions} connection */
  constructor(name, settings = {}, connection = {}) {
    this.name = name
    this.#remote = new RemoteQueue(name, settings, connection)
    this.#idempotency = connection.idempotency ?? true
    remoteQueues.set(this, this.#remote)
  }

  /** @param {string} name @param {unknown} [data] @param {api.SendOptions} [options] */
  async send(name, data, options = {}) {
    return (await this.#post(encodeJob(name, data, options))).messages[0]
  }

  /** @param {Iterable<api.NewJob>} jobs */
  async sendMany(jobs) {
    const entries = Array.from(jobs, ({ name, data, ...options }) => ({ json: encodeJob(name, data, options) }))
    /** @type {api.SendResult[]} */
    const sent = []
    try {
      for (const batch of batches(entries)) sent.push(...(await this.#post(batchBody("messages", batch))).messages)
    } catch (cause) {
      if (!(cause instanceof QueuesError)) throw cause
      /** @param {string} text */
      const renumber = (text) => text.replace(/(?<=messages\[)\d+/g, (index) => String(sent.length + Number(index)))
      const message = `stored the first ${sent.length} of ${entries.length} jobs: ${renumber(cause.message)}`
      throw Object.assign(new QueuesError(message, { ...cause, field: cause.field && renumber(cause.field), cause }), { sent })
    }
    return sent
  }

  /** @param {string} id */
  get(id) {
    return retry(() => this.#remote.request("GET", messagePath(id))).then(decode, nullIfMissing)
  }

  /** @param {string} id @param {{ timeoutSeconds?: number }} options @returns {Promise<any>} */
  async result(id, options = {}) {
    checkOptions("result()", options, ["timeoutSeconds"])
    const deadline = performance.now() + checkNumber("timeoutSeconds", options.timeoutSeconds ?? 60, 0, Infinity) * 1000
    const leftMs = () => Math.max(deadline - performance.now(), 0)
    const poll = () => {
      const waitSeconds = Math.min(Math.ceil(leftMs() / 1000), MAX_WAIT_SECONDS)
      return this.#remote.request("GET", `${messagePath(id)}?waitSeconds=${waitSeconds}`, undefined, { waitSeconds })
    }

    for (;;) {
      const job = await retry(poll, Math.max(leftMs(), RETRY_MS)).then(decode, (cause) => {
        nullIfMissing(cause)
        throw new JobError(`job ${id} is unknown: ${cause.message}`, { state: "unknown", cause })
      })
      if (job.finishedAt || leftMs() === 0) return resultOf(job)
      await sleep(100) // a busy server ends waits immediately
    }
  }

  /** @param {string | { key: string }} job @returns {Promise<boolean>} */
  async cancel(job) {
    if (typeof job === "string") {
      return await retry(() => this.#remote.request("DELETE", messagePath(job))).then(() => true, nullIfMissing) ?? false
    }
    if (typeof job?.key !== "string") throw new TypeError("cancel() takes a messageId or { key }")

    // Each response names one job of the key that is running or waits for a retry.
    const body = { keys: [encodeKey(job.key)] }
    let existed = false
    for (let previous; ;) {
      const response = await retry(() => this.#remote.request("POST", "/messages/delete", body)).catch(nullIfMissing)
      const received = response?.failed[0]?.messageId
      if (response?.deleted > 0) existed = true
      if (!received || received === previous) return existed
      if (await this.cancel(received)) existed = true
      previous = received
    }
  }

  async configure() {
    await retry(async () => this.#remote.update(await this.#remote.requestOrCreate("GET", ""), this.#remote.settings))
  }

  /** @param {string} method @param {string} path @param {object} [body] */
  async request(method, path = "", body) {
    if (!/^($|[/?])/.test(path)) throw new TypeError(`the path "${path}" must be empty, or start with "/" or "?"`)
    const send = method.toUpperCase() === "DELETE" ? "request" : "requestOrCreate"
    return retry(() => this.#remote[send](method, path, body, { waitSeconds: MAX_WAIT_SECONDS }))
  }

  /** @param {string} json @returns {Promise<{ messages: api.SendResult[] }>} */
  #post(json) {
    const options = { idempotencyKey: this.#idempotency ? randomUUID() : undefined }
    return retry(() => this.#remote.requestOrCreate("POST", "/messages", json, options))
  }
}

module.exports = { Queue, remoteQueues }
