"""Runs the queue, message, tag and permission actions through boto3."""

import json
import os
import urllib.request

import boto3
from botocore.exceptions import ClientError

sqs = boto3.client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL_SQS"])


def fails(exception, action, **parameters):
    try:
        action(**parameters)
    except exception as error:
        return error.response["Error"]["Code"]
    raise AssertionError(f"{action} succeeded")


def receive():
    return sqs.receive_message(
        **queue, MessageAttributeNames=["All"], AttributeNames=[]
    )["Messages"][0]


dead = sqs.create_queue(QueueName="boto-dead")["QueueUrl"]
url = sqs.create_queue(QueueName="boto", tags={"a": "1"})["QueueUrl"]
queue = {"QueueUrl": url}

assert sqs.get_queue_url(QueueName="boto")["QueueUrl"] == url

# boto3 signs the normalized path, but sends the path as it was given.
for path in ("//", "/./", "/a//../"):
    client = boto3.client("sqs", endpoint_url=sqs.meta.endpoint_url + path)
    found = client.get_queue_url(QueueName="boto")["QueueUrl"]
    client.list_queue_tags(QueueUrl=found)

pages = sqs.get_paginator("list_queues").paginate(
    QueueNamePrefix="boto", PaginationConfig={"PageSize": 1}
)
assert [page["QueueUrls"] for page in pages] == [[url], [dead]]

arn = sqs.get_queue_attributes(
    QueueUrl=dead, AttributeNames=["QueueArn"]
)["Attributes"]["QueueArn"]
policy = json.dumps({"deadLetterTargetArn": arn, "maxReceiveCount": 9})
sqs.set_queue_attributes(**queue, Attributes={"RedrivePolicy": policy})
assert sqs.list_dead_letter_source_queues(QueueUrl=dead)["queueUrls"] == [url]

sqs.tag_queue(**queue, Tags={"<b>": "é"})
sqs.untag_queue(**queue, TagKeys=["a"])
assert sqs.list_queue_tags(**queue)["Tags"] == {"<b>": "é"}

body = ' <a>&amp;"\r\n\t+%😀]]> '
attributes = {
    "bytes": {"DataType": "Binary", "BinaryValue": bytes(range(256))},
    "text": {"DataType": "String.xml", "StringValue": body},
}
sent = sqs.send_message_batch(**queue, Entries=[
    {"Id": "good", "MessageBody": body, "MessageAttributes": attributes},
    {"Id": "bad", "MessageBody": "\0"},
])
assert sent["Failed"][0]["SenderFault"] is True

message = receive()
assert message["MessageId"] == sent["Successful"][0]["MessageId"]
assert (message["Body"], message["MessageAttributes"]) == (body, attributes)

sqs.change_message_visibility(
    **queue, ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=0
)
entry = {"Id": "a", "ReceiptHandle": receive()["ReceiptHandle"]}
for result in (
    sqs.change_message_visibility_batch(
        **queue, Entries=[{**entry, "VisibilityTimeout": 60}]
    ),
    sqs.delete_message_batch(**queue, Entries=[entry]),
):
    assert result["Successful"] == [{"Id": "a"}]

# boto3 cannot presign an action in the JSON protocol.
if sqs.meta.service_model.protocol == "query":
    urllib.request.urlopen(sqs.generate_presigned_url(
        "send_message", {**queue, "MessageBody": body}, HttpMethod="GET"
    ))
    assert receive()["Body"] == body

sts = boto3.client("sts", endpoint_url=sqs.meta.endpoint_url)
assert sts.get_caller_identity()["Account"] == arn.split(":")[4]
sns = boto3.client("sns", endpoint_url=sqs.meta.endpoint_url)
assert fails(ClientError, sns.create_topic, Name="a") == "InvalidAction"

errors = sqs.exceptions
fails(errors.QueueNameExists, sqs.create_queue,
      QueueName="boto", Attributes={"DelaySeconds": "1"})
fails(errors.EmptyBatchRequest, sqs.delete_message_batch, **queue, Entries=[])
fails(errors.ReceiptHandleIsInvalid, sqs.delete_message,
      **queue, ReceiptHandle="x")
fails(errors.UnsupportedOperation, sqs.add_permission,
      **queue, Label="a", AWSAccountIds=["1" * 12], Actions=["*"])
code = fails(ClientError, sqs.remove_permission, **queue, Label="a")
assert code == "InvalidParameterValue"

sqs.purge_queue(**queue)
sqs.delete_queue(**queue)
fails(errors.QueueDoesNotExist, sqs.send_message, **queue, MessageBody="x")

bounded = sqs.create_queue(QueueName="boto-bounded",
                           Attributes={"MaxBacklog": "1"})["QueueUrl"]
sqs.send_message(QueueUrl=bounded, MessageBody="x")


def make_room(response, **_):
    if response[0].status_code != 200:
        sqs.purge_queue(QueueUrl=bounded)


# With its default settings, boto3 retries a send to a full queue.
sqs.meta.events.register_first("needs-retry.sqs.SendMessage", make_room)
sent = sqs.send_message(QueueUrl=bounded, MessageBody="y")
assert sent["ResponseMetadata"]["RetryAttempts"] == 1
