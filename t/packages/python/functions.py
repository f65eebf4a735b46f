"""Functions as jobs, Retry, tracebacks, arguments, and systems without fork."""

import contextlib
import datetime
import functools
import pickle
import re
import subprocess
import sys
import threading
import traceback
import unittest
import uuid
from decimal import Decimal
from unittest import mock

from helpers import WithQueue, main, until
from ngx_queues import (JobError, PermanentError, Postpone, Queue, QueuesError,
                        Retry, Worker, current_job)

NOON = datetime.datetime(2030, 1, 2, 12, 0, 0, 5000, datetime.timezone.utc)


def retry(job):
    raise Retry(job.data) from PermanentError("no route")


def fail_deeply(job, depth=150):
    if depth == 0:
        raise ValueError((lambda: "unpicklable") if job.data else "")
    fail_deeply(job, depth - 1)


class NoUser(Exception):
    def __init__(self, user):
        super().__init__(f"no user {user}")


def fail_with(job):
    def look_up():
        raise KeyError(7) from OSError()

    try:
        look_up()
    except KeyError as error:
        if job.data == "group":
            raise ExceptionGroup("all", [error]) from None
        if job.data == "hidden cause":
            raise ValueError() from None
        raise NoUser(7) if job.data == "changing" else ValueError()


class Functions(WithQueue, unittest.TestCase):
    def test_arguments_keep_their_types(self):
        worker = self.worker()
        calls = []
        values = [NOON, NOON.replace(tzinfo=None), NOON.date(), NOON.timetz(),
                  {"deep": [uuid.uuid4(), Decimal("1.10")]},
                  {"$type": "uuid", "value": NOON}, {"$type": "dict"}]

        @worker.task(attempts=1)
        def bill(self, values, *, note="none", **rest):
            calls.append((self, values, note, rest, current_job()))
            return self

        id = bill.send(7, values, name="x")["message_id"]
        self.assertEqual([*self.queue.get(id)["data"]],
                         ["self", "values", "name"])
        worker.drain()
        *arguments, job = calls[0]
        self.assertEqual(repr(arguments),
                         repr([7, values, "none", {"name": "x"}]))
        self.assertEqual((job.name, job.is_last_attempt), ("bill", True))
        self.assertEqual(self.queue.result(id), 7)
        self.assertEqual((bill(self=8, values=0), calls[1][-1]), (8, None))

    def test_only_a_task_decodes_the_data_of_other_senders(self):
        seen = []
        data = {"at": {"$type": "datetime",
                       "value": "2030-01-02T12:00:00.005Z"}}
        worker = self.worker({"plain": lambda job: seen.append(job.data)})
        worker.task("job")(lambda at=0: seen.append(at))
        self.queue.send("plain", data)
        for each in data, None, [1]:
            self.send(each)
        self.assertRaisesRegex(PermanentError, "object of arg", worker.drain)
        self.assertEqual(seen, [data, NOON, 0])

    def test_a_decorator_can_supply_an_argument(self):
        def welcome(user, session):
            return [user, session]

        @functools.wraps(welcome)
        def with_session(**arguments):
            return welcome(**{"session": "supplied", **arguments})

        worker = self.worker()
        task, plain = worker.task(with_session), worker.task("plain")(welcome)
        sent = task.send(user=7), task.send(8, "own")
        worker.drain()
        self.assertEqual(
            [self.queue.result(each["message_id"]) for each in sent],
            [[7, "supplied"], [8, "own"]])
        self.assertRaisesRegex(TypeError, "'session'.* by name", task.send, 7)
        self.assertRaisesRegex(TypeError, "'usr'$", task.send, usr=7)
        self.assertRaisesRegex(TypeError, "'session'$", plain.send, user=7)

    def test_using_returns_a_copy(self):
        task = Worker(Queue("first")).task(queue=self.queue)(retry)
        later = task.using(delay_seconds=datetime.timedelta(hours=1))
        copies = later.using(key="k"), pickle.loads(pickle.dumps(later)), task
        jobs = [self.queue.get(each.send(1)["message_id"]) for each in copies]
        self.assertEqual(
            [(job["state"], job["attributes"].get("ezgh.key")) for job in jobs],
            [("delayed", "k"), ("delayed", None), ("visible", None)])

    def test_bad_arguments_are_named(self):
        async def async_hook():
            yield

        worker = self.worker()
        task = worker.task(retry)
        for call, text in [
            (lambda: task.send(1, jbo=1), "retry: .*jbo"),
            (lambda: task.send({1}), "set is not JSON"),
            (lambda: worker.task(retry), "already has"),
            (lambda: worker.task(lambda *rest: 0), r"\*rest"),
            (lambda: worker.task(async_hook), "yield"),
            (lambda: worker.task(retries=1)(fail_deeply), "retries"),
            (lambda: worker.task(queue="q"), "must be a Queue"),
            (lambda: task.using(queue="q"), "must be a Queue"),
            (lambda: worker.run("q"), f"'q'. Allowed: {self.queue.name}$"),
            (lambda: worker.run(self.queue), "name must be a non-empty string"),
            (lambda: self.worker(retry), r'"\*"'),
            (lambda: self.worker(max_jobs_per_child=0), "at least 1"),
            (lambda: self.worker(around=lambda job: (yield)), "around must"),
            (lambda: self.worker(lifespan=contextlib.asynccontextmanager(
                async_hook)), "not async"),
            (lambda: self.send(delay_seconds=float("nan")), "delay_seconds"),
            (lambda: Retry(43_201), "43200"),
            (lambda: Postpone("1"), "must be a number"),
        ]:
            self.assertRaisesRegex((TypeError, ValueError), text, call)

    def test_an_unknown_name_is_escaped(self):
        self.queue.send("a\n\x1b[31m\x7f\x85\x9b\u2028\u2029é")
        with self.assertRaises(LookupError) as raised:
            self.worker().drain()
        self.assertEqual(str(raised.exception).partition(" for ")[2],
                         r"a\n\x1b[31m\x7f\x85\x9b\u2028\u2029é")

    def test_the_reason_that_the_server_matches_for_no_handler(self):
        for name in "invoice", "App\\Jobs 'a' \"b\"", "größe\u3000請求\u200c":
            id = self.queue.send(name)["message_id"]
            self.assertRaises(LookupError, self.worker().drain)
            self.assertEqual(self.queue.get(id)["last_failure"],
                             f"worker: {name}: LookupError: "
                             f"this worker has no handler for {name}")

    def test_retry_uses_an_attempt(self):
        later, now = self.send(90.25), self.send(-1, attempts=3)
        self.start(retry)
        with self.assertRaisesRegex(JobError, "job: PermanentError: no route"):
            self.queue.result(now)
        self.assertEqual(self.state(now), ("deadLettered", 3))

        sent, due = (datetime.datetime.fromisoformat(
            self.queue.get(later)[name][:19])
            for name in ("sent_at", "next_attempt_at"))
        self.assertEqual((due - sent).seconds, 91)

    def test_an_error_has_the_frames_of_its_handler(self):
        self.send(False)
        self.send(True)
        self.start(fail_deeply)
        until(lambda: len(self.errors) == 2)
        for error, kind in zip(self.errors, (ValueError, RuntimeError)):
            *others, last = traceback.extract_tb(error.__traceback__)
            self.assertEqual((type(error), len(others), last.name),
                             (kind, 99, "fail_deeply"))
            self.assertIn("raise ValueError", last.line)
            self.assertIn("in _call_handler", str(error.__cause__))

    def default_log_of(self, kind):
        worker = Worker(self.queue, {"job": fail_with})
        thread = threading.Thread(target=worker.run)
        self.addCleanup(thread.join)
        self.addCleanup(worker.stop)
        self.send(kind, attempts=1)
        with self.assertLogs("ngx_queues", "ERROR") as logs:
            thread.start()
            [text] = until(lambda: logs.output)
        frames = traceback.extract_tb(logs.records[0].exc_info[2])
        self.assertEqual(frames[-1].name, "fail_with")  # for error trackers
        self.assertEqual(text.count("in _call_handler"), 1, text)
        return text

    def test_the_log_has_one_traceback_without_a_hidden_cause(self):
        self.assertEqual(
            re.findall(r"(?m)^\w+", self.default_log_of("hidden cause")),
            ["ERROR", "Traceback", "ValueError"])

    def test_the_log_has_each_cause_once(self):
        self.assertEqual(
            re.findall(r"(?m)^\w+Error|in look_up", self.default_log_of("")),
            ["OSError", "in look_up", "KeyError", "ValueError"])

    def test_the_log_has_a_message_that_pickling_changes(self):
        self.assertIn("NoUser: no user 7\n", self.default_log_of("changing"))

    def test_the_log_has_the_stacks_within_a_group(self):
        self.assertEqual(
            re.findall(r"OSError\n|in look_up", self.default_log_of("group")),
            ["OSError\n", "in look_up"])

    def test_retry_seconds_limits_a_send(self):
        with (mock.patch("ngx_queues._http.Exchange",
                         side_effect=QueuesError("no response")),
              mock.patch("ngx_queues._http.time") as clock,
              self.assertRaises(QueuesError)):
            clock.monotonic = lambda: clock.sleep.call_count
            Queue("q", retry_seconds=3).send("job")
        self.assertEqual(clock.monotonic(), 3)

    def test_a_mocked_sleep_skips_the_retries(self):
        with (mock.patch("ngx_queues._http.Exchange",
                         side_effect=QueuesError("no response")),
              mock.patch("time.sleep", side_effect=[None] * 50) as sleep,
              self.assertRaises(QueuesError)):
            Queue("q", retry_seconds=60).send("job")
        self.assertAlmostEqual(
            sum(call.args[0] for call in sleep.call_args_list), 60)

    def test_only_a_running_worker_needs_unix(self):
        process = subprocess.run([sys.executable, "-c", f"""if True:
            import os, select, signal, sys
            sys.modules["fcntl"] = None
            del os.fork, os.register_at_fork, select.poll, signal.SIGUSR2
            from ngx_queues import Queue, Worker
            worker = Worker(Queue("{self.queue.name}"))
            worker.task("a")(lambda text: print(text)).send("ran")
            worker.drain()
            worker.run()"""], capture_output=True, text=True)
        self.assertEqual(process.stdout, "ran\n", process.stderr)
        self.assertIn("run() needs a Unix system", process.stderr)

    def test_the_import_loads_no_slow_module(self):
        output = subprocess.check_output([sys.executable, "-Sc", """if True:
            import sys, ngx_queues
            print(*sys.modules)"""], text=True)
        self.assertEqual({"asyncio", "multiprocessing", "ngx_queues"}
                         & set(output.split()), {"ngx_queues"})

    def test_an_older_python_gets_the_required_version(self):
        process = subprocess.run([sys.executable, "-c", """if True:
            import sys
            sys.version_info = 3, 14, 9
            import ngx_queues"""], capture_output=True, text=True)
        self.assertIn("ImportError: ngx_queues needs Python 3.15",
                      process.stderr)


if __name__ == "__main__":
    main()
