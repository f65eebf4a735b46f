"""A Queue's option propagate. ../propagate.t provides the broker."""

import asyncio
import contextvars
import itertools
import threading
import unittest
import uuid
from unittest import mock

from ngx_queues import Queue, QueuesError, Worker, _http, _propagation

request_id = contextvars.ContextVar("request_id")


def new_queue(propagate, **options):
    return Queue(str(uuid.uuid4()), propagate=propagate, **options)


def stored(queue, sent):
    attributes = queue.get(sent["message_id"])["attributes"]
    del attributes["job.name"]
    return attributes


def ways_to_send(queue):
    """Each sends one job."""
    task = Worker(queue).task("job")(lambda: None)
    routed = Worker(Queue("other")).task("job")(lambda: None).using(queue=queue)
    return {"send": lambda: queue.send("job"),
            "asend": lambda: asyncio.run(queue.asend("job")),
            "send_many": lambda: queue.send_many([{"name": "job"}])[0],
            "Task.send": task.send,
            "Task.asend": lambda: asyncio.run(task.asend()),
            "using": task.using(delay_seconds=60).send,
            "using a queue": routed.send}


def counter():
    numbers = itertools.count()
    return lambda: {"call": str(next(numbers))}


class Calls(unittest.TestCase):
    def test_it_runs_in_the_thread_and_context_of_the_send(self):
        queue = new_queue(lambda: {"request": request_id.get(),
                                   "thread": threading.current_thread().name})
        for name, send in ways_to_send(queue).items():
            request_id.set(name)
            self.assertEqual(stored(queue, send()),
                             {"request": name, "thread": "MainThread"})

    def test_it_runs_once_per_job(self):
        queue = new_queue(counter())
        sent = [send() for send in ways_to_send(queue).values()]
        sent += queue.send_many([{"name": "job"}] * 12)
        self.assertEqual([stored(queue, each)["call"] for each in sent],
                         [str(number) for number in range(19)])

    def test_a_retry_after_a_lost_response_stores_one_job(self):
        def lose_first_response(exchange):
            responses.append(finish(exchange))
            if len(responses) == 1:
                raise QueuesError("no response")
            return responses[-1]

        finish = _http.Exchange.finish
        queue = new_queue(counter())
        queue.configure()
        for name, send in ways_to_send(queue).items():
            responses = []
            with mock.patch.object(_http.Exchange, "finish",
                                   lose_first_response):
                sent = send()
            self.assertEqual(sent["message_id"],
                             responses[0]["messages"][0]["messageId"], name)
        self.assertEqual(queue.request("GET")["totals"]["sent"], 7)

    def test_using_another_queue_leaves_it_behind(self):
        plain = new_queue(None)
        task = Worker(new_queue(counter())).task("job")(lambda: None)
        self.assertEqual(stored(plain, task.using(queue=plain).send()), {})

    def test_its_exception_fails_the_send(self):
        queue = new_queue(lambda: 1 / 0)
        for send in ways_to_send(queue).values():
            self.assertRaises(ZeroDivisionError, send)
        self.assertEqual(queue.request("GET")["totals"]["sent"], 0)

    def test_an_invalid_option_is_rejected(self):
        async def later():
            return {}

        for value in True, False, {}, {"a": "b"}, "telemetry.propagate", later:
            with self.assertRaisesRegex(TypeError, "propagate must be a func"):
                new_queue(value)
        for value in None, [("a", "b")], "":
            with self.assertRaisesRegex(TypeError, "propagate must return"):
                new_queue(lambda: value).send("job")


class Entries(unittest.TestCase):
    def send(self, entries, **options):
        """Sends twice. Returns the attributes and the log."""
        _propagation._has_warned = False
        with mock.patch.object(_propagation.log, "handle") as handle:
            for _ in range(2):
                queue = new_queue(lambda: entries, priorities=True)
                sent = queue.send("job", **options)
        return stored(queue, sent), [call.args[0].getMessage()
                                     for call in handle.call_args_list]

    def test_the_limits_are_the_servers(self):
        entries = {"n" * 128: "é" * 512, "A_z.0-9": "", "ezgh": "\0\n\"🦊",
                   "jobs.id": "\1" * 1024}
        self.assertEqual(self.send(entries), (entries, []))

    def test_an_invalid_entry_is_skipped_and_logged_once(self):
        for rule, entries in {
            "1 to 128": [(name, "secret") for name in (
                "", "n" * 129, "a b", "é", "a\n", "\udc80", 7, None)],
            "not start": [(name, "secret") for name in (
                "ezgh.a", "EzGh.a", "job.attempts")],
            "a string": [("a", value) for value in (
                None, 7, b"secret", "secret\udc80")],
            "1024 bytes": [("a", "secret" * 342), ("a", "é" * 512 + "x")],
        }.items():
            for name, value in entries:
                with self.subTest(name=name, value=value):
                    attributes, [line] = self.send({name: value, "next": "1"})
                    self.assertEqual(attributes, {"next": "1"})
                    self.assertIn(repr(name), line)
                    self.assertIn(rule, line)
                    self.assertNotIn("secret", line)

    def test_the_attributes_of_the_send_win(self):
        own = {"a": "own"}
        self.assertEqual(self.send({"a": "1", "b": "2"}, attributes=own),
                         ({"a": "own", "b": "2"}, []))
        self.assertEqual(own, {"a": "own"})

    def test_only_ten_attributes_fit(self):
        ten = {f"a{number}": "1" for number in range(10)}
        attributes, [line] = self.send(ten, attempts=2, priority=1)
        self.assertEqual(attributes.keys(),
                         {*list(ten)[:8], "job.attempts", "ezgh.priority"})
        self.assertRegex(line, "'a8'.*at most 10")

        own = dict(list(ten.items())[:9])
        self.assertEqual(self.send({"b": "1"}, attributes=own)[0], own)


if __name__ == "__main__":
    unittest.main()
