"""Which sends have the receipt handle of a running job.

../chains.t provides the broker.
"""

import asyncio
import contextlib
import json
import os
import pickle
import re
import unittest
from unittest import mock

from helpers import WithQueue, main, until

from ngx_queues import Queue, QueuesError, _worker
from ngx_queues._http import Client

URL = os.environ["QUEUES_URL"]


@contextlib.contextmanager
def recording():
    """Yields the handles of the requests, by their bodies' data or path."""
    handles, original = {}, Client.format_request

    def format_request(client, method, path, body, *others):
        request = original(client, method, path, body, *others)
        header = re.search("\r\nReceipt-Handle: (.*?)\r\n", request.decode())
        message = (body or {}).get("messages", [body or {}])[0]
        name = json.loads(message["body"]) if "body" in message else path
        handles.setdefault(name, set()).add(header and header[1])
        return request

    with mock.patch.object(Client, "format_request", format_request):
        yield handles


def send_in_each_way(name):
    queue = Queue(name)
    queue.send("a", "single")
    queue.send("a", "keyed", key="k")
    queue.send_many([{"name": "a", "data": "bulk"}] * 11)
    queue.request("POST", "/messages?maxMessages=20", {"body": '"request"'})
    Queue(f"{name}.fifo").send("a", "fifo", group_id="g")
    Queue(name, url=URL + "/", idempotency=False).send("a", "other spelling")

    queue.request("POST", "/messages/delete", {"keys": ["k"]})
    Queue(name, project="o/other").send("a", "other project")
    Queue(name, url=URL.replace("127.0.0.1", "localhost")).send("a", "host")
    with contextlib.suppress(QueuesError):
        Queue(name, url=URL + "/prefix").send("a", "other prefix")


WAYS = ["single", "keyed", "bulk", "request", "fifo", "other spelling"]
ASYNC_WAYS = [*WAYS, "asend", "task"]


def report(handles, job):
    assert not any(handle.encode() in pickle.dumps(job)
                   for each in handles.values() for handle in each if handle)
    return {name: list(each) for name, each in handles.items() if any(each)}


def handle(job):
    with recording() as handles:
        send_in_each_way(job.data)
    return report(handles, job)


async def handle_async(job):
    with recording() as handles:
        await asyncio.to_thread(send_in_each_way, job.data)
        await Queue(job.data).asend("a", "asend")
        await asyncio.create_task(Queue(job.data).asend("a", "task"))
    return report(handles, job)


class Sends(WithQueue, unittest.TestCase):
    def check(self, ways, run):
        """The second job must not have the handle of the first."""
        ids = [self.send(f"{self.queue.name}-next") for _ in range(2)]
        received, original = {}, _worker.leases_of

        def leases_of(*arguments):
            leases = original(*arguments)
            received.update((each.job.id, each.handle) for each in leases)
            return leases

        with (mock.patch("ngx_queues._worker.leases_of", leases_of),
              mock.patch("ngx_queues._dispatcher.leases_of", leases_of)):
            run(ids)
            until(lambda: self.errors
                  or self.state(ids[1])[0] == "acknowledged")
        self.assertEqual(self.errors, [])
        for id in ids:
            self.assertEqual(self.queue.result(id),
                             dict.fromkeys(ways, [received[id]]))

    def test_in_a_child(self):
        self.check(WAYS, lambda _: self.start(handle))

    def test_in_a_child_with_asyncio(self):
        self.check(ASYNC_WAYS, lambda _: self.start(handle_async))

    def test_in_drain(self):
        self.check(WAYS, lambda _: self.worker({"job": handle}).drain())

    def test_in_drain_within_an_event_loop(self):
        async def drain():
            self.worker({"job": handle_async}).drain()

        self.check(ASYNC_WAYS, lambda _: asyncio.run(drain()))

    def test_in_serve(self):
        async def serve(ids):
            worker = self.worker({"job": handle_async})
            serving = asyncio.create_task(worker.serve())
            await self.queue.aresult(ids[1])
            worker.stop()
            await serving

        self.check(ASYNC_WAYS, lambda ids: asyncio.run(serve(ids)))

    def test_no_other_send_has_a_handle(self):
        async def send_later():
            await has_ended.wait()
            await other.asend("a", "after the job")

        async def handler(job):
            tasks.append(asyncio.create_task(send_later()))
            has_started.set()
            await has_sent.wait()
            await other.asend("a", "in the job")

        async def serve():
            worker = self.worker({"job": handler})
            serving = asyncio.create_task(worker.serve())
            await has_started.wait()
            await other.asend("a", "during the job")
            has_sent.set()
            await self.queue.aresult(id)
            has_ended.set()
            worker.stop()
            await asyncio.gather(serving, *tasks)

        id, other, tasks = self.send(), Queue(f"{self.queue.name}-next"), []
        has_started, has_sent, has_ended = (asyncio.Event() for _ in range(3))
        with recording() as handles:
            asyncio.run(serve())
        self.assertEqual([name for name in handles if any(handles[name])],
                         ["in the job"])
        self.assertEqual(handles["after the job"], {None})


if __name__ == "__main__":
    main()
