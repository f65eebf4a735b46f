"""A worker for gevent.t. The argument is the start method."""

# flake8: noqa: E402
import gevent.monkey

gevent.monkey.patch_all()

import asyncio
import contextlib
import itertools
import logging
import multiprocessing
import os
import sys
import threading
import time

from ngx_queues import Interrupted, Queue, Worker

if os.environ.get("PYTHON_LOOP") == "uvloop":
    import with_uvloop.sitecustomize  # noqa: F401


@contextlib.contextmanager
def lifespan():
    logging.warning("child %d has started", os.getpid())
    yield


worker = Worker(Queue("q"), concurrency=2, cleanup_seconds=60,
                shutdown_seconds=600, lifespan=lifespan)


def compute(has_pauses):
    while True:
        sum(range(1_000_000))
        if has_pauses:
            time.sleep(0.0001)


@worker.task(attempts=1)
def echo(text):
    logging.warning("%s logged", text)
    return text


@worker.task(attempts=1, timeout_seconds=1)
def hang(how):
    try:
        if how == "sleeps":
            time.sleep(600)
        elif how == "computes":
            compute(has_pauses=False)
        else:
            gevent.spawn(compute, has_pauses=True).join()
    except Interrupted as interruption:
        time.sleep(0.01)  # a cleanup can use gevent's loop
        return interruption.reason


@worker.task(attempts=1)
async def echo_async(text):
    await asyncio.sleep(0.01)
    return f"{type(asyncio.get_running_loop()).__module__} {text}"


@worker.task(attempts=1, timeout_seconds=1)
async def hang_async():
    try:
        await asyncio.sleep(600)
    except asyncio.CancelledError as cancellation:
        return cancellation.args[0]


@worker.task(attempts=1)
def crash():
    os._exit(3)


ticks = []


def start_ticking(name):
    def tick():
        for pause in itertools.cycle([time.sleep, threading.Event().wait]):
            pause(0.02)
            ticks.append(name)

    threading.Thread(target=tick, daemon=True).start()


@worker.task(attempts=1)
def running_threads():
    ticks.clear()
    while len(ticks) < 10:
        time.sleep(0.02)
    return sorted(set(ticks))


if __name__ == "__main__":
    multiprocessing.set_start_method(sys.argv[1], force=True)
    logging.basicConfig()
    start_ticking("parent")
    os.register_at_fork(after_in_child=lambda: start_ticking("fork hook"))
    worker.run()
