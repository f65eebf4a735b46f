// The SDK for JavaScript with its defaults. t/interop/sqs_outage.t describes the output.

import { createRequire } from "node:module"
import { createInterface } from "node:readline"

const require = createRequire(`${process.env.MODULES}/package.json`)
const { SQS } = require("@aws-sdk/client-sqs")

const sqs = new SQS({ endpoint: process.env.AWS_ENDPOINT_URL_SQS })

for await (const body of createInterface({ input: process.stdin })) {
  const start = performance.now()
  const result = await sqs.sendMessage({ QueueUrl: "jobs", MessageBody: body }).then(() => "sent", () => "failed")

  console.log(`${body} ${result} ${Math.round(performance.now() - start)}`)
}
