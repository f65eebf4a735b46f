"""A worker for children.t. The argument is the start method."""

import asyncio
import ctypes
import functools
import logging
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from ngx_queues import Queue, Worker

queue = Queue("q", finished_retention_seconds=600)
worker = Worker(queue, concurrency=2, visibility_timeout_seconds=3,
                shutdown_seconds=600)
logging.getLogger("own").addHandler(logging.StreamHandler())
logging.getLogger("own").propagate = False


def handler(function):
    return worker.handler(function.__name__, attempts=1)(function)


class TwoArguments(Exception):
    """pickle can write this, but cannot read it."""

    def __init__(self, first, second):
        super().__init__(f"{first} {second}")


@handler
def pid(job):
    return os.getpid()


@handler
def wait(job):
    Path(job.data["started"]).write_text(str(os.getpid()))
    while not os.path.exists(job.data["waitFor"]):
        time.sleep(0.01)
    return "finished"


@handler
def hold_gil(job):
    program = subprocess.Popen(["sleep", "600"])
    Path(job.data["started"]).write_text(f"{os.getpid()} {program.pid}")
    ctypes.PyDLL(None).sleep(600)


@handler
async def count_in_loop(job):
    loop = asyncio.get_running_loop()
    loop.jobs = await asyncio.sleep(0, getattr(loop, "jobs", 0) + 1)
    return loop.jobs


@worker.task
def write_logs(text):
    logging.getLogger("own").warning("own %s", text)
    logging.getLogger("audit").debug("audit %s", text, extra={"by": sys.stdin})
    logging.debug("hidden %s", text)
    logging.info("root %s", text, exc_info=TwoArguments("x" * 300_000, "end"))


@handler
def pool(job):
    with multiprocessing.get_context("fork").Pool(2) as processes:
        processes.apply_async(time.sleep, [600])  # only SIGTERM ends this
        return processes.map(abs, job.data)


@handler
def send(job):
    return queue.send("pid")["message_id"]


@handler
def crash(job):
    if os.fork() == 0:  # must not hide the crash by keeping a pipe open
        time.sleep(600)
    os.kill(os.getpid(), signal.SIGKILL)


@handler
def exit(job):
    sys.exit(3)


@handler
def unpicklable(job):
    raise TwoArguments("odd", "\udc80") from KeyError("the cause")


# This exceeds any pipe's buffer, so a parent that sent it to a child before the
# end of its imports would wait for them.
worker.handler("large")(functools.partial(max, "x" * 1_000_000))

if __name__ == "__main__":
    multiprocessing.set_start_method(sys.argv[1])
    logging.basicConfig(level=logging.INFO, format="main: %(message)s")
    audit = logging.getLogger("audit")
    audit.setLevel(logging.DEBUG)
    audit.addHandler(logging.StreamHandler())
    audit.handlers[0].setFormatter(logging.Formatter("%(by).4s %(message)s"))
    queue.configure()  # opens a connection that no child may inherit
    worker.run()
elif os.environ.get("FAIL_IMPORT"):
    raise ImportError("planted")
