"""worker.py [django]: runs the jobs below or Django's tasks until SIGTERM."""

import asyncio
import os
import signal
import sys
import threading
import time

import sentry_sdk

from instrumentation import MODE, hooks
from ngx_queues import PermanentError, Postpone, Queue, Retry, Worker

worker = Worker(Queue("default"), **hooks)


class Unpicklable(Exception):
    def __init__(self):
        self.lock = threading.Lock()


class Unprintable(PermanentError):
    def __str__(self):
        return self.missing


def job(function):
    async def in_event_loop(job):
        return function()

    if MODE == "serve":
        worker.handler(function.__name__)(in_event_loop)
        return function
    return worker.task(function)


@job
def succeed():
    pass


@job
def set_user():
    sentry_sdk.set_user({"id": "ann"})


@job
def capture():
    sentry_sdk.capture_exception(ValueError("handled"))


@job
def fail():
    sentry_sdk.set_user({"id": "bob"})
    order, password = 7, "secret"
    raise KeyError(password and order)


@job
def unpicklable():
    raise Unpicklable


@job
def permanent():
    raise PermanentError("gone")


@job
def unprintable():
    raise Unprintable


@job
def own_timeout():
    raise TimeoutError from OSError()


@job
def own_child_error():
    raise ChildProcessError


@job
def own_cancellation():
    raise asyncio.CancelledError


@job
def system_exit():
    sys.exit(3)


@job
def retry():
    raise Retry(0)


@job
def retry_from_raised():
    try:
        {}["key"]
    except KeyError as error:
        raise Retry(0) from error


@job
def retry_from_new():
    raise Retry(0) from TimeoutError()


@job
def postpone():
    raise Postpone(900) from OSError()


@job
def postpone_in_group():
    raise ExceptionGroup("", [Postpone(900),  # noqa: F821
                              ExceptionGroup("", [Postpone(1)])])  # noqa: F821


@job
def fail_in_group():
    raise ExceptionGroup("", [Postpone(900), OSError()])  # noqa: F821


@job
def result_not_json():
    return object()


@job
def result_too_large():
    return "x" * 1_100_000


@job
def fail_after_messages():
    for _ in range(3):
        sentry_sdk.capture_message("ahead in the SDK's queue")
    raise OSError


@job
def crash():
    os.kill(os.getpid(), signal.SIGKILL)


@job
def keyboard_interrupt():
    raise KeyboardInterrupt


@job
def hang():
    time.sleep(3600)


@worker.task
async def hang_async():
    await asyncio.Future()


@worker.task
async def fail_in_cleanup():
    try:
        await asyncio.Future()
    finally:
        raise OSError


@worker.task
async def asyncio_timeout():
    await asyncio.wait_for(asyncio.Future(), 0.01)


async def serve():
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, worker.stop)
    await worker.serve()


if __name__ == "__main__":
    if sys.argv[1:] == ["django"]:
        import django
        from django.tasks import default_task_backend

        django.setup()
        worker = default_task_backend.worker()
    if MODE == "serve":
        asyncio.run(serve())
    else:
        worker.run()
