"use strict"

// One run() or drain() of a worker: a single receive loop that fills all slots.

const { Delivery } = require("./delivery")
const { startHeartbeats } = require("./heartbeats")
const { MAX_BATCH } = require("./limits")
const { retry } = require("./retry")
const { Source } = require("./source")

/** @import { Context, Received } from "./source" */
/** @typedef {{ remote: import("./remote-queue").RemoteQueue, weight?: number }} Entry */

// An aborted poll can lose a job until its timeout. So a shutdown waits for the polls, and they are short.
const POLL_SECONDS = 2
// A receive with several jobs, but fewer than it asked for, has caught up with a fast producer.
// This wait lets the next batch fill, instead of making a request for every few jobs.
const GATHER_MS = 5

/** Puts the jobs of each FIFO group into one list, and every other job into its own. @param {Delivery[]} deliveries */
function groupInOrder(deliveries) {
  /** @type {Map<unknown, Delivery[]>} */
  const groups = new Map()
  for (const delivery of deliveries) {
    const key = delivery.message.seq ? delivery.message.groupId : delivery
    groups.set(key, [...groups.get(key) ?? [], delivery])
  }
  return [...groups.values()]
}

class Loop {
  #context
  #sources
  #slots
  #shutdownSeconds
  /** @type {Set<Delivery>} Received jobs whose outcome is not yet reported. */
  #deliveries = new Set()
  #openReceives = 0
  #receiving = false
  #awake = false
  /** The `served` of the last weighted turn. A queue that was idle continues from there. */
  #turn = 0
  /** @type {NodeJS.Timeout | undefined} */
  #shutdown
  /** @type {unknown} */
  #fatalError
  /** @type {(value?: unknown) => void} */
  #resolve = () => {}
  #stopped = new Promise((resolve) => { this.#resolve = resolve })

  /**
   * @param {Entry[]} queues @param {{ limit: number, used: number, wake: () => void }} slots
   * @param {number} shutdownSeconds @param {Omit<Context, "wake">} context
   */
  constructor(queues, slots, shutdownSeconds, context) {
    this.#context = { ...context, wake: () => this.wake() }
    this.#sources = queues.map(({ remote, weight }) => new Source(remote, weight, this.#context))
    this.#slots = slots
    this.#shutdownSeconds = shutdownSeconds
  }

  run() {
    this.#receiving = true
    this.wake()
    return this.#untilStopped()
  }

  drain() {
    this.#runVisibleJobs().then(() => this.stop(), (error) => this.stop(error))
    return this.#untilStopped()
  }

  /** @param {unknown} [error] */
  stop(error) {
    this.#fatalError ??= error
    this.#receiving = false
    this.#shutdown ??= setTimeout(() => {
      for (const delivery of this.#deliveries) delivery.interrupt()
      for (const source of this.#sources) source.reports.stopRetrying()
    }, this.#shutdownSeconds * 1000)
    this.wake()
  }

  // Waits for the end of this turn of the event loop, so that jobs that end together share their requests.
  wake(delayMs = 0) {
    if (this.#awake) return
    this.#awake = true
    if (delayMs > 0) setTimeout(() => this.#step(), delayMs)
    else setImmediate(() => this.#step())
  }

  #step() {
    this.#awake = false
    if (this.#receiving && this.#sources.length === 1) this.#fillFromOne(this.#sources[0])
    else if (this.#receiving) this.#fillFromSeveral()
    for (const source of this.#sources) source.reports.flushUnlessBackingOff()
    if (this.#shutdown && this.#openReceives === 0 && this.#deliveries.size === 0) this.#resolve()
  }

  async #untilStopped() {
    const heartbeats = startHeartbeats(this.#sources, this.#deliveries, this.#context)
    await this.#stopped
    clearInterval(heartbeats)
    clearTimeout(this.#shutdown)
    for (const source of this.#sources) source.close()
    if (this.#fatalError) throw this.#fatalError
  }

  /** The slots that neither run a job nor are reserved by these queues. @param {Source[]} sources */
  #freeSlots(sources = this.#sources) {
    return sources.reduce((free, { reserved }) => free - reserved, this.#slots.limit - this.#slots.used)
  }

  /** An idle queue needs only one poll. Others carry acks, or work off a backlog. @param {Source} source */
  #fillFromOne(source) {
    while (this.#freeSlots() > 0 && source.canReceive && (source.openReceives === 0 || source.wasFull || source.reports.hasAcks)) {
      this.#receive(source, POLL_SECONDS)
    }
  }

  // An empty or unreachable queue must not tie up slots, so its long poll reserves none. The others are asked without waiting.
  #fillFromSeveral() {
    for (const source of this.#sources) {
      if (source.watched || !(source.wasEmpty || source.isFailing)) continue
      if (this.#freeSlots([]) <= 0) source.wasEmpty = false // nothing would notice a new job
      else if (source.canReceive) this.#watch(source)
    }
    for (let source; this.#freeSlots() > 0 && (source = this.#nextSource());) this.#receive(source, 0)
  }

  #nextSource() {
    const ready = this.#sources.filter((source) => source.canReceive && !source.watched)
    if (!ready[0]?.weight) return ready[0]
    for (const source of ready) source.served = Math.max(source.served, this.#turn)
    const next = ready.reduce((least, source) => source.served < least.served ? source : least)
    this.#turn = next.served
    return next
  }

  /** @param {Source} source @param {number} waitSeconds */
  #receive(source, waitSeconds) {
    const count = Math.min(this.#freeSlots(), MAX_BATCH)
    const weight = source.weight ?? 1
    source.reserved += count
    source.served += count / weight
    this.#accept(source, source.receive(count, waitSeconds), (received) => {
      source.reserved -= count
      source.served -= (count - received) / weight
      if (waitSeconds > 0 && received > 1 && received < count) this.wake(GATHER_MS)
    })
  }

  /** @param {Source} source */
  #watch(source) {
    source.watched = true
    this.#accept(source, source.receive(1, POLL_SECONDS), () => { source.watched = false })
  }

  /** @param {Source} source @param {Promise<Received>} response @param {(received: number) => void} onResponse */
  async #accept(source, response, onResponse) {
    this.#openReceives++
    try {
      const deliveries = this.#hold(source, await response)
      onResponse(deliveries.length)
      const groups = groupInOrder(deliveries)
      // A queue may take the slots that later queues have reserved.
      const free = this.#receiving ? this.#freeSlots(this.#sources.slice(0, this.#sources.indexOf(source))) : 0
      const surplus = groups.splice(Math.max(free, 0)).flat()
      if (surplus.length > 0) {
        source.returning = Promise.all(surplus.map((delivery) => delivery.release())).then(() => { source.returning = undefined })
      }
      for (const group of groups) this.#runInSlot(source, group)
    } catch (error) {
      this.stop(error)
    }
    this.#openReceives--
    this.wake()
  }

  /** @param {Source} source @param {Received} received */
  #hold(source, { messages, keepsFinished = false }) {
    return messages.map((message) => {
      const delivery = new Delivery(message, keepsFinished, source, this.#context)
      this.#deliveries.add(delivery)
      delivery.reported.then(() => {
        this.#deliveries.delete(delivery)
        if (this.#shutdown) this.wake()
      })
      return delivery
    })
  }

  /** @param {Source} source @param {Delivery[]} group */
  async #runInSlot(source, group) {
    this.#slots.used++
    // If the first job crashes its workers, the later ones must not use up their attempts with it.
    if (group[1]?.job.attempt > 1) await Promise.all(group.splice(1).map((later) => later.release()))
    for (let delivery; (delivery = group.shift());) {
      const handlerReturned = delivery.run()
      if (group.length > 0) {
        source.blockedGroups++
        if (!await delivery.reported || !this.#receiving) for (const later of group.splice(0)) later.release()
        source.blockedGroups--
      }
      await handlerReturned
    }
    this.#slots.used--
    this.#slots.wake()
  }

  async #runVisibleJobs() {
    for (let index = 0; index < this.#sources.length && !this.#shutdown;) {
      const source = this.#sources[index]
      this.#openReceives++
      const [delivery] = this.#hold(source, await retry(() => source.request(1, 0)).finally(() => this.#openReceives--))
      if (this.#shutdown) delivery?.release()
      else delivery?.run()
      await delivery?.reported
      index = delivery ? 0 : index + 1 // the job may have sent another to an earlier queue
    }
  }
}

module.exports = { Loop }
