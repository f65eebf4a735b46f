"""A Celery task that fails once. Run this file to enqueue it."""

import logging
import os
import time
from typing import Any
from urllib.parse import urlsplit

from celery import Celery, Task
from kombu.transport.SQS import Channel

endpoint = urlsplit(os.environ["AWS_ENDPOINT_URL_SQS"])

app = Celery("tasks", broker=f"sqs://{endpoint.netloc}")
app.conf.broker_transport_options = {
    "is_secure": endpoint.scheme == "https",
    "visibility_timeout": 120,
    "polling_interval": 0.05,
}
app.conf.task_acks_late = True
app.conf.task_acks_on_failure_or_timeout = False
app.conf.worker_prefetch_multiplier = 1

# Workaround for Celery 5.7: Kombu turns a failed poll into an empty list, but
# then expects a dict, and the worker stops.
on_messages = Channel._on_messages_ready


def on_poll(channel: Any, url: str, name: str, result: Any) -> Any:
    if result == []:
        logging.warning("A poll of the queue %s failed", name)
        time.sleep(1)
    return on_messages(channel, url, name, result or {})


Channel._on_messages_ready = on_poll


@app.task(bind=True)  # type: ignore
def charge(task: Task, order: int) -> str:
    if task.request.retries == 0:
        raise task.retry(countdown=1)
    return f"charged order {order}"


if __name__ == "__main__":
    charge.delay(42)
