"""Celery with the settings of the SQS guide. See NgxQueues::Frameworks."""

import os
import sys
import time

from celery.signals import worker_ready
from celery.worker import state
from tasks import app

app.conf.task_default_queue = os.environ["QUEUE"]

if os.environ.get("FETCH_AHEAD"):
    app.conf.worker_prefetch_multiplier = 4


@app.task(name="job")
def job(name):
    with open(os.environ["JOBS"], "a", encoding="utf-8") as log:
        print(name, time.time(), file=log)
    while name == "hold" and not os.path.exists(os.environ["JOBS"] + ".go"):
        time.sleep(0.05)
    if name == "fail":
        raise RuntimeError(name)


@worker_ready.connect
def report_active_job(sender, **_):
    # "Task accepted" is logged in a callback in which Celery 5.2 drops SIGTERM.
    if state.active_requests:
        os.write(2, b"A job is active\n")
    else:
        sender.timer.call_after(0.1, report_active_job, (sender,))


if sys.argv[1] == "send":
    for argument in sys.argv[2:]:
        job.apply_async([argument], MessageGroupId="tenant")
else:
    app.worker_main(["worker", "--concurrency", "1", "--loglevel", "info"])
