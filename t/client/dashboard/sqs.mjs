// A FIFO queue that an SQS client created and filled.

async function call(t, action, parameters) {
  const response = await fetch(`${process.env.URL}/sqs/`, {
    method: "POST",
    headers: { "X-Amz-Target": `AmazonSQS.${action}` },
    body: JSON.stringify(parameters),
  })
  t.is(response.status, 200, action)
}

export async function sqs(t) {
  await call(t, "CreateQueue", { QueueName: "jobs.fifo", Attributes: { FifoQueue: "true" } })
  await call(t, "SendMessage", {
    QueueUrl: "jobs.fifo",
    MessageBody: "<b>from SQS</b>",
    MessageGroupId: "g",
    MessageDeduplicationId: "d",
  })

  const page = await t.inside()
  await page.getByRole("link", { name: "jobs.fifo" }).click()
  t.is(await page.locator("pre.text").first().textContent(), "<b>from SQS</b>", "the message is shown")
}
