"use strict"

// A worker applies a queue's settings once per queue id: an old producer may
// recreate a lost queue, but an old worker must not undo the settings of a newer one.

const { performance } = require("node:perf_hooks")
const { failedWith, toError } = require("./errors")

const CHECK_MS = 60_000

class Settings {
  #remote
  #handlers
  #checkAt = 0
  /** @type {string | null | undefined} The queue that has the settings, or null if it cannot be read. */
  #queueId

  /** @param {import("./remote-queue").RemoteQueue} remote @param {Map<string, import("./handlers").Handler>} handlers */
  constructor(remote, handlers) {
    this.#remote = remote
    this.#handlers = handlers
  }

  get wereChecked() {
    return this.#queueId !== undefined
  }

  get areDue() {
    return performance.now() >= this.#checkAt
  }

  expire() {
    this.#checkAt = 0
  }

  async check() {
    const hasSettings = Object.keys(this.#remote.settings).length > 0
    this.#checkAt = hasSettings ? performance.now() + CHECK_MS : Infinity
    if (this.#queueId === null) return

    let queue
    try {
      queue = await this.#remote.describe()
      if (queue.queueId === this.#queueId) return
      const settings = { ...this.#remote.settings }
      if (settings.retentionSeconds && settings.retentionSeconds < queue.retentionSeconds) {
        this.#warn(`a worker does not lower retentionSeconds from ${queue.retentionSeconds}; call configure() to do that`)
        delete settings.retentionSeconds
      }
      queue = await this.#remote.update(queue, settings)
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
    const attempts = Math.max(...Array.from(this.#handlers.values(), (handler) => handler.attempts))
    if (redrivePolicy?.maxReceiveCount && redrivePolicy.maxReceiveCount < attempts) {
      this.#warn(`its maxReceiveCount of ${redrivePolicy.maxReceiveCount} caps a handler's ${attempts} attempts; raise it`)
    }
  }

  /** @param {string} message */
  #warn(message) {
    this.#remote.logger.warn(`queue ${this.#remote.name}: ${message}`)
  }
}

module.exports = { Settings }
