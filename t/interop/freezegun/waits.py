"""The package's waits end under freeze_time(). ../freezegun.t has the broker.

The first argument says whether the import is "before" or "after" the freeze.
"""

import asyncio
import datetime
import socket
import sys
import time
import unittest
import uuid

from freezegun import api, freeze_time

if sys.argv.pop(1) == "after":
    freeze_time("2020-01-01").start()
    from ngx_queues import JobError, Queue, QueuesError, Worker
else:
    from ngx_queues import JobError, Queue, QueuesError, Worker
    freeze_time("2020-01-01").start()


async def outlast_cancellation():
    try:
        await asyncio.Future()
    finally:
        await asyncio.Future()


class Waits(unittest.TestCase):
    def setUp(self):
        self.queue = Queue(str(uuid.uuid4()), finished_retention_seconds=600)
        self.errors = []

    def without_broker(self):
        unused = socket.socket()
        self.addCleanup(unused.close)
        unused.bind(("127.0.0.1", 0))
        return Queue("q", url=f"http://127.0.0.1:{unused.getsockname()[1]}",
                     retry_seconds=1)

    def assert_fails_after_a_second(self, kind, call):
        start = api.real_monotonic()
        self.assertRaises(kind, call)
        self.assertGreater(api.real_monotonic() - start, 0.8)

    def worker_until_a_retry_fails(self, handler):
        """The retry's delay makes the worker wait through an empty poll."""
        def on_error(error, job):
            self.errors.append(type(error))
            if job.is_last_attempt:
                worker.stop()

        self.queue.send("job", attempts=2, retry_delays_seconds=[3],
                        timeout_seconds=1)
        worker = Worker(self.queue, {"job": handler}, on_error=on_error)
        return worker

    def test_send(self):
        self.assert_fails_after_a_second(
            QueuesError, lambda: self.without_broker().send("job"))

    def test_asend(self):
        self.assert_fails_after_a_second(QueuesError, lambda: asyncio.run(
            self.without_broker().asend("job")))

    def test_result(self):
        id = self.queue.send("job")["message_id"]
        self.assert_fails_after_a_second(
            JobError, lambda: self.queue.result(id, timeout_seconds=1))

    def test_aresult(self):
        """It pauses only between polls, which take two seconds."""
        id = self.queue.send("job")["message_id"]
        self.assert_fails_after_a_second(JobError, lambda: asyncio.run(
            self.queue.aresult(id, timeout_seconds=3)))

    def test_aresult_without_a_broker(self):
        self.assert_fails_after_a_second(QueuesError, lambda: asyncio.run(
            self.without_broker().aresult(str(uuid.uuid4()),
                                          timeout_seconds=1)))

    def test_run(self):
        self.worker_until_a_retry_fails(wait_forever).run()
        self.assertEqual(self.errors, [TimeoutError] * 2)

    def test_serve(self):
        async def handler(job):
            await (outlast_cancellation() if job.is_last_attempt
                   else asyncio.Future())

        asyncio.run(self.worker_until_a_retry_fails(handler).serve())
        self.assertEqual(self.errors, [TimeoutError] * 2)

    def test_drain(self):
        async def handler(job):
            tasks.append(asyncio.create_task(outlast_cancellation()))
            return [time.time(), datetime.date.today().year]

        tasks = []
        id = self.queue.send("job")["message_id"]
        Worker(self.queue, {"job": handler}).drain()
        self.assertEqual(self.queue.result(id), [1_577_836_800, 2020])

    def test_a_job_without_a_handler_ages_with_the_frozen_clock(self):
        id = self.queue.send("unknown", attempts=1)["message_id"]
        with freeze_time("2100-01-01"), self.assertRaises(LookupError):
            Worker(self.queue, {"job": wait_forever}).drain()
        self.assertEqual(self.queue.get(id)["state"], "deadLettered")


def wait_forever(job):
    time.sleep(3600)


if __name__ == "__main__":
    unittest.main()
