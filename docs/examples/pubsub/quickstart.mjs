// Publishes one message and receives it, with Google's client over gRPC.
//
//   PUBSUB_EMULATOR_HOST=127.0.0.1:8085 node quickstart.mjs

import { Buffer } from "node:buffer"
import { PubSub } from "@google-cloud/pubsub"

const pubsub = new PubSub({ projectId: "shop" })
const [topic] = await pubsub.topic("greetings").get({ autoCreate: true })
const [subscription] = await topic.subscription("printer").get({ autoCreate: true })

subscription.on("message", async (/** @type {import("@google-cloud/pubsub").Message} */ message) => {
  console.log(`received ${message.data}`)
  message.ack()
  await subscription.close()
})

await topic.publishMessage({ data: Buffer.from("Hello") })
