"""boto3 with its defaults. t/interop/sqs_outage.t describes the output."""

import sys
import time

import boto3
from botocore.exceptions import ClientError

sqs = boto3.client("sqs")

for line in sys.stdin:
    body, result, start = line.strip(), "sent", time.monotonic()
    try:
        sqs.send_message(QueueUrl="jobs", MessageBody=body)
    except ClientError:
        result = "failed"
    print(body, result, int((time.monotonic() - start) * 1000), flush=True)
