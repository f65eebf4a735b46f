"""A Celery task that always fails. Run this file to enqueue it.

t/soak/retries sets QUEUE and VARIANT.
"""

import os
import time
from urllib.parse import urlsplit

from celery import Celery

endpoint = urlsplit(os.environ["AWS_ENDPOINT_URL_SQS"])

app = Celery("sqs_retries", broker=f"sqs://{endpoint.netloc}")
app.conf.broker_transport_options = {"is_secure": False}
app.conf.task_default_queue = os.environ["QUEUE"]

if os.environ["VARIANT"] == "keep":
    app.conf.task_acks_late = True
    app.conf.task_acks_on_failure_or_timeout = False


@app.task(name="fail")  # type: ignore
def fail() -> None:
    print(f"attempt at {time.time()}")
    raise RuntimeError("failed")


if __name__ == "__main__":
    fail.delay()
