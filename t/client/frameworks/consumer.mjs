// sqs-consumer, with AWS's SDK as the sender. See NgxQueues::Frameworks.

import { appendFileSync, existsSync } from "node:fs"
import { createRequire } from "node:module"
import { setTimeout as sleep } from "node:timers/promises"

const require = createRequire(`${process.env.MODULES}/package.json`)
const { SQS } = require("@aws-sdk/client-sqs")
const { Consumer } = require("sqs-consumer")

const [command, ...names] = process.argv.slice(2)
const log = process.env.JOBS
const sqs = new SQS({ endpoint: process.env.AWS_ENDPOINT_URL_SQS })
const { QueueUrl } = await sqs.createQueue({ QueueName: process.env.QUEUE })

async function handleMessage(job) {
  appendFileSync(log, `${job.Body} ${Date.now() / 1000}\n`)
  while (job.Body === "hold" && !existsSync(`${log}.go`)) await sleep(50)
  if (job.Body === "fail") throw new Error(job.Body)
  return job
}

if (command === "send") {
  for (const MessageBody of names) await sqs.sendMessage({ QueueUrl, MessageBody, MessageGroupId: "tenant" })
} else {
  const consumer = Consumer.create({ sqs, queueUrl: QueueUrl, handleMessage, pollingCompleteWaitTimeMs: 60000 })

  consumer.on("error", console.error)
  consumer.on("stopped", () => process.exit())
  process.on("SIGTERM", () => {
    consumer.stop()
    console.log("shutdown")
  })
  consumer.start()
}
