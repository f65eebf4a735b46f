"""The Python producer or worker of JobPackages.pm. It is used like jobs.mjs."""

import json
import os
import sys
import time
from pathlib import Path

QUEUE = sys.argv[1]
SETTINGS = json.loads(sys.argv[2])
TEXT = "x" * (SETTINGS["bytes"] - len('{"number":1000,"text":""}'))


def handle(data):
    if SETTINGS.get("uneven"):
        time.sleep((1 + data["number"] * 17 % 40) / 1000)
    os.write(1, b"\0")


def handle_job(job):
    handle(job.data)


def use_package():
    sys.path.insert(0, str(Path(__file__).parents[2] / "src/clients/python"))
    from ngx_queues import Queue, Worker

    queue = Queue(QUEUE)
    worker = Worker(queue, concurrency=SETTINGS["consumers"])
    worker.handler("job")(handle_job)
    return lambda data: queue.send("job", data), worker.run


def use_celery():
    from celery import Celery

    app = Celery(QUEUE, broker=f"redis+socket://{SETTINGS['socket']}")
    arguments = ["worker", f"--concurrency={SETTINGS['consumers']}"]
    task = app.task(name="job")(handle)
    return task.delay, lambda: app.worker_main(arguments)


def produce():
    for line in sys.stdin:
        count, rate = map(int, line.split())
        start = time.monotonic()
        for number in range(count):
            if rate:
                time.sleep(max(start + number / rate - time.monotonic(), 0))
            send({"number": number, "text": TEXT})
        time.sleep(0.05)  # the last acks belong to this round
        os.write(1, b"0\n")


send, work = use_celery() if SETTINGS["client"] == "celery" else use_package()

if __name__ == "__main__":
    if SETTINGS["consumers"]:
        work()
    else:
        produce()
