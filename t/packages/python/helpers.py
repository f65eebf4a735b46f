"""What the tests of this folder share. ../python.t provides their broker."""

import contextlib
import multiprocessing
import os
import signal
import subprocess
import sys
import threading
import time
import unittest
import uuid

from ngx_queues import Queue, Worker

LOOP = os.environ.get("PYTHON_LOOP", "asyncio")


def until(condition):
    deadline = time.monotonic() + 60
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition stayed false"
        time.sleep(0.01)
    return value


def start_python(test, *arguments, **options):
    """Its process group is killed at the end of the test."""
    def kill():
        with process, contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)

    process = subprocess.Popen(
        ["setpriv", "--pdeathsig=KILL", sys.executable, *arguments],
        start_new_session=True, **options)
    test.addCleanup(kill)
    return process


class WithQueue:
    def setUp(self):
        self.queue = Queue(str(uuid.uuid4()), finished_retention_seconds=600)
        self.errors = []

    def worker(self, handlers=None, **options):
        return Worker(self.queue, handlers, **options,
                      on_error=lambda error, job: self.errors.append(error))

    def send(self, data=None, **options):
        return self.queue.send("job", data, **options)["message_id"]

    def state(self, id):
        job = self.queue.get(id)
        return job["state"], job["receive_count"]

    def start(self, handler, **options):
        return self.start_worker(self.worker({"job": handler}, **options))

    def start_worker(self, worker):
        """Returns a function that stops the worker, and waits for that."""
        def stop():
            worker.stop()
            thread.join()

        thread = threading.Thread(target=worker.run)
        thread.start()
        self.addCleanup(stop)
        return stop


def main():
    multiprocessing.set_start_method(os.environ.get("PYTHON_MODE"), force=True)
    unittest.main()
