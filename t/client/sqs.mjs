// All 23 actions through AWS's SDK for JavaScript, which verifies body digests,
// retries, slow jobs, heartbeats and shutdown in sqs-consumer, and a FIFO dead letter
// that is sent back.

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

function stop(consumer) {
  consumer.on("error", ({ code }) => assert.equal(code, "AbortError"))
  consumer.stop({ abort: true })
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
  async handleMessage(job) {
    const attempt = `${job.Body} ${job.Attributes.ApproximateReceiveCount}`
    attempts.push(attempt)
    if (attempt !== "flaky 2") throw new Error(attempt)
    return job
  },
})
const processed = once(consumer, "message_processed")

consumer.start()
await sqs.sendMessageBatch({ QueueUrl, Entries: ["flaky", "poison"].map((Id) => ({ Id, MessageBody: Id })) })
await processed
while ((await attributes(dead)).ApproximateNumberOfMessages !== "1") await sleep(50)
stop(consumer)
assert.deepEqual(attempts.sort(), ["flaky 1", "flaky 2", "poison 1", "poison 2"])

const { TaskHandle } = await sqs.startMessageMoveTask({ SourceArn })
let task
while (task?.Status !== "COMPLETED") {
  await sleep(50)
  task = (await sqs.listMessageMoveTasks({ SourceArn })).Results[0]
}
assert.equal(task.ApproximateNumberOfMessagesMoved, 1)
await assert.rejects(sqs.cancelMessageMoveTask({ TaskHandle }), sdk.ResourceNotFoundException)

// Each run of a job ends only after the other worker has received it again.

const slow = (await sqs.createQueue({ QueueName: "slow", Attributes: { VisibilityTimeout: "1" } })).QueueUrl
const finishRun = []
const workers = [1, 2].map(() =>
  Consumer.create({
    sqs,
    queueUrl: slow,
    handleMessage: (job) => new Promise((resolve) => finishRun.push(() => resolve(job))),
  }),
)

for (const worker of workers) worker.start()
await sqs.sendMessage({ QueueUrl: slow, MessageBody: "job" })
while (finishRun.length < 2) await sleep(50)

for (const finish of finishRun.slice()) {
  const deleted = Promise.race(workers.map((worker) => once(worker, "message_processed")))

  finish()
  await deleted

  const counts = await attributes(slow)

  assert.deepEqual([counts.ApproximateNumberOfMessages, counts.ApproximateNumberOfMessagesNotVisible], ["0", "0"])
}

assert.equal(finishRun.length, 2)
workers.forEach(stop)

// Heartbeats keep a job beyond its visibility timeout, and stop() waits for it.

const long = { QueueUrl: (await sqs.createQueue({ QueueName: "long" })).QueueUrl }
let finishJob
const patient = Consumer.create({
  sqs,
  queueUrl: long.QueueUrl,
  visibilityTimeout: 6,
  heartbeatInterval: 0.25,
  pollingCompleteWaitTimeMs: 60000,
  handleMessage: (job) => new Promise((resolve) => (finishJob = () => resolve(job))),
})
const events = []

for (const name of ["message_processed", "stopped"]) patient.on(name, () => events.push(name))
await sqs.sendMessage({ ...long, MessageBody: "job" })
patient.start()
while (!finishJob) await sleep(50)
patient.stop()
assert.equal((await sqs.receiveMessage({ ...long, WaitTimeSeconds: 7 })).Messages?.[0], undefined)

// From here on, a heartbeat can arrive after the delete.
patient.on("error", ({ message }) => assert.match(message, /^Error changing visibility timeout: .*Message does not exist/))
finishJob()
while (!events.includes("stopped")) await sleep(50)
assert.deepEqual(events, ["message_processed", "stopped"])
assert.equal((await attributes(long.QueueUrl)).ApproximateNumberOfMessagesNotVisible, "0")

// Tools that move dead letters send a copy with the ids that they received.

async function receiveOne(QueueUrl, VisibilityTimeout) {
  const request = { QueueUrl, VisibilityTimeout, WaitTimeSeconds: 20, MessageSystemAttributeNames: ["All"] }

  return (await sqs.receiveMessage(request)).Messages?.[0]
}

const failed = (await sqs.createQueue({ QueueName: "failed.fifo", Attributes: { FifoQueue: "true" } })).QueueUrl
const policy = JSON.stringify({ deadLetterTargetArn: (await attributes(failed)).QueueArn, maxReceiveCount: 1 })
const payments = (
  await sqs.createQueue({ QueueName: "payments.fifo", Attributes: { FifoQueue: "true", RedrivePolicy: policy } })
).QueueUrl

await sqs.sendMessage({ QueueUrl: payments, MessageBody: "pay", MessageGroupId: "g", MessageDeduplicationId: "pay-1" })

const timedOut = await receiveOne(payments, 0)
const letter = await receiveOne(failed, 600)
const { MessageGroupId, MessageDeduplicationId } = letter.Attributes

await assert.rejects(sqs.deleteMessage({ QueueUrl: payments, ReceiptHandle: timedOut.ReceiptHandle }), {
  Code: "InvalidParameterValue",
  message: /The receipt handle has expired/,
})
await sqs.sendMessage({ QueueUrl: payments, MessageBody: letter.Body, MessageGroupId, MessageDeduplicationId })
await sqs.deleteMessage({ QueueUrl: failed, ReceiptHandle: letter.ReceiptHandle })
assert.equal((await receiveOne(payments, 600))?.Body, "pay")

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

// With its default settings, the SDK retries a send to a full queue.

const bounded = await sqs.createQueue({ QueueName: "bounded", Attributes: { MaxBacklog: "1" } })
const toBounded = { QueueUrl: bounded.QueueUrl, MessageBody: "x" }

await sqs.sendMessage(toBounded)
await assert.rejects(sqs.sendMessage(toBounded),
  (error) => error.name === "RequestThrottled" && error.$metadata.attempts === 3)

sqs.middlewareStack.add((next) => (args) => next(args).catch(async (error) => {
  await sqs.purgeQueue({ QueueUrl: bounded.QueueUrl })
  throw error
}), { step: "deserialize", priority: "high" })
assert.equal((await sqs.sendMessage(toBounded)).$metadata.attempts, 2)
