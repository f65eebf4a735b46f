// What ../pubsub.mjs exports, over gRPC.

import { v1 } from "@google-cloud/pubsub"
import { credentials } from "@grpc/grpc-js"

const [servicePath, port] = process.env.PUBSUB_EMULATOR_HOST.split(":")

export const projectId = "shop"
export const options = {
  servicePath, port: Number(port), projectId, sslCreds: credentials.createInsecure(),
}
export const publisher = new v1.PublisherClient(options)
export const subscriber = new v1.SubscriberClient(options)
