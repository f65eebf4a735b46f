// An sqs-consumer with its defaults, whose handler always fails. See t/soak/retries.

import { createRequire } from "node:module"

const require = createRequire(`${process.env.MODULES}/package.json`)
const { SQSClient } = require("@aws-sdk/client-sqs")
const { Consumer } = require("sqs-consumer")

const [queueUrl, variant] = process.argv.slice(2)
const consumer = Consumer.create({
  sqs: new SQSClient({ endpoint: process.env.AWS_ENDPOINT_URL_SQS }),
  queueUrl,
  ...(variant === "release" && { terminateVisibilityTimeout: true }),
  async handleMessage() {
    console.log(`attempt at ${Date.now() / 1000}`)
    throw new Error("failed")
  },
})

consumer.on("error", console.error)
consumer.start()
