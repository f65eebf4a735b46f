// One queue name in two Redis databases. BullMQ itself shows which database a connection has.

import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { it } from "node:test"
import { loadCopy, require } from "../node/helpers.mjs"
import { BULLMQ, REFERENCES, ours, setUp, warnings } from "./helpers.mjs"

const Redis = require(`${BULLMQ}/../ioredis`)
const url = process.env.REDIS_URL
const { hostname: host, port } = new URL(url)
const LAZY = { lazyConnect: true }

/** The database, and a function that returns the connection. */
const CONNECTIONS = {
  "no db": [0, () => ({ host, port })],
  "a number": [2, () => ({ host, port, db: 2 })],
  "a string": [2, () => ({ host, port, db: "2" })],
  "a URL": [12, () => ({ url: `${url}/12` })],
  "a URL without a database": [0, () => ({ url: `${url}/` })],
  "a URL's query": [2, () => ({ url: `${url}?family=4&db=2` })],
  "a URL's path and query": [2, () => ({ url: `${url}/2?db=3` })],
  "a URL without a scheme": [2, () => ({ url: `//${host}:${port}/2` })],
  "an address with a query": [2, () => ({ url: `${host}:${port}?db=2` })],
  "a URL and another db": [2, () => ({ url: `${url}/2`, db: 3 })],
  "a URL with 0 and another db": [0, () => ({ url: `${url}/0`, db: 3 })],
  "a db beside a URL without one": [3, () => ({ url, db: 3 })],
  "a client": [0, () => new Redis(url, LAZY)],
  "a client with a db": [2, () => new Redis({ host, port, db: "2", ...LAZY })],
  "a client with a URL": [2, () => new Redis(`${url}/2`, LAZY)],
  "a client with the option url, which it ignores": [0, () => new Redis({ host, port, url: `${url}/2`, ...LAZY })],
}

/** The test's Redis cannot serve these. */
const OTHER_CONNECTIONS = {
  "a URL with TLS and a password": [2, () => ({ url: `rediss://user:a%2F3@${host}:${port}/2` })],
  "a socket": [0, () => ({ url: `${process.env.TMPDIR}/2` })],
  "a socket with a query": [2, () => ({ url: `${process.env.TMPDIR}/socket?db=2` })],
  "a cluster": [0, () => new Redis.Cluster([{ host, port }], LAZY)],
  "a client of node-redis": [2, () => ({ duplicate() {}, options: { database: 2 } })],
}

const OPENERS = {
  Queue: (name, options) => new ours.Queue(name, options),
  Worker: (name, options) => new ours.Worker(name, async () => {}, { autorun: false, ...options }),
}

for (const [version, path] of Object.entries(REFERENCES)) {
  for (const [what, [db, connect]] of Object.entries(CONNECTIONS)) {
    it(`BullMQ ${version}: ${what} selects the database ${db}`, async (test) => {
      const { open } = setUp(test, undefined, { library: require(path) })
      const connection = connect()
      test.after(() => connection.disconnect?.())
      await open({ connection }).add("a")
      assert.equal(await open({ connection: { host, port, db } }).count(), 1)
    })
  }
}

for (const [what, [db, connect]] of Object.entries({ ...CONNECTIONS, ...OTHER_CONNECTIONS })) {
  it(`module: ${what} selects the database ${db}`, async () => {
    for (const [first, second] of [["Queue", "Worker"], ["Worker", "Queue"]]) {
      const name = randomUUID()
      await OPENERS[first](name, { connection: connect() }).close()
      await OPENERS[second](name, { connection: { db } }).close()
      assert.throws(() => OPENERS[second](name, { connection: { db: 9 } }), new RegExp(`${name} .* databases ${db} and 9.* own "prefix"`))
      assert.equal(warnings(new RegExp(name)), 1)
    }
  })
}

it("a rejected worker runs no job, and a prefix keeps the databases apart", async (test) => {
  const { queue, open, work } = setUp(test)
  await queue.add("a")
  assert.throws(() => work(async () => {}, { connection: { db: 1 }, prefix: "bull" }), /databases 0 and 1/)
  assert.deepEqual([await open({ connection: { db: 1 }, prefix: "other" }).count(), await open().count()], [0, 1])
})

it("a connection that is missing, or hides its database, matches any", () => {
  const name = randomUUID()
  for (const connection of [undefined, { db: 1 }, undefined, null, { duplicate() {} }, { db: 1 }]) OPENERS.Queue(name, { connection })
  assert.throws(() => OPENERS.Queue(name, { connection: {} }), /databases 1 and 0/)
})

it("neither the host nor the database is a part of the queue's name", async () => {
  const name = randomUUID()
  await OPENERS.Queue(name, { connection: { host: "localhost", db: 1 } }).add("a")
  assert.deepEqual(await Promise.all([{ host, db: 1 }, undefined].map((connection) => OPENERS.Queue(name, { connection }).count())), [1, 1])
})

it("copies of the package compare their databases", (test) => {
  const { name } = setUp(test)
  loadCopy()
  assert.throws(() => new (require("ngx-queues/bullmq").Queue)(name, { connection: { db: 1 } }), /databases 0 and 1/)
})
