// The cases of t/pubsub/grpc_tenants.t.

import assert from "node:assert/strict"
import { once } from "node:events"
import { createServer } from "node:http"
import { v1 } from "@google-cloud/pubsub"
import { status } from "@grpc/grpc-js"
import { createRemoteJWKSet, jwtVerify } from "jose"
import { run, until } from "../pubsub/cases.mjs"
import { options } from "./clients.mjs"

const { ACME_PORT, GLOBEX_PORT, LIMITED_PORT, ISSUER } = process.env
const NO_RETRY = { retry: { retryCodes: [] } }

const [acme, globex, limited] = [ACME_PORT, GLOBEX_PORT, LIMITED_PORT].map(Number).map((port) => ({
  publisher: new v1.PublisherClient({ ...options, port }),
  subscriber: new v1.SubscriberClient({ ...options, port }),
  schemas: new v1.SchemaServiceClient({ ...options, port }),
}))

// Returns the name of a new subscription with two messages. Streams confirm its acks.
async function subscribe({ publisher, subscriber }, id, settings = { enableExactlyOnceDelivery: true }, project = "shop") {
  const [topic, name] = ["topics", "subscriptions"].map((kind) => `projects/${project}/${kind}/${id}`)
  await publisher.createTopic({ name: topic })
  await subscriber.createSubscription({ name, topic, ackDeadlineSeconds: 600, ...settings })
  await publisher.publish({ topic, messages: ["a", "b"].map((text) => ({ data: Buffer.from(text) })) })
  return name
}

async function exchange(stream, request) {
  stream.write(request)
  return (await once(stream, "data"))[0]
}

async function openStream({ subscriber }, subscription) {
  const stream = subscriber.streamingPull().on("error", () => {})
  const { receivedMessages } = await exchange(stream, { subscription, streamAckDeadlineSeconds: 600 })
  return { stream, ackIds: receivedMessages.map(({ ackId }) => ackId) }
}

// Makes four requests: an extension and an ack, each as a call and in the stream.
async function settle({ subscriber }, subscription, { stream, ackIds: [first, second] }) {
  await subscriber.modifyAckDeadline({ subscription, ackIds: [first], ackDeadlineSeconds: 60 }, NO_RETRY)
  await subscriber.acknowledge({ subscription, ackIds: [first] }, NO_RETRY)
  const extended = await exchange(stream, { modifyDeadlineAckIds: [second], modifyDeadlineSeconds: [60] })
  const acknowledged = await exchange(stream, { ackIds: [second] })
  assert.deepEqual([extended.modifyAckDeadlineConfirmation.ackIds, acknowledged.acknowledgeConfirmation.ackIds], [[second], [second]])
}

await run({
  async "a push token names its own project"() {
    const keys = createRemoteJWKSet(new URL(`${ISSUER}/.well-known/jwks.json`))
    const tokens = new Map()
    const server = createServer(({ url, headers }, response) => {
      tokens.set(url.slice(1), headers.authorization.split(" ")[1])
      response.end()
    })
    await once(server.listen(0, "127.0.0.1").unref(), "listening")

    // With three projects, at least two share a worker's cache.
    const subjects = new Set()
    for (const [clients, project] of [[acme, "acme/shop"], [globex, "globex/shop"], [acme, "acme/staging"]]) {
      const pushEndpoint = `http://127.0.0.1:${server.address().port}/${project}`
      const oidcToken = { serviceAccountEmail: "push@example.com", audience: "orders" }
      await subscribe(clients, "pushed", { pushConfig: { pushEndpoint, oidcToken } }, project.split("/")[1])
      await until(() => tokens.has(project), 30)
      const { payload } = await jwtVerify(tokens.get(project), keys, { issuer: `${ISSUER}/${project}`, audience: "orders" })
      assert.equal(payload.project, project)
      subjects.add(payload.sub).add(payload.azp)
    }
    assert.equal(subjects.size, 1)
  },

  async "acks and extensions have their own rate limit, and unimplemented calls none"() {
    const subscription = await subscribe(acme, "limited")
    const pull = () => limited.subscriber.pull({ subscription, maxMessages: 1, returnImmediately: true }, NO_RETRY)
    for (let i = 0; i < 5; i++) {
      await assert.rejects(limited.schemas.getSchema({ name: "projects/shop/schemas/any" }, NO_RETRY), { code: status.UNIMPLEMENTED })
      await assert.rejects(limited.subscriber.getIamPolicy({ resource: subscription }, NO_RETRY), { code: status.UNIMPLEMENTED })
    }

    const open = await openStream(limited, subscription)
    for (let i = 0; i < 3; i++) await pull()
    await assert.rejects(pull(), { code: status.RESOURCE_EXHAUSTED })
    await assert.rejects(openStream(limited, subscription), { code: status.UNAVAILABLE })

    await settle(limited, subscription, open)
    await assert.rejects(limited.subscriber.acknowledge({ subscription, ackIds: open.ackIds }, NO_RETRY), { code: status.RESOURCE_EXHAUSTED })
    await assert.rejects(exchange(open.stream, { ackIds: open.ackIds }), { code: status.UNAVAILABLE, details: /rate limit for the organization/ })
  },

  async "invalid handles from the same address stop no subscriber"() {
    const [subscription] = await Promise.all([acme, globex].map((clients) => subscribe(clients, "neighbors")))
    const body = JSON.stringify({ receiptHandles: Array(10).fill("wrong") })
    await until(async () => (await fetch(`${ISSUER}/v1/receipts/ack`, { method: "POST", body })).status === 429, 30)
    await assert.rejects(globex.subscriber.acknowledge({ subscription, ackIds: Array(110).fill("wrong") }, NO_RETRY), { code: status.INVALID_ARGUMENT })

    const open = await openStream(acme, subscription)
    await settle(acme, subscription, open)
    open.stream.cancel()
  },
})
