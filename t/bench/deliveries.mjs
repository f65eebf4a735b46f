// The sender and the HTTPS endpoints of WebhookPeers.pm, on one clock.
//
//     node deliveries.mjs CERTIFICATE KEY ENDPOINTS
//
// It prints the endpoints' ports. Each input line is then a workload, and gets a line
// with its result. Both are JSON. A workload with a warm-up first gets a line when that ends.

import assert from "node:assert/strict"
import { createHmac } from "node:crypto"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { Agent, request } from "node:http"
import { createServer } from "node:https"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"

const SENDERS = 32
const STALL_MS = 60_000
const ID = "########"

const [certificate, key, endpointCount] = process.argv.slice(2)
const tlsOptions = { cert: readFileSync(certificate), key: readFileSync(key), minVersion: "TLSv1.3", ecdhCurve: "X25519" }

let run
let lastId = 0

const hmac = (secret, text, body) => createHmac("sha256", secret).update(text).update(body)

const verifiers = {
  standard(secret, headers, body) {
    const mac = hmac(Buffer.from(secret.replace("whsec_", ""), "base64"),
      `${headers["webhook-id"]}.${headers["webhook-timestamp"]}.`, body)

    return headers["webhook-signature"] === `v1,${mac.digest("base64")}`
  },
  webhookx(secret, headers, body) {
    return headers["webhookx-signature"] === `v1=${hmac(secret, `${headers["webhookx-timestamp"]}.`, body).digest("hex")}`
  },
}

async function receive(port, delivery, response) {
  const body = Buffer.concat(await delivery.toArray())
  const event = run.events.get(JSON.parse(body).id)

  if (!event) {
    run.repeats++
    response.end()
    return
  }

  assert.equal(port, event.target.port, "an event arrived at another endpoint")
  assert.equal(body.length, run.eventBytes, "an event has another size")
  assert.ok(verifiers[run.scheme](event.target.secret, delivery.headers, body), "a signature is wrong")

  if (event.target.hangs) return

  run.events.delete(event.id)
  await run.released
  response.end()
  if (event.counts) {
    run.latencies.push(performance.now() - event.sentAt)
    run.sinceStart.push(performance.now() - run.start)
  }
  run.watchdog.refresh()
  event.delivered()
}

async function listen() {
  const server = createServer(tlsOptions, (delivery, response) => receive(delivery.socket.localPort, delivery, response))

  server.keepAliveTimeout = 75_000
  server.on("secureConnection", () => run.handshakes++)
  await once(server.listen({ host: "127.0.0.1", port: 0, backlog: 1024 }), "listening")

  return server.address().port
}

// Resolves when the server has confirmed the event.
async function send(number, sentAt = performance.now()) {
  const target = run.targets[run.order?.[number] ?? number % run.targets.length]
  const event = { id: String(++lastId).padStart(ID.length, "0"), target, sentAt, counts: number >= run.warmUp }

  if (number && number === run.warmUp) {
    run.handshakes = 0
    console.log("{}")
  }

  if (!target.hangs) run.deliveries.push(new Promise(resolve => { event.delivered = resolve }))
  run.events.set(event.id, event)

  const [response] = await once(request(target.url, { method: "POST", agent: run.agent, headers: run.headers })
    .end(target.body.replace(ID, event.id)), "response")
  const text = Buffer.concat(await response.toArray())

  assert.ok(response.statusCode < 300, `a send returned ${response.statusCode}: ${text}`)
}

const patterns = {
  async sequential({ count, intervalMs }) {
    for (let number = 0; number < count; number++) {
      await send(number)
      await run.deliveries.at(-1)
      await sleep(intervalMs)
    }
  },

  // The schedule does not wait for the server, and latency counts from the scheduled time.
  async steady({ count, intervalMs }) {
    const sends = []

    for (let number = 0; number < count; number++) {
      const due = run.start + number * intervalMs

      while (performance.now() < due) await sleep(Math.ceil(due - performance.now()))
      sends.push(send(number, due))
    }
    await Promise.all(sends)
  },

  async burst({ count }) {
    let number = 0

    await Promise.all(Array.from({ length: SENDERS }, async () => {
      while (number < count) await send(number++)
    }))
  },

  // No endpoint responds until all events are confirmed.
  async backlog(workload) {
    await (run.released = patterns.burst(workload))
  },
}

console.log(JSON.stringify(await Promise.all(Array.from({ length: endpointCount }, listen))))

for await (const line of createInterface({ input: process.stdin })) {
  const workload = JSON.parse(line)

  run = {
    warmUp: 0, ...workload, agent: new Agent({ keepAlive: true }), events: new Map(), deliveries: [], latencies: [],
    start: performance.now(), sinceStart: [], handshakes: 0, repeats: 0,
    watchdog: setTimeout(() => assert.fail(`${run.events.size} events did not arrive`), STALL_MS),
  }

  await patterns[workload.pattern](workload)
  await Promise.all(run.deliveries)
  clearTimeout(run.watchdog)
  run.agent.destroy()
  console.log(JSON.stringify({ latencies: run.latencies, sinceStart: run.sinceStart, handshakes: run.handshakes, repeats: run.repeats }))
}

process.exit()
