"""Tests that need the Python package's internals."""

import copy
import ctypes
import functools
import os
import subprocess
import sys
import threading
import time
import unittest
import uuid
from pathlib import Path
from unittest import mock

from ngx_queues import Queue, QueuesError, Worker, _http
from ngx_queues._children import Child
from ngx_queues._dispatcher import Dispatcher
from ngx_queues._lease import leases_of
from ngx_queues._loop import Loop
from ngx_queues._outcomes import Outcome
from ngx_queues._slot import Slot
from ngx_queues._source import Source


def in_child(function):
    """Forks as uWSGI does, without Python's hooks. Returns the value's text."""
    reader, writer = os.pipe()
    if (pid := ctypes.PyDLL(None).fork()) == 0:
        try:
            os.write(writer, str(function()).encode())
        finally:
            os._exit(0)
    os.close(writer)
    os.waitpid(pid, 0)
    with open(reader) as output:
        return output.read()


class Package(unittest.TestCase):
    def setUp(self):
        self.queue = Queue(str(uuid.uuid4()), finished_retention_seconds=600)

    def test_a_fork_shares_no_connection(self):
        def connections_for_a_send():
            with mock.patch.object(_http, "_connect",
                                   wraps=_http._connect) as connect:
                self.queue.send("a")
            return connect.call_count

        self.queue.configure()
        self.assertEqual(in_child(connections_for_a_send), "1")
        self.assertEqual(connections_for_a_send(), 0)

    def test_an_update_has_only_the_nulls_that_remove_a_setting(self):
        Queue(self.queue.name, max_backlog=5, schedules=[
            {"name": "a", "cron": "@yearly"}], rate_limit={"messages": 1},
            retry_policy={"delays_seconds": [1]}).configure()
        queue = Queue(self.queue.name, max_backlog=None, delay_seconds=None,
                      rate_limit=None, redrive_policy=None, retry_policy=None,
                      schedules=None)
        with mock.patch.object(queue, "_request", wraps=queue._request) as sent:
            queue.configure()
        self.assertEqual(sent.call_args.args, ("PATCH", "", dict.fromkeys(
            ["rateLimit", "redrivePolicy", "retryPolicy", "schedules"])))

    def test_a_fork_shares_no_slot(self):
        with mock.patch.object(_http, "REUSE_SLOT_SECONDS", 600):
            used = _http.Idempotency()
        used.free_slot()
        self.assertNotEqual(in_child(lambda: _http.Idempotency()._slot),
                            used._slot)
        self.assertEqual(_http.Idempotency()._slot, used._slot)

    def test_forks_do_not_retry_in_step(self):
        first, second = (in_child(lambda: _http.backoff(1, QueuesError("")))
                         for _ in range(2))
        self.assertNotEqual(first, second)

    def test_a_first_request_holds_no_lock_for_a_fork_to_inherit(self):
        other = threading.Thread(target=lambda: Queue("other")._client)

        def create_client(*arguments):
            if threading.current_thread() is not other:
                other.start()
                other.join(20)
                self.assertFalse(other.is_alive())

        with mock.patch("ngx_queues._queue.Client", create_client):
            self.queue._client

    def test_an_unread_outcome_is_no_timeout(self):
        worker = Worker(self.queue, {"a": {"run": id, "timeout_seconds": 0.01}})
        loop = Loop()
        slot = Slot(loop, Child(worker._application, False), 0, None)
        self.addCleanup(loop.close)
        self.addCleanup(slot.close)
        slot.advance(is_stopping=False)
        while not slot.is_free():
            slot.read(loop.wait(slot.executor.descriptors()))
        self.queue.send("a")
        [lease] = slot.leases = leases_of(
            self.queue,
            self.queue.request("POST", "/messages/receive", {}),
            worker._policies, print)

        slot.advance(is_stopping=False)
        slot.executor._pipe.poll(None)
        time.sleep(0.01)
        slot.advance(is_stopping=False)
        self.assertEqual(lease.route, "reply")

    def assign_group(self, receives):
        """A new worker asks for only one job while its children start."""
        queue = Queue(f"{self.queue.name}.fifo")
        queue.send_many([{"name": "a", "group_id": "g"}] * 2)
        for _ in range(receives):
            response = queue.request("POST", "/messages/receive", {
                "maxMessages": 2, "visibilityTimeoutSeconds": 0})
        worker = Worker(queue, {"a": id})
        dispatcher = Dispatcher(worker, mock.Mock(), None, worker._policies, ())
        dispatcher._slots = [mock.Mock(leases=[])]
        [source] = dispatcher._sources
        dispatcher._assign(source, response)
        return source

    def test_a_redelivered_fifo_job_runs_alone(self):
        leases = self.assign_group(receives=2).receipts.leases
        self.assertEqual([lease.route for lease in leases], ["", "visibility"])

    def test_a_fifo_group_does_not_wait_for_a_poll(self):
        source = self.assign_group(receives=1)
        source.receipts.leases[0].end(Outcome(succeeded=True))
        source.receive(1, wait_seconds=2)
        self.assertEqual(source._loop.post.call_args.args[2]["waitSeconds"], 0)

    def test_polls_that_were_open_together_count_once(self):
        def poll(count):
            for _ in range(count):
                source.receive(10, wait_seconds=2)
            calls = source._loop.post.call_args_list[-count:]
            for call in calls:
                call.args[3]({"messages": []})
            return calls[-1].args[2]["waitSeconds"]

        source = Source(mock.Mock(), self.queue, None, 30, 1, print, dict)
        self.assertEqual([poll(count) for count in (3, 1, 1, 1)], [2, 2, 2, 10])

    def test_request_outlasts_a_long_poll(self):
        self.queue.configure()
        with mock.patch("ngx_queues._http.RESPONSE_SECONDS", 0.1):
            self.queue.request("POST", "/messages/receive", {"waitSeconds": 1})

    def test_concurrent_requests_all_get_the_renewed_key(self):
        key_file = Path(os.environ["TMPDIR"], "renewed.key")
        key_file.write_text("qk_old")
        with mock.patch.dict(os.environ, QUEUES_KEY="",
                             QUEUES_KEY_FILE=str(key_file)):
            client = _http.Client(None, None, None)
        path = self.queue._queues_path
        exchanges = [_http.Exchange(client, "GET", path, None)
                     for _ in range(3)]
        key_file.write_text(os.environ["QUEUES_KEY"])
        for exchange in exchanges:
            self.assertIsNone(exchange.finish())
            self.assertIn("queues", exchange.finish())

    def test_relative_key_file_below_a_private_directory(self):
        home = Path(os.environ["TMPDIR"], "home")
        (home / "app").mkdir(parents=True)
        (home / "app/key").write_text("qk_key")
        (home / "app").chmod(0o755)
        (home / "app/key").chmod(0o644)
        self.addCleanup(home.chmod, 0o700)
        # The other user may be unable to read Python's own files.
        program = ("import encodings.utf_8_sig, os\n"
                   "from ngx_queues import _http\n"
                   "os.chmod('..', 0)\n"
                   "if os.getuid() == 0: os.setuid(65534)\n"
                   "print(_http.Client(None, None, None).credential.key)")
        output = subprocess.check_output(
            [sys.executable, "-c", program], cwd=home / "app", text=True,
            env={**os.environ, "QUEUES_KEY": "", "QUEUES_KEY_FILE": "key"})
        self.assertEqual(output, "qk_key\n")

    def test_result_retries_until_its_timeout(self):
        with (mock.patch("ngx_queues._http.Exchange",
                         side_effect=QueuesError("no response")),
              mock.patch("ngx_queues._http.time") as clock,
              self.assertRaises(QueuesError)):
            clock.monotonic = lambda: sum(
                call.args[0] for call in clock.sleep.call_args_list)
            self.queue.result(self.queue.name, timeout_seconds=60)
        self.assertAlmostEqual(clock.monotonic(), 60, delta=1)


class Stacks(unittest.TestCase):
    def test_a_deep_stack_keeps_both_ends(self):
        nested = functools.reduce(lambda inner, _: [inner], range(99),
                                  threading.Lock())
        try:
            copy.deepcopy(nested)
        except TypeError as error:
            stack = Outcome.raised(error).stack
        self.assertRegex(stack, r"(?s)\Aat deepcopy \(copy\.py:.*\n\.\.\.\n"
                                r".*\nat test_a_deep_stack")
        self.assertLess(len(stack), 1_800)

    def test_the_cause_of_a_group_is_its_first_error(self):
        group = ExceptionGroup("tasks", [KeyError(), OSError()])
        self.assertEqual(Outcome.raised(group).stack, "caused by KeyError")


if __name__ == "__main__":
    unittest.main()
