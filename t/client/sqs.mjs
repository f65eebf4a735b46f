// All 23 actions through AWS's SDK for JavaScript, which verifies body digests,
// and a retry in sqs-consumer.

import assert from "node:assert/strict"
import { once } from "node:events"
import { createRequire } from "node:module"
import { setTimeout as sleep } from "node:timers/promises"

const require = createRequire(`${process.env.MODULES}/package.json`)
const sdk = require("@aws-sdk/client-sqs")
const { Consumer } = require("sqs-consumer")

const options = { endpoint: process.env.AWS_ENDPOINT_URL_SQS }
const sqs = new sdk.SQS({ ...options, region: "eu-west-1" })

async function attributes(QueueUrl) {
  return (await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ["All"] })).Attributes
}

const dead = (await sqs.createQueue({ QueueName: "node-dead" })).QueueUrl
const { QueueUrl } = await sqs.createQueue({ QueueName: "node", tags: { a: "1" } })
const SourceArn = (await attributes(dead)).QueueArn

assert.equal(SourceArn, "arn:aws:sqs:eu-west-1:000000000000:node-dead")
assert.equal((await sqs.getQueueUrl({ QueueName: "node" })).QueueUrl, QueueUrl)
assert.deepEqual((await sqs.listQueues({ QueueNamePrefix: "node" })).QueueUrls, [QueueUrl, dead])

const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: SourceArn, maxReceiveCount: 2 })
await sqs.setQueueAttributes({ QueueUrl, Attributes: { RedrivePolicy } })
assert.deepEqual((await sqs.listDeadLetterSourceQueues({ QueueUrl: dead })).queueUrls, [QueueUrl])

await sqs.tagQueue({ QueueUrl, Tags: { b: "é" } })
await sqs.untagQueue({ QueueUrl, TagKeys: ["a"] })
assert.deepEqual((await sqs.listQueueTags({ QueueUrl })).Tags, { b: "é" })

const MessageAttributes = { bytes: { DataType: "Binary", BinaryValue: Uint8Array.of(0, 255) } }
await sqs.sendMessage({ QueueUrl, MessageBody: '"\\\r\n😀', MessageAttributes })

const [message] = (await sqs.receiveMessage({ QueueUrl, MessageAttributeNames: ["All"] })).Messages
const Entries = [{ Id: "a", ReceiptHandle: message.ReceiptHandle, VisibilityTimeout: 60 }]

assert.deepEqual(message.MessageAttributes, MessageAttributes)
for (const action of ["changeMessageVisibilityBatch", "deleteMessageBatch"]) {
  assert.deepEqual((await sqs[action]({ QueueUrl, Entries })).Successful, [{ Id: "a" }])
}

// The consumer calls deleteMessage, and changeMessageVisibility after a failure.

const attempts = []
const consumer = Consumer.create({
  sqs,
  queueUrl: QueueUrl,
  terminateVisibilityTimeout: true,
  messageSystemAttributeNames: ["ApproximateReceiveCount"],
  async handleMessage({ Body, Attributes }) {
    const attempt = `${Body} ${Attributes.ApproximateReceiveCount}`
    attempts.push(attempt)
    if (attempt !== "flaky 2") throw new Error(attempt)
  },
})
const processed = once(consumer, "message_processed")

consumer.start()
await sqs.sendMessageBatch({ QueueUrl, Entries: ["flaky", "poison"].map((Id) => ({ Id, MessageBody: Id })) })
await processed
while ((await attributes(dead)).ApproximateNumberOfMessages !== "1") await sleep(50)
consumer.on("error", ({ code }) => assert.equal(code, "AbortError"))
consumer.stop({ abort: true })
assert.deepEqual(attempts.sort(), ["flaky 1", "flaky 2", "poison 1", "poison 2"])

const { TaskHandle } = await sqs.startMessageMoveTask({ SourceArn })
let task
while (task?.Status !== "COMPLETED") {
  await sleep(50)
  task = (await sqs.listMessageMoveTasks({ SourceArn })).Results[0]
}
assert.equal(task.ApproximateNumberOfMessagesMoved, 1)
await assert.rejects(sqs.cancelMessageMoveTask({ TaskHandle }), sdk.ResourceNotFoundException)

const permission = { QueueUrl, Label: "a", AWSAccountIds: ["111111111111"], Actions: ["*"] }
await assert.rejects(sqs.addPermission(permission), sdk.UnsupportedOperation)
await assert.rejects(sqs.removePermission(permission), { Code: "InvalidParameterValue" })

// This client takes its region from the environment that "make run" prints.

const credentials = { accessKeyId: process.env.AWS_ACCESS_KEY_ID, secretAccessKey: "wrong" }
await assert.rejects(new sdk.SQS({ ...options, credentials }).listQueues({}), { name: "SignatureDoesNotMatch" })

await sqs.purgeQueue({ QueueUrl })
await sqs.deleteQueue({ QueueUrl })
await assert.rejects(attributes(QueueUrl), sdk.QueueDoesNotExist)
sqs.destroy()
