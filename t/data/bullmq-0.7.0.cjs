"use strict"

// The everyday part of BullMQ's Queue and Worker, on top of ngx-queues. Copy this file, and extend it as needed.
// An unsupported option throws. docs/jobs/migrate.md lists what it covers.
//
// A jobId is free again when its job has finished, as with removeOnComplete and removeOnFail.
// If you rely on a jobId to run a job only once, use a deduplicationId or your database instead.

const { EventEmitter } = require("node:events")
const queues = require("ngx-queues")

/** @typedef {Record<string, any>} Options */

const IGNORED_OPTIONS = ["connection", "sharedConnection", "name", "removeOnComplete", "removeOnFail"]
const MAX_SECONDS = 43_200
const MAX_RETRY_DELAYS = 20

/** Add any queue settings here. BullMQ's names have braces for Redis Cluster. @param {string} name */
const openQueue = (name) => new queues.Queue(name.replace(/^\{(.*)\}$/, "$1"))

/** @param {Options} options */
function rejectOthers(options, prefix = "") {
  const name = Object.keys(options).find((name) => options[name] !== undefined && !IGNORED_OPTIONS.includes(name))
  if (name) throw new TypeError(`the BullMQ option "${prefix}${name}" is not supported; remove it, or extend bullmq.cjs`)
}

/** @param {number} retries @param {Options} backoff */
function retryDelays(retries, { type = "fixed", delay = 0, ...others }) {
  rejectOthers(["fixed", "exponential"].includes(type) ? others : { type }, "backoff.")
  if (retries === 0) return undefined
  const length = type === "fixed" ? 1 : Math.min(retries, MAX_RETRY_DELAYS)
  return Array.from({ length }, (_, index) => Math.min(delay / 1000 * 2 ** index, MAX_SECONDS))
}

/** @param {Options} options @returns {queues.SendOptions} */
function sendOptions({ attempts, backoff, delay, jobId, deduplication, ...others }) {
  const { id: deduplicationId, ...mode } = deduplication ?? {}
  rejectOthers(others)
  rejectOthers(mode, "deduplication.")
  if (jobId && deduplicationId) throw new TypeError('the BullMQ options "jobId" and "deduplication" cannot be combined')

  const key = jobId || (deduplicationId && `deduplication:${deduplicationId}`)
  attempts ||= 1
  return {
    attempts,
    retryDelaysSeconds: retryDelays(attempts - 1, typeof backoff === "number" ? { delay: backoff } : backoff ?? {}),
    delaySeconds: delay ? delay / 1000 : undefined,
    attributes: jobId ? { "bullmq.jobId": jobId } : undefined,
    ...key && { key, ifExists: "keepUnfinished" },
  }
}

// Applications often listen for a queue's errors. Here, the failed call throws them.
class Queue extends EventEmitter {
  #queue

  /** @param {string} name @param {Options} options */
  constructor(name, { defaultJobOptions = {}, ...others } = {}) {
    super()
    rejectOthers(others)
    sendOptions(defaultJobOptions) // fails at the start, instead of at the first job
    this.name = name
    this.defaultJobOptions = defaultJobOptions
    this.#queue = openQueue(name)
  }

  /** @param {string} name @param {any} data @param {Options} [opts] */
  async add(name, data = {}, opts) {
    const { messageId } = await this.#queue.send(name, data, sendOptions({ ...this.defaultJobOptions, ...opts }))
    return { id: opts?.jobId || messageId, name, data }
  }

  /** @param {{ name: string, data?: any, opts?: Options }[]} jobs */
  async addBulk(jobs) {
    const sent = await this.#queue.sendMany(jobs.map(({ name, data = {}, opts }) =>
      ({ name, data, ...sendOptions({ ...this.defaultJobOptions, ...opts }) })))
    return jobs.map(({ name, data = {}, opts }, index) => ({ id: opts?.jobId || sent[index].messageId, name, data }))
  }

  async close() {}
}

/** @param {queues.Job} job @param {string} queueName */
const toBullJob = ({ id, name, data, attributes, attempt, sentAt = "", progress }, queueName) => ({
  id: attributes["bullmq.jobId"] ?? id,
  name,
  data,
  queueName,
  timestamp: Date.parse(sentAt),
  attemptsMade: attempt - 1,
  opts: { attempts: Number(attributes["job.attempts"] ?? 1) },
  updateProgress: async (/** @type {number} */ percent) => progress(percent),
})

/** @typedef {(job: ReturnType<typeof toBullJob>, token: undefined, signal: AbortSignal) => unknown} Processor */

class Worker extends EventEmitter {
  #worker

  /** @param {string} name @param {Processor} processor @param {Options} options */
  constructor(name, processor, { concurrency, lockDuration = 30_000, ...others } = {}) {
    super()
    rejectOthers(others)
    if (typeof processor !== "function") throw new TypeError("the processor must be a function; sandboxed processors are not supported")
    this.name = name
    this.#worker = new queues.Worker(openQueue(name), { "*": { run: (job) => this.#process(processor, job), attempts: 1 } }, {
      concurrency,
      visibilityTimeoutSeconds: Math.ceil(lockDuration / 1000),
      shutdownSeconds: MAX_SECONDS,
      onError: (error, job) => this.#onError(error, job),
    })
    this.#worker.run().catch((error) => this.#emitError(error))
  }

  get concurrency() {
    return this.#worker.concurrency
  }

  set concurrency(limit) {
    this.#worker.concurrency = limit
  }

  /** With force, it does not wait for running jobs. */
  async close(force = false) {
    const stopped = this.#worker.stop()
    if (!force) await stopped
  }

  /** @param {Processor} processor @param {queues.Job} received */
  async #process(processor, received) {
    const job = toBullJob(received, this.name)
    this.#notify("active", job)
    try {
      const value = await processor(job, undefined, received.signal)
      if (!received.signal.aborted) this.#notify("completed", Object.assign(job, { attemptsMade: received.attempt, returnvalue: value }), value)
      return value
    } catch (/** @type {any} */ error) {
      throw error?.name === "UnrecoverableError" ? new queues.PermanentError(error.message, { cause: error }) : error
    }
  }

  /** close() waits for this, and so for the listeners of "failed". @param {Error} error @param {queues.Job} job */
  #onError(error, job) {
    if (job.outcome !== "retrying" && job.outcome !== "deadLettered") return this.#emitError(error)
    const thrown = error instanceof queues.PermanentError ? error.cause ?? error : error
    return this.#notify("failed", { ...toBullJob(job, this.name), attemptsMade: job.attempt, failedReason: error.message }, thrown)
  }

  /** Unlike with emit(), a listener cannot fail the job. @param {string} event @param {unknown[]} args */
  #notify(event, ...args) {
    return Promise.all(this.rawListeners(event).map(async (listener) => {
      try {
        await listener.apply(this, args)
      } catch (error) {
        this.#emitError(error)
      }
    }))
  }

  /** @param {unknown} error */
  #emitError(error) {
    try {
      this.emit("error", error)
    } catch (unhandled) {
      console.error(unhandled)
    }
  }
}

module.exports = { Queue, Worker }
