// What the tests of this folder share. ../bullmq.t provides their broker, and a Redis for BullMQ.

import { randomUUID } from "node:crypto"
import { readFileSync } from "node:fs"
import { Queue as PackageQueue, require, startProxy } from "../node/helpers.mjs"

export const BULLMQ = "../../../build/client/node_modules/bullmq"
export const REFERENCES = { 5: `${BULLMQ}5`, 6: BULLMQ }
export const HOUR = 3_600_000
export const SEND = /^POST .*\/messages(\?|$)/
export const KEEP_COMPLETED = { finishedRetentionSeconds: 86400, finishedBodies: true }
export const ours = require("ngx-queues/bullmq")

export const manual = readFileSync(new URL("../../../docs/jobs/migrate.md", import.meta.url), "utf8")

/** The rows of the manual's table, by their first name. */
export const differences = Object.fromEntries(Array.from(/\| Difference \|.*?\n\n/s.exec(manual)[0].matchAll(/^\| `(.*?)`.*/gm), ([row, name]) => [name, row]))

export const logged = []
console.error = (line) => logged.push(String(line))

export const warnings = (pattern) => logged.filter((line) => pattern.test(line)).length
export const keysOf = async (queue) => (await queue.getJobSchedulers()).map(({ key }) => key).sort()
export const fail = () => Promise.reject(new TypeError("busy"))
export const dataOf = (jobs) => jobs.map(({ data }) => data)
export const pick = (object, names) => Object.fromEntries(names.split(" ").map((name) => [name, object[name]]))

/** Resolves with the arguments of the event's `count`th occurrence. Unlike once(), it ignores errors. */
export const event = (emitter, name, count = 1) => new Promise((resolve) => emitter.on(name, (...args) => --count === 0 && resolve(args)))

/** A promise with the method open(). */
export function gate() {
  let open
  return Object.assign(new Promise((resolve) => { open = resolve }), { open })
}

/** A new queue. Its objects are closed after the test, and the jobs that await `held` then end. Only they get `defaults` as settings["*"]. */
export function setUp(test, settings, { library = ours, defaults, name = randomUUID() } = {}) {
  const connection = { url: process.env.REDIS_URL }
  const [held, opened] = [gate(), []]
  const keep = (make) => {
    ours.settings["*"] = defaults
    opened.push(make())
    delete ours.settings["*"]
    return opened.at(-1)
  }
  const open = (options) => keep(() => new library.Queue(name, { connection, ...options }))
  const work = (processor, options) => keep(() => new library.Worker(name, processor, { connection, ...options }))
  ours.settings[name] = settings
  test.after(() => Promise.all([held.open(), ...opened.map((object) => object.close())]))
  return { name, held, library, open, work, queue: open(), stored: new PackageQueue(name) }
}

/** Runs one job until the event, and stops its worker. BullMQ's fails if it is closed before it is ready. */
export async function runOne({ queue, work }, name, opts, processor = name === "failed" ? fail : async () => 7) {
  const worker = work(processor)
  const [[job]] = await Promise.all([event(worker, name), queue.add("a", 1, opts), event(worker, "ready")])
  await worker.close()
  return job
}

/** Resolves with the Queue or Worker of `make`, which reads the variable at its first call. */
export function connect(variable, value, make) {
  const before = process.env[variable]
  process.env[variable] = value
  const object = make()
  const ready = object.waitUntilReady()
  process.env[variable] = before
  return ready.then(() => object)
}

/** The requests of the Queue or Worker whose method and path match pass through `handle`. */
export const proxied = async (make, pattern, handle) => connect("QUEUES_URL",
  await startProxy((request, forward) => pattern.test(`${request.method} ${request.url}`) ? handle(request, forward) : forward()), make)
