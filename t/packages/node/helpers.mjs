// What the tests of this folder share. ../node.t provides their broker.

import { randomUUID } from "node:crypto"
import { once } from "node:events"
import http from "node:http"
import { createRequire } from "node:module"
import { dirname } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

const SERVER = process.env.QUEUES_URL

export const require = createRequire(import.meta.url)
export const PACKAGE = require.resolve("ngx-queues")
export const { JobError, PermanentError, Postpone, Queue, QueuesError, Worker } = require(PACKAGE)

export const newQueue = (connection, settings) => new Queue(randomUUID(), { finishedRetentionSeconds: 600, ...settings }, connection)
export const loggerTo = (lines) => Object.fromEntries(["info", "warn", "error"].map((level) => [level, (line) => lines.push(line)]))
export const times = (length, make) => Array.from({ length }, (_, index) => make(index))

export async function until(condition) {
  while (!await condition()) await sleep(10)
}

/** Returns each call's result or error. */
export const settle = (calls) => Promise.all(calls.map((call) => call.catch((error) => error)))
export const jobsIn = (body) => JSON.parse(body).messages?.length ?? 1

/** Stops the package's clock, and returns a function that advances it. */
export function stopClock(test) {
  let now = 1e9
  test.mock.method(performance, "now", () => now)
  return (seconds) => { now += seconds * 1000 }
}

/** Runs a worker until the test ends. */
export function start(test, worker) {
  worker.run()
  test.after(() => worker.stop())
  return worker
}

/** Loads the package again, as a bundler can. */
export function loadCopy() {
  for (const file of Object.keys(require.cache)) if (file.startsWith(dirname(PACKAGE))) delete require.cache[file]
  return require(PACKAGE)
}

/** Returns a proxy's URL. `handle(request, forward)` returns [status, body], or nothing to close the connection. */
export async function startProxy(handle) {
  const server = http.createServer(async (request, response) => {
    const { method, headers, url } = request
    const body = await text(request)
    const forward = async () => {
      const [reply] = await once(http.request(SERVER + url, { method, headers }).end(body), "response")
      return [reply.statusCode, await text(reply)]
    }
    const reply = await handle({ method, headers, url, body }, () => forward().catch(() => {}))
    if (reply) response.writeHead(reply[0], reply[2]).end(reply[1])
    else response.destroy()
  })
  await once(server.listen(0, "127.0.0.1").unref(), "listening")
  server.on("connection", (socket) => socket.unref())
  return `http://127.0.0.1:${server.address().port}`
}

/** A proxy that records the sends and the received handles. If `isFull(data, handle)`, a send gets the 429 of a full project. */
export async function startRecorder(isFull = () => false) {
  const [sends, handles, othersWithHandle] = [[], [], []]
  const url = await startProxy(async ({ method, url, headers: { "receipt-handle": handle }, body }, forward) => {
    if (method === "POST" && /\/messages(\?|$)/.test(url)) {
      const request = JSON.parse(body)
      const data = (request.messages ?? [request]).map((message) => JSON.parse(message.body))
      sends.push({ data, handle })
      if (isFull(data, handle)) return [429, JSON.stringify({ error: "project_limit", message: "full" })]
    } else if (handle) {
      othersWithHandle.push(url)
    }
    const reply = await forward()
    if (url.endsWith("/receive") && reply?.[0] === 200) handles.push(...JSON.parse(reply[1]).messages.map(({ receiptHandle }) => receiptHandle))
    return reply
  })
  /** The different headers of the requests that had this data. */
  const handlesOf = (value) => [...new Set(sends.filter(({ data }) => data.includes(value)).map(({ handle }) => handle))]
  return { url, sends, handles, handlesOf, othersWithHandle }
}
