"""Celery with the settings of the SQS guide. See NgxQueues::Frameworks."""

import os
import sys
import time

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


if sys.argv[1] == "send":
    for argument in sys.argv[2:]:
        job.apply_async([argument], MessageGroupId="tenant")
else:
    app.worker_main(["worker", "--concurrency", "1", "--loglevel", "info"])
