// Runs the scenario suite's commands with the Node.js package. NgxQueues::Packages describes them.

import { existsSync, writeSync } from "node:fs"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import checkIn from "../../src/clients/node/lib/check-in.js"

checkIn.CHECK_IN_MS = Number(process.env.CHECK_IN_MS ?? checkIn.CHECK_IN_MS)
const { PermanentError, Postpone, Queue, Worker } = await import("../../src/clients/node/index.js")

/** @type {Record<string, Queue>} */
const queues = {}
/** @type {Worker} */
let worker

/** @param {object} line */
const print = (line) => writeSync(1, `${JSON.stringify(line)}\n`)

/** @param {Error} error */
const describe = (error) => ({ type: error.name, message: error.message, ...error })

/** @param {import("../../src/clients/node").Job} job */
async function run(job) {
  print({ event: "start", ...job })
  const { progress, followUp, waitFor, postpone, permanent, fail, failures = Infinity, notJson, resultBytes, result } = job.data ?? {}

  if (progress !== undefined) job.progress(progress)
  if (followUp) await queues.q.send("job")
  while (waitFor && !existsSync(waitFor)) {
    job.signal.throwIfAborted()
    await sleep(10)
  }
  if (postpone !== undefined) throw new Postpone(postpone)
  if (permanent) throw new PermanentError(permanent)
  if (fail && job.attempt <= failures) throw new Error(fail, { cause: new TypeError("hidden") })
  if (notJson) return 1n
  return resultBytes ? "x".repeat(resultBytes) : result
}

const commands = {
  queue(name, settings, connection) {
    queues[name] = new Queue(name, settings, connection)
  },
  worker(entries, handlers, options) {
    worker = new Worker(
      entries.map((entry) => entry.queue ? { ...entry, queue: queues[entry.queue] } : queues[entry]),
      Object.fromEntries(Object.entries(handlers).map(([name, handler]) => [name, { ...handler, run }])),
      { ...options, onError: (error, { id, outcome }) => print({ event: "error", id, outcome, error: describe(error) }) })
  },
  run() {
    worker.run().catch(describe).then((error) => print({ event: "stopped", error }))
  },
  stop() {
    worker.stop()
  },
  concurrency(limit) {
    worker.concurrency = limit
  },
  drain: () => worker.drain(),
}

for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...rest] = JSON.parse(line)
  try {
    const value = await (commands[command] ? commands[command](...rest) : queues[rest.shift()][command](...rest))
    print({ value: value ?? null })
  } catch (error) {
    print({ error: describe(error) })
  }
}
