"""serve(), asend(), aresult(), and the loops of children and of drain()."""

import asyncio
import contextlib
import contextvars
import signal
import threading
import unittest
import uuid
from unittest import mock

from helpers import WithQueue, main
from ngx_queues import (JobError, Queue, QueuesError, Worker, _http, _threads,
                        current_job)

tenant = contextvars.ContextVar("tenant")
background = set()


async def until(condition):
    while not condition():
        await asyncio.sleep(0.01)


def leave_a_task(job):
    """The task deletes another job after this one has finished."""
    async def follow():
        await Queue(job.queue).aresult(job.id)
        Queue(job.queue).cancel(job.data)

    async def start():
        background.add(asyncio.create_task(follow()))

    return start() if job.data else asyncio.run(asyncio.sleep(0, "plain"))


def replace_tenant(job):
    previous = tenant.get("none")
    tenant.set(job.data)
    return previous


class OutsideALoop(WithQueue, unittest.TestCase):
    def test_a_jobs_context_does_not_reach_the_next_one(self):
        self.start(replace_tenant, concurrency=1)
        self.assertEqual([self.queue.result(self.send(name)) for name in "ab"],
                         ["none", "none"])

    def test_a_childs_tasks_run_between_jobs(self):
        other = self.send(delay_seconds=600)
        self.send(other)
        self.start(leave_a_task)
        self.assertRaisesRegex(JobError, "deleted", self.queue.result, other)
        self.assertEqual(self.queue.result(self.send()), "plain")

    def test_drain_gives_up_on_a_task_that_ignores_its_cancellation(self):
        async def endless():
            while True:
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.Future()

        async def handler(job):
            background.add(asyncio.create_task(endless()))

        id = self.send()
        self.worker({"job": handler}).drain()
        self.assertEqual(self.state(id), ("acknowledged", 1))

    def test_drain_ends_its_tasks_while_sleep_is_mocked(self):
        async def clean_up():
            try:
                await asyncio.Future()
            finally:
                for _ in range(10):
                    await real_sleep(0)

        async def handler(job):
            tasks.append(asyncio.create_task(clean_up()))

        real_sleep, tasks = asyncio.sleep, []
        self.send()
        with mock.patch("asyncio.sleep") as sleep:
            self.worker({"job": handler}).drain()
        self.assertEqual((tasks[0].done(), sleep.call_count), (True, 0))

    def test_the_end_of_a_loop_returns_its_jobs(self):
        async def hang(job):
            started.set()
            await asyncio.Future()

        async def application():
            worker = self.worker({"job": hang})
            background.add(asyncio.create_task(worker.serve()))
            await started.wait()

        started = asyncio.Event()
        id = self.send(attempts=1)
        asyncio.run(application())
        self.assertEqual(self.state(id), ("visible", 0))


class InALoop(WithQueue, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.seen = []
        self.gate = asyncio.Event()

    async def wait_at_gate(self, job):
        self.seen.append(tenant.get(None))
        tenant.set(job.id)
        try:
            await self.gate.wait()
        except asyncio.CancelledError as cancellation:
            self.seen.append(await asyncio.sleep(0.01, cancellation.args))
            if job.data != "swallows":
                raise
            await self.gate.wait()
        return current_job().id

    def serve(self, **options):
        worker = self.worker({"job": self.wait_at_gate}, **options)
        task = asyncio.create_task(worker.serve())
        self.addAsyncCleanup(asyncio.wait, [task])
        self.addCleanup(worker.stop)
        return task

    async def test_jobs_wait_concurrently_in_the_callers_loop(self):
        sent = await asyncio.gather(*map(self.queue.asend, ["job"] * 60))
        ids = [each["message_id"] for each in sent]
        tenant.set("caller")
        self.serve(concurrency=50, around=(around := mock.MagicMock()))
        await until(lambda: len(self.seen) == 50)
        self.assertEqual(self.queue.request("GET")["counts"]["visible"], 10)
        self.assertEqual(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)
        around.return_value.__exit__.assert_not_called()

        self.gate.set()
        self.assertEqual(await asyncio.gather(*map(self.queue.aresult, ids)),
                         ids)
        self.assertEqual((self.seen, around.call_count), (["caller"] * 60, 60))

    async def test_a_cancellation_lets_jobs_finish(self):
        id, task = self.send(), self.serve(shutdown_seconds=600)
        await until(lambda: self.seen)
        task.cancel()
        await asyncio.wait([task], timeout=0.1)
        self.gate.set()
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())
        self.assertEqual(self.state(id), ("acknowledged", 1))

    async def test_a_second_one_returns_them(self):
        id, task = self.send(), self.serve(shutdown_seconds=600)
        await until(lambda: self.seen)
        await until(lambda: not task.cancel())
        self.assertEqual((self.state(id), self.seen[1]), (("visible", 0), ()))

    async def test_a_caught_timeout_is_acknowledged(self):
        id = self.send("swallows", timeout_seconds=1)
        self.serve(cleanup_seconds=600)
        await until(lambda: ("timeout",) in self.seen)
        self.gate.set()
        self.assertEqual(await self.queue.aresult(id), id)

    @mock.patch("ngx_queues._serving.FIRST_WARNING_SECONDS", 0.1)
    async def test_a_task_that_does_not_end_keeps_its_slot(self):
        stuck, following = self.send("swallows"), self.send()
        self.serve(visibility_timeout_seconds=1)
        await until(lambda: self.seen)
        with self.assertLogs("ngx_queues", "WARNING") as logs:
            self.queue.cancel(stuck)
            await until(lambda: f"{stuck} ('job') still" in "".join(logs[1]))
        self.assertEqual(self.state(following), ("visible", 0))
        self.gate.set()
        self.assertEqual(await self.queue.aresult(following), following)

    async def test_serve_raises_and_logs_what_it_cannot_do(self):
        self.queue = Queue("q", key="qk_wrong")
        handlers = {"job": self.wait_at_gate}
        for worker, text in [
            (self.worker({"plain": print}), "plain would block"),
            (self.worker(handlers, max_jobs_per_child=1), "no children"),
            (self.worker(handlers, lifespan=contextlib.ExitStack), "children"),
            (self.worker(handlers), "401"),
        ]:
            with (self.assertLogs("ngx_queues", "ERROR"),
                  self.assertRaisesRegex((TypeError, QueuesError), text)):
                await worker.serve()

    async def test_serve_rejects_an_unknown_queue(self):
        with (self.assertLogs("ngx_queues", "ERROR"),
              self.assertRaisesRegex(ValueError, "no queue 'typo'")):
            await self.worker({"job": self.wait_at_gate}).serve("typo")

    async def test_named_queues_keep_the_workers_order_and_weights(self):
        async def order_of_jobs(queues):
            async def record(job):
                order.append(job.data)
                if len(order) == 6:
                    worker.stop()

            order, worker = [], Worker(queues, {"job": record})
            for queue, data in zip([a, a, a, a, b, b, c], "aaaabbc"):
                queue.send("job", data)
            await worker.serve(b.name, a.name)
            return "".join(order)

        a, b, c = (Queue(self.queue.name + suffix) for suffix in "abc")
        self.assertEqual(await order_of_jobs([c, a, b]), "aaaabb")
        self.assertEqual(await order_of_jobs([
            {"queue": c, "weight": 4}, {"queue": a, "weight": 2},
            {"queue": b, "weight": 1}]), "abaaba")

    async def test_drain_runs_async_tasks(self):
        worker = self.worker()

        @worker.task
        async def divide(by):
            return await asyncio.sleep(0, [current_job().name, 6 / by])

        await divide.asend(0)
        id = (await divide.asend(2))["message_id"]
        self.assertRaises(ZeroDivisionError, worker.drain)
        self.assertEqual(await self.queue.aresult(id), ["divide", 3])

    async def test_calls_use_no_thread_of_asyncio(self):
        await asyncio.get_running_loop().shutdown_default_executor()
        id = (await self.queue.asend("job"))["message_id"]
        with self.assertRaisesRegex(JobError, "still visible"):
            await self.queue.aresult(id, timeout_seconds=0)

    async def order_of_calls(self, pool_name, call):
        """Starts calls to three queues while the only thread is busy."""
        def request(queue, *args, **kwargs):
            order.append(queue.name)
            may_respond.wait()
            raise QueuesError("", 403)

        def start(name):
            return asyncio.create_task(call(Queue(name), str(uuid.uuid4())))

        order, may_respond = [], threading.Event()
        with (mock.patch.object(_threads, pool_name, _threads.Pool(1)),
              mock.patch.object(Queue, "_request", request)):
            first = start("a")
            await until(lambda: order)
            cancelled, *waiting = map(start, "xaaaabbc")
            await asyncio.sleep(0)
            cancelled.cancel()
            await asyncio.wait([cancelled])
            may_respond.set()
            for task in first, *waiting:
                with self.assertRaises(QueuesError):
                    await task
        return "".join(order[1:])

    async def test_queues_take_turns_to_send(self):
        self.assertEqual(await self.order_of_calls("SENDS", Queue.asend),
                         "abcabaa")

    async def test_queues_take_turns_to_wait_for_results(self):
        self.assertEqual(await self.order_of_calls("RESULTS", Queue.aresult),
                         "abcabaa")

    async def test_a_full_queue_holds_up_no_other(self):
        full = Queue(f"{self.queue.name}-full", max_backlog=1, retry_seconds=60)
        full.send("job")
        with mock.patch.object(_http, "backoff", return_value=60) as backoff:
            sends = [asyncio.create_task(full.asend("job")) for _ in range(32)]
            await until(lambda: len(backoff.call_args_list) == 32)
            await asyncio.wait_for(self.queue.asend("job"), 30)
        self.assertTrue(all([send.cancel() for send in sends]))

    async def test_asend_stores_a_job_once_if_a_response_is_lost(self):
        def lose_the_first(exchange, finish=_http.Exchange.finish):
            self.seen.append(finish(exchange))
            if len(self.seen) == 1:
                raise QueuesError("no response")
            return self.seen[-1]

        self.queue.configure()
        with (mock.patch.object(_http.Exchange, "finish", lose_the_first),
              mock.patch.object(_http, "_free_slots", {}) as free_slots,
              mock.patch.object(_http, "REUSE_SLOT_SECONDS", 600)):
            await self.queue.asend("job")
        self.assertEqual(self.queue.request("GET")["counts"]["visible"], 1)
        self.assertEqual([*free_slots.values()], [[]])

    async def test_retry_seconds_limits_asend(self):
        full = Queue(self.queue.name, max_backlog=1, retry_seconds=0.1)
        full.send("job")
        with self.assertRaisesRegex(QueuesError, " 429 "):
            await full.asend("job")

    async def test_a_send_that_got_no_thread_is_not_stored_later(self):
        with mock.patch.object(_threads, "SENDS", _threads.Pool(1)):
            with (mock.patch("threading.Thread.start",
                             side_effect=RuntimeError),
                  self.assertRaises(RuntimeError)):
                await self.queue.asend("job")
            await self.queue.asend("job")
        self.assertEqual(self.queue.request("GET")["counts"]["visible"], 1)

    async def test_aresult_outlasts_an_outage(self):
        done = {"state": "acknowledged", "finished_at": "", "result": 7}
        with mock.patch.object(self.queue, "_get", side_effect=[
                QueuesError("", 503), done, QueuesError("", 403)]):
            self.assertEqual(await self.queue.aresult("id"), 7)
            with self.assertRaises(QueuesError):
                await self.queue.aresult("id")


if __name__ == "__main__":
    main()
