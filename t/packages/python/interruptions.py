"""cleanup_seconds, max_jobs_per_child and the hooks."""

import asyncio
import contextlib
import functools
import multiprocessing
import os
import random
import signal
import threading
import time
import unittest
from pathlib import Path
from unittest import mock

from helpers import WithQueue, main, until
from ngx_queues import Interrupted, JobError, Queue, current_job

EVENTS = Path(os.environ["TMPDIR"], "events")


def record(*words):
    descriptor = os.open(EVENTS, os.O_WRONLY | os.O_APPEND)
    os.write(descriptor, " ".join(map(str, words)).encode() + b"\n")
    os.close(descriptor)


def events():
    return EVENTS.read_text().splitlines()


def is_alive(pid):
    return os.path.exists(f"/proc/{pid}")


@contextlib.contextmanager
def lifespan(exit_seconds=0):
    record("born")
    yield
    record("exits")
    time.sleep(exit_seconds)


@contextlib.contextmanager
def failing_lifespan():
    record("born")
    if events().count("born") in (2, 3, 4):
        threading.Thread(target=time.sleep, args=[600]).start()
        raise ConnectionError("the database is down")
    yield


@contextlib.contextmanager
def around(job):
    record("enters", current_job().data)
    try:
        yield
    finally:
        record("leaves")


def hang(job):
    try:
        record("runs")
        time.sleep(600)
    except Interrupted as interruption:
        record(interruption.reason)
        if job.data == "returns":
            return os.getpid()
        if job.data == "lingers":
            job.progress(50)
            until(lambda: "may end" in events())
        raise


def miss_a_signal(job):
    handler = signal.signal(signal.SIGUSR2,
                            lambda number, _: signal.signal(number, handler))
    hang(job)


async def hang_async(job):
    try:
        record("runs")
        await asyncio.sleep(600)
    finally:
        await asyncio.sleep(0)
        record("cleans up")


async def report_pid(job):
    await asyncio.sleep(0)
    record("runs", job.attempt)
    return os.getpid()


@contextlib.contextmanager
def observed(job):
    try:
        record("start", job.id, os.getpid())
        yield
        record("end", job.id, os.getpid())
    except (Interrupted, asyncio.CancelledError) as interruption:
        record(*interruption.args, job.id, os.getpid())
        if not job.data["swallows"]:
            raise


def work(job):
    """Keeps writing to its pipe, so that interruptions also arrive there."""
    async def wait():
        with observed(job):
            await asyncio.sleep(job.data["seconds"])

    if job.data["async"]:
        return wait()
    with observed(job):
        end = time.monotonic() + job.data["seconds"]
        while time.monotonic() < end:
            job.progress(random.randrange(100))
            time.sleep(0.002)


class Interruptions(WithQueue, unittest.TestCase):
    def setUp(self):
        super().setUp()
        EVENTS.write_text("")

    def start_job(self, handler, data=None, timeout_seconds=None, **options):
        id = self.send(data, attempts=1, timeout_seconds=timeout_seconds)
        stop = self.start(handler, **{
            "cleanup_seconds": 600, "shutdown_seconds": 600,
            "visibility_timeout_seconds": 1, **options})
        until(lambda: "runs" in events())
        return id, stop

    def test_by_default_a_job_is_only_killed(self):
        _, stop = self.start_job(hang, cleanup_seconds=0, shutdown_seconds=0)
        stop()
        self.assertEqual(events(), ["runs"])

    def test_a_timeout_is_reported_after_the_cleanup(self):
        id, _ = self.start_job(hang, "lingers", 1, lifespan=lifespan)
        until(lambda: self.queue.get(id).get("progress") == 50)  # a heartbeat
        record("may end")
        self.assertRaisesRegex(JobError, "timed out", self.queue.result, id)
        self.assertEqual(events()[:5],
                         ["born", "runs", "timeout", "may end", "exits"])
        self.assertEqual(self.errors[0].__cause__.reason, "timeout")

    def test_a_caught_timeout_is_acknowledged(self):
        id, _ = self.start_job(hang, "returns", 1)
        self.assertFalse(is_alive(self.queue.result(id)))

    def test_a_shutdown_always_returns_the_job(self):
        id, stop = self.start_job(hang, "returns")
        stop()
        self.assertEqual(events(), ["runs", "shutdown"])
        self.assertEqual(self.state(id), ("visible", 0))

    def test_a_cancel_reaches_an_async_handler_and_its_hook(self):
        id, _ = self.start_job(hang_async, 1, around=around)
        self.queue.cancel(id)
        until(lambda: events() == ["enters 1", "runs", "cleans up", "leaves"])

    def test_the_kill_follows_after_cleanup_seconds(self):
        id, _ = self.start_job(hang, "lingers", cleanup_seconds=0.1,
                               shutdown_seconds=0)
        [child] = multiprocessing.active_children()
        self.queue.cancel(id)
        until(lambda: not is_alive(child.pid))
        self.assertEqual(self.errors, [])

    def test_the_kill_also_comes_at_the_shutdown_deadline(self):
        id, stop = self.start_job(hang, "lingers", shutdown_seconds=0.1)
        stop()
        self.assertEqual(self.state(id), ("visible", 0))

    def test_children_are_replaced(self):
        ids = [self.send(number) for number in range(3)]
        stop = self.start(report_pid, max_jobs_per_child=2, cleanup_seconds=20,
                          lifespan=lifespan, around=around)
        self.assertEqual(len({self.queue.result(id) for id in ids}), 2)
        stop()
        self.assertEqual(", ".join(events()), (
            "born, enters 0, runs 1, leaves, enters 1, runs 1, leaves, exits, "
            "born, enters 2, runs 1, leaves, exits"))

    def test_a_replacement_keeps_the_order_and_attempts_of_a_group(self):
        self.queue = Queue(f"{self.queue.name}.fifo")
        for number in range(5):
            self.send(number, group_id="g")
        self.start(report_pid, max_jobs_per_child=1, concurrency=3,
                   around=around)
        until(lambda: len(events()) == 15)
        self.assertEqual(events(), [event for n in range(5) for event in
                                    (f"enters {n}", "runs 1", "leaves")])

    @mock.patch("ngx_queues._slot.MAX_START_BACKOFF_SECONDS", 0.01)
    def test_a_worker_outlasts_replacements_that_fail(self):
        self.start(report_pid, lifespan=failing_lifespan, max_jobs_per_child=1)
        with self.assertLogs("ngx_queues", "ERROR") as logs:
            for _ in range(2):
                self.queue.result(self.send())
        self.assertEqual(len(logs.records), 3)

    def test_a_child_that_does_not_exit_is_killed(self):
        stop = self.start(report_pid, lifespan=functools.partial(lifespan, 600))
        pid = self.queue.result(self.send())
        stop()
        self.assertFalse(is_alive(pid))

    def test_drain_has_only_the_hook_around(self):
        self.send(1)
        self.worker({"*": report_pid}, around=around, lifespan=lifespan).drain()
        self.assertEqual(events(), ["enters 1", "runs 1", "leaves"])

    def test_a_missed_signal_is_repeated(self):
        self.start(miss_a_signal, cleanup_seconds=600,
                   visibility_timeout_seconds=1)
        id = self.send()
        until(lambda: "runs" in events())
        self.queue.cancel(id)
        until(lambda: "cancel" in events())

    def test_random_interruptions(self):
        pick = random.Random(os.environ["SEED"])
        timed, cancelled, ids = set(), set(), []

        def send(seconds, times_out=False):
            data = {"seconds": seconds, "async": pick.random() < 0.3,
                    "swallows": pick.random() < 0.5}
            ids.append(self.send(data, attempts=1,
                                 timeout_seconds=None if times_out else 600))
            if times_out:
                timed.add(ids[-1])
            return ids[-1]

        def start():
            return self.start(
                {"run": work, "timeout_seconds": 0.03}, concurrency=4,
                cleanup_seconds=20, shutdown_seconds=20,
                visibility_timeout_seconds=1)

        endless = send(600)
        for _ in range(4):
            stop = start()
            send(600, times_out=True)
            victims = [send(seconds) for seconds in (600, pick.uniform(.2, .4))]
            for _ in range(10):
                send(pick.uniform(0.02, 0.04), times_out=pick.random() < 0.5)
            for id in victims:
                until(lambda: id in EVENTS.read_text())
                self.queue.cancel(id)
                cancelled.add(id)
            until(lambda: f"cancel {victims[0]}" in EVENTS.read_text())
            for _ in range(4):
                send(pick.uniform(0, 0.1))
            time.sleep(pick.uniform(0, 0.1))
            stop()
        self.assertEqual(self.state(endless), ("visible", 0))
        self.queue.cancel(endless)
        cancelled.add(endless)
        stop = start()
        for id in ids:
            until(lambda: "finished_at" in self.queue.get(id))
        stop()

        ended, interrupted_pids = set(), set()
        for kind, id, pid in map(str.split, events()):
            self.assertIn(id, {"timeout": timed, "cancel": cancelled}.get(
                kind, ids))
            self.assertNotIn(pid, interrupted_pids)
            self.assertFalse(is_alive(pid))
            if kind == "end":
                ended.add(id)
            elif kind != "start":
                interrupted_pids.add(pid)
        for id in set(ids) - timed - cancelled:
            self.assertIn(id, ended)
            self.assertEqual(self.state(id), ("acknowledged", 1))
        for job in map(self.queue.get, timed):
            self.assertTrue(job["state"] == "acknowledged"
                            or "timed out" in job["last_failure"])
        self.assertLessEqual({"timeout", "cancel", "shutdown"},
                             {line.split()[0] for line in events()})
        self.assertEqual(multiprocessing.active_children(), [])


if __name__ == "__main__":
    main()
