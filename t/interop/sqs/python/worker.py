"""Celery with the manual's settings. t/interop/sqs.t describes the commands."""

import os
import sys
import time

from tasks import app


@app.task(name="job")
def run(job):
    os.write(1, f"started {job}\n".encode())
    if job.startswith("fail"):
        raise RuntimeError(job)
    while job.startswith("hold"):
        try:
            os.remove(job)
            break
        except FileNotFoundError:
            time.sleep(0.05)
    os.write(1, f"finished {job}\n".encode())


if sys.argv[1] == "send":
    for line in sys.stdin:
        queue, name = line.split()
        run.apply_async([name], queue=queue, MessageGroupId=name[0])
else:
    app.worker_main(["worker", "--concurrency", "1", "--loglevel", "info",
                     "--queues", "jobs,jobs.fifo"])
