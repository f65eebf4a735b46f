"""Tests that need the Python package's internals. python.t has the broker."""

import time
import unittest
import uuid

from ngx_queues import Queue, Worker
from ngx_queues._loop import Loop
from ngx_queues._slot import Slot


class Package(unittest.TestCase):
    def setUp(self):
        self.queue = Queue(str(uuid.uuid4()), finished_retention_seconds=600)

    def test_an_unread_outcome_is_no_timeout(self):
        worker = Worker(self.queue, {"a": {"run": id, "timeout_seconds": 0.01}})
        loop = Loop()
        slot = Slot(loop, worker._functions)
        self.addCleanup(loop.close)
        self.addCleanup(slot.close)
        slot.advance(is_stopping=False)
        slot.read()
        self.queue.send("a")
        [lease] = slot.leases = worker._leases(
            self.queue.request("POST", "/messages/receive", {}), print)

        slot.advance(is_stopping=False)
        slot.child.pipe.poll(None)
        time.sleep(0.01)
        slot.advance(is_stopping=False)
        self.assertEqual(lease.route, "reply")


if __name__ == "__main__":
    unittest.main()
