"use strict"

// Combines concurrent sends into batches. The calls of a sequence, which is one queue's job key or FIFO group, keep their order.

const { performance } = require("node:perf_hooks")
const { failedWith, isTemporary, isUncertain } = require("./errors")
const { batchBody } = require("./limits")
const { shared } = require("./shared")

/** @import { SendResult } from ".." */
/** @import { Sender } from "./sender" */
/**
 * @typedef {Promise<boolean>} Ended The end of a call, with whether it ran out of retries.
 *
 * @typedef {object} Send
 * @property {string} json
 * @property {number} bytes
 * @property {number} calledAt
 * @property {Record<string, string>} [jobHeader] Set if a running job has made it.
 * @property {Ended} [after] The previous call of its sequence.
 * @property {(result: SendResult) => void} resolve
 * @property {(error: unknown) => void} reject
 */

/** @type {Map<string, Batch>} By kindOf(): a batch that has not started, and waits for no other call. */
const openBatches = shared("openBatches", new Map())
/** @type {Map<string | undefined, { ended: Ended, batch?: Batch }>} The last unfinished call of each sequence. */
const lastCalls = shared("lastCalls", new Map())

/**
 * Equal for sends that can share a request. Its one receipt handle serves the sends of all jobs, but must not serve any other.
 * @param {Sender} sender @param {Send} send
 */
const kindOf = (sender, send) => send.jobHeader ? `${sender.identity} from jobs` : sender.identity

/** One request. Sends can join it until it starts, which is in the next promise job at the earliest. */
class Batch {
  followsFailure = false

  #sender
  #kind
  #sends
  #bytes
  #isOpen = true
  #mayBeStored = false

  /** @param {Sender} sender @param {Send} first */
  constructor(sender, first) {
    this.calledAt = first.calledAt
    this.retryMs = sender.limits.retryMs
    this.#sender = sender
    this.#kind = kindOf(sender, first)
    this.#sends = [first]
    this.#bytes = first.bytes
    this.#run(first.after)
  }

  /** Returns whether the send fits. @param {Sender} sender @param {Send} send */
  join(sender, send) {
    if (!this.#isOpen || kindOf(sender, send) !== this.#kind) return false
    if (this.#sends.length >= sender.limits.sends || this.#bytes + send.bytes > sender.limits.bytes) return false
    if (send.calledAt - this.#sends[0].calledAt > sender.limits.ageMs) return false
    this.calledAt = send.calledAt
    this.#sends.push(send)
    this.#bytes += send.bytes
    return true
  }

  /** @param {unknown} error */
  isFinal(error) {
    this.#mayBeStored ||= isUncertain(error)
    return this.#mustSplit(error)
  }

  /**
   * One job can cause the rejection of all. If an earlier attempt may be stored, separate sends would
   * duplicate it, but a request with an invalid job was never stored.
   * @param {unknown} error
   */
  #mustSplit(error) {
    return this.#sends.length > 1 && (failedWith(error, 400) || (!this.#mayBeStored && failedWith(error, 403, 413, "queue_full")))
  }

  /** @param {Ended} [after] */
  async #run(after) {
    if (after) this.followsFailure = await after
    try {
      const [{ jobHeader }] = this.#sends
      const results = await this.#sender.post(() => this.#encode(), { call: this, maxMessages: this.#sender.limits.sends, jobHeader })
      this.#sends.forEach(({ resolve }, index) => resolve(results[index]))
    } catch (error) {
      this.#close()
      for (const send of this.#sends) {
        if (this.#mustSplit(error)) new Batch(this.#sender, send)
        else send.reject(error)
      }
    }
  }

  #encode() {
    this.#close()
    return this.#sends.length > 1 ? batchBody("messages", this.#sends) : this.#sends[0].json
  }

  #close() {
    this.#isOpen = false
    if (openBatches.get(this.#kind) === this) openBatches.delete(this.#kind)
  }
}

/** @param {string} sequence @param {Ended} ended @param {Batch} [batch] */
function setLastCall(sequence, ended, batch) {
  lastCalls.set(sequence, { ended, batch })
  ended.then(() => lastCalls.get(sequence)?.ended === ended && lastCalls.delete(sequence))
}

/** @param {Sender} sender @param {string} json @param {string} [sequence] @returns {Promise<SendResult>} */
function sendInOrder(sender, json, sequence) {
  const previous = lastCalls.get(sequence)
  const jobHeader = sender.jobHeader()
  let batch = previous?.batch
  const result = new Promise((resolve, reject) => {
    const send = { json, bytes: Buffer.byteLength(json), calledAt: performance.now(), jobHeader, after: previous?.ended, resolve, reject }
    if (!previous) batch = openBatches.get(kindOf(sender, send))
    if (batch?.join(sender, send)) return
    batch = new Batch(sender, send)
    if (!previous) openBatches.set(kindOf(sender, send), batch)
  })
  if (sequence) setLastCall(sequence, result.then(() => false, isTemporary), batch)
  return result
}

/** @template T @param {string} sequence @param {(call: import("./limiter").Call) => Promise<T>} run */
function runInOrder(sequence, run) {
  const calledAt = performance.now()
  const previous = lastCalls.get(sequence)?.ended ?? Promise.resolve(false)
  const result = previous.then((followsFailure) => run({ calledAt, followsFailure }))
  // A cancel succeeds in a full queue, so it passes on the previous failure.
  setLastCall(sequence, result.then(() => previous, isTemporary))
  return result
}

module.exports = { runInOrder, sendInOrder }
