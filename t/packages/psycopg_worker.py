"""Runs 100 jobs on a connection that the import has opened. See forks.t.

An argument is a start method. The environment has DATABASE_URL.
"""

import json
import multiprocessing
import os
import sys
import threading

import psycopg

from ngx_queues import Queue, Worker

database = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
queue = Queue("psycopg", finished_retention_seconds=600)
worker = Worker(queue, concurrency=4)
results = []


@worker.task(attempts=1, timeout_seconds=20)
def query(number):
    row, session, _ = database.execute(
        f"SELECT {number}, pg_backend_pid(), pg_sleep(0.01)").fetchone()
    return {"row": row, "session": session, "process": os.getpid()}


def collect(sent):
    try:
        results.extend(queue.result(each["message_id"]) for each in sent)
    finally:
        worker.stop()


if __name__ == "__main__":
    if sys.argv[1:]:
        multiprocessing.set_start_method(sys.argv[1])
    threading.Thread(target=collect,
                     args=[[query.send(n) for n in range(100)]]).start()
    worker.run()
    print(json.dumps({
        "jobs": results,
        "method": multiprocessing.get_start_method(allow_none=True)}))
