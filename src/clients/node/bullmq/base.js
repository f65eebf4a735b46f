"use strict"

const { EventEmitter } = require("node:events")
const { failedWith } = require("../lib/errors")
const { rejectMembers, rejectOptions, warnOnce } = require("./unsupported")

/** What Queue and Worker share. */
class Base extends EventEmitter {
  #store

  /**
   * @param {"queue" | "worker"} kind @param {import("./store").Store} store @param {import("./options").Options} options
   * @param {string[]} events Those that it emits.
   */
  constructor(kind, store, options, events) {
    super()
    rejectOptions(options.settings, "settings.")
    this.#store = store
    this.name = store.name
    this.qualifiedName = `${store.prefix}:${store.name}`
    this.opts = { ...options } // NestJS reads its workers' prefix here
    /** @type {Promise<void> | undefined} */
    this.closing = undefined
    this.on("newListener", (event) => events.includes(event) || warnOnce(`the ${kind} event "${String(event)}" is never emitted`))
  }

  async waitUntilReady() {
    // A key need not have queues.get.
    await this.#store.retry(() => this.#store.remote.describe(), this.#store.retryMs).catch((error) => {
      if (!failedWith(error, 403)) throw error
    })
  }
}

rejectMembers(Base.prototype, { async: "rateLimit trace", sync: "getBackend toKey", getters: "backend client jobScheduler keys" })

module.exports = { Base }
