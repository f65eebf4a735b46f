"use strict"

// One queue of a running worker: its receives, their backoff, and its settings.

const { failedWith, isOutage, isTemporary, toError } = require("./errors")
const { Reports } = require("./reports")
const { backoffMs } = require("./retry")

/**
 * @typedef {object} Context What the parts of a running worker share.
 * @property {Map<string, import("./handlers").Handler>} handlers
 * @property {number} visibilityTimeoutSeconds
 * @property {number} maxFailures How often a report is retried.
 * @property {import("./retry").OutageLog} outages
 * @property {(error: Error, job: import("..").Job) => void} onError
 * @property {() => void} wake Runs the receive loop after this turn of the event loop.
 *
 * @typedef {{ messages: import("./message").Message[], keepsFinished?: boolean }} Received
 */

const SETTINGS_CHECK_MS = 60_000
const MIN_EMPTY_POLL_MS = 250

class Source {
  openReceives = 0
  /** The slots that its open receives have reserved. */
  reserved = 0
  /** Whether the last receive returned nothing, and whether it returned all that it asked for. */
  wasEmpty = false
  wasFull = false
  /** Whether it has an open long poll that reserves no slot. */
  watched = false
  /** Received jobs divided by the weight. */
  served = 0
  /** FIFO groups whose next job waits for an earlier one in this worker. */
  blockedGroups = 0
  /** @type {Promise<unknown> | undefined} Surplus jobs on their way back, which the next receive must see. */
  returning

  #context
  #failures = 0
  /** @type {NodeJS.Timeout | undefined} */
  #pause
  #checkSettingsAt = 0
  /** @type {string | null | undefined} The queue that has the settings, or null if it cannot be read. */
  #queueId

  /** @param {import("./remote-queue").RemoteQueue} remote @param {number | undefined} weight @param {Context} context */
  constructor(remote, weight, context) {
    this.remote = remote
    this.weight = weight
    this.reports = new Reports(remote.connection, context)
    this.#context = context
  }

  get isFailing() {
    return this.#failures > 0
  }

  /** At the start and after a failure, one receive must succeed before others join it. */
  get canReceive() {
    return !this.#pause && (this.openReceives === 0 || (!this.isFailing && this.#queueId !== undefined))
  }

  /**
   * Returns no messages after an error that time can cure, and throws the others.
   * @param {number} maxMessages @param {number} waitSeconds @returns {Promise<Received>}
   */
  async receive(maxMessages, waitSeconds) {
    const startedAt = performance.now()
    /** @type {import("./reports").Report[]} */
    let acks = []
    this.openReceives++
    try {
      // After an outage, a receive could otherwise redeliver the jobs that have finished.
      if (this.isFailing) await this.reports.flush()
      if (startedAt >= this.#checkSettingsAt) await this.#checkSettings()
      if (this.returning) await this.returning
      // A FIFO group's next job waits for the result of the ack, which a long poll would hold back.
      if (this.blockedGroups === 0) acks = this.reports.takeAcks()

      const response = await this.request(maxMessages, waitSeconds, acks)
      acks.forEach(({ resolve }, index) => resolve(response.ackResults[index]))
      this.wasEmpty = response.messages.length === 0
      this.wasFull = response.messages.length === maxMessages
      this.#failures = 0
      this.#context.outages.succeeded(this)
      // A server that is busy or shutting down ends polls immediately.
      if (this.wasEmpty && waitSeconds > 0 && performance.now() - startedAt < MIN_EMPTY_POLL_MS) this.#wait(MIN_EMPTY_POLL_MS)
      return response
    } catch (error) {
      this.reports.restoreAcks(acks)
      const curable = this.#queueId === undefined ? isTemporary(error) : isOutage(error)
      if (!curable && !failedWith(error, "queue_not_found")) throw error
      if (!failedWith(error, 429) || this.#queueId === undefined) this.#checkSettingsAt = 0
      if (!this.#pause) this.#wait(backoffMs(this.#failures++, error))
      this.#context.outages.failed(this, error)
      return { messages: [] }
    } finally {
      this.openReceives--
    }
  }

  /**
   * @param {number} maxMessages @param {number} waitSeconds @param {import("./reports").Report[]} acks
   * @returns {Promise<Received & { ackResults: import("./reports").Result[] }>}
   */
  request(maxMessages, waitSeconds, acks = []) {
    const { visibilityTimeoutSeconds } = this.#context
    const body = { maxMessages, waitSeconds, visibilityTimeoutSeconds, ack: acks.map(({ json }) => JSON.parse(json)) }
    return this.remote.requestOrCreate("POST", "/messages/receive", body, { waitSeconds })
  }

  close() {
    clearTimeout(this.#pause)
  }

  /** @param {number} milliseconds */
  #wait(milliseconds) {
    this.#pause ??= setTimeout(() => {
      this.#pause = undefined
      this.#context.wake()
    }, milliseconds)
  }

  // Applies the settings once per queue id: an old producer may recreate a lost
  // queue, but an old worker must not undo the settings of a newer one.
  async #checkSettings() {
    const hasSettings = Object.keys(this.remote.settings).length > 0
    this.#checkSettingsAt = hasSettings ? performance.now() + SETTINGS_CHECK_MS : Infinity
    if (this.#queueId === null) return

    let queue
    try {
      queue = await this.remote.requestOrCreate("GET", "")
      if (queue.queueId === this.#queueId) return
      const settings = { ...this.remote.settings }
      if (settings.retentionSeconds && settings.retentionSeconds < queue.retentionSeconds) {
        this.#warn(`a worker does not lower retentionSeconds from ${queue.retentionSeconds}; call configure() to do that`)
        delete settings.retentionSeconds
      }
      queue = await this.remote.update(queue, settings)
    } catch (error) {
      if (!failedWith(error, 403)) throw error
      if (hasSettings) this.#warn(`the settings were not applied: ${toError(error).message}`)
    }
    this.#queueId = queue?.queueId ?? null
    if (queue) this.#warnAboutPolicies(queue)
  }

  /** @param {import("..").QueueSettings} queue */
  #warnAboutPolicies({ retryPolicy, redrivePolicy }) {
    if (retryPolicy) this.#warn("its retryPolicy is added to the handlers' delays; set retryPolicy to null")
    const attempts = Math.max(...Array.from(this.#context.handlers.values(), (handler) => handler.attempts))
    if (redrivePolicy?.maxReceiveCount && redrivePolicy.maxReceiveCount < attempts) {
      this.#warn(`its maxReceiveCount of ${redrivePolicy.maxReceiveCount} caps a handler's ${attempts} attempts; raise it`)
    }
  }

  /** @param {string} message */
  #warn(message) {
    this.remote.logger.warn(`queue ${this.remote.name}: ${message}`)
  }
}

module.exports = { Source }
