"""The Python senders or worker of interfaces.mjs.

"send" reads lines "SENDER BODY", and prints the sender when the job is stored.
"work [CONCURRENCY]" prints the checksum of each job's data.
"""

import json
import os
import sys
import zlib
from concurrent.futures import ThreadPoolExecutor

from ngx_queues import Job, Queue, Worker

MAX_SENDERS = 64

queue = Queue("bench")


def send(line: bytes) -> None:
    sender, body = line.split(b" ", 1)
    queue.send("job", json.loads(body))
    os.write(1, sender + b"\n")


def handle(job: Job) -> None:
    body = json.dumps(job.data, ensure_ascii=False, separators=(",", ":"))
    os.write(1, b"%d\n" % zlib.crc32(body.encode()))


if __name__ == "__main__":
    role, concurrency = sys.argv[1:]
    if role == "send":
        with ThreadPoolExecutor(MAX_SENDERS) as senders:
            for line in sys.stdin.buffer:
                senders.submit(send, line).add_done_callback(
                    lambda future: future.result())
    else:
        options = {"concurrency": int(concurrency)} if concurrency else {}
        worker = Worker(queue, **options)
        worker.handler("job")(handle)
        worker.run()
