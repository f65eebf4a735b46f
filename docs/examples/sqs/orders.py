"""Sends three orders to a FIFO queue, then processes them in order."""

import os

import boto3

sqs = boto3.resource("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL_SQS"])
queue = sqs.create_queue(
    QueueName="orders.fifo",
    Attributes={"FifoQueue": "true", "ContentBasedDeduplication": "true"},
)

for number in (1, 2, 2, 3):
    queue.send_message(MessageBody=f"order {number}", MessageGroupId="ann")

messages = queue.receive_messages(MaxNumberOfMessages=10, WaitTimeSeconds=20)

for message in messages:
    print(message.body)
    message.delete()
