"""Dramatiq's broker with its defaults.

A job waits for the file "go". If its name starts with "fail", its first
attempt then fails.
"""

import os
import sys
import time

import dramatiq
from dramatiq_sqs import SQSBroker

dramatiq.set_broker(SQSBroker())


@dramatiq.actor(min_backoff=100)
def run(job):
    is_first = not os.path.exists("go")
    os.write(1, f"started {job}\n".encode())
    while not os.path.exists("go"):
        time.sleep(0.05)
    if is_first and job.startswith("fail"):
        raise RuntimeError(job)
    os.write(1, f"finished {job}\n".encode())


if __name__ == "__main__":
    for name in sys.argv[1:]:
        run.send(name)
