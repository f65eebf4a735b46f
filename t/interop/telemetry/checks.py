"""Sends jobs to worker.py, and checks their events and spans."""

import asyncio
import json
import os
import re
import tempfile
import unittest
import uuid
from pathlib import Path

import django
import sentry_sdk
from opentelemetry import baggage, context, trace
from opentelemetry.sdk.trace import TracerProvider

import telemetry
from helpers import start_python, until
from instrumentation import MODE
from ngx_queues import Queue
from sentry_server import SentryServer

tracer = TracerProvider().get_tracer("web")
needs_children = unittest.skipIf(MODE == "serve", "serve() has no children")


def class_of(event):
    values = event.get("exception", {}).get("values")
    return values[-1]["type"] if values else "message"


class WithWorker(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        os.environ["QUEUES_PROJECT"] = f"o/{uuid.uuid4()}"
        self.queue = Queue("default", propagate=telemetry.propagate,
                           finished_retention_seconds=600, priorities=True)
        self.sentry = SentryServer()
        self.addCleanup(self.sentry.server_close)
        self.addCleanup(self.sentry.shutdown)
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def send(self, *names, **options):
        for name in names:
            self.queue.send(name, **{"attempts": 1, **options})

    def work(self, *arguments, **changes):
        """Runs the jobs in order, and then stops the worker."""
        last = self.queue.send("orders.tasks.succeed" if arguments
                               else "succeed")["message_id"]
        env = {**os.environ, "SENTRY_DSN": self.sentry.dsn,
               "SPANS": str(self.folder / "spans"), **changes}
        with open(self.folder / "log", "w") as log:
            worker = start_python(
                self, Path(__file__).with_name("worker.py"), *arguments,
                env={name: value for name, value in env.items() if value},
                stderr=log)
        until(lambda: worker.poll() is not None
              or "finished_at" in self.queue.get(last))
        self.sentry.may_respond.set()
        worker.terminate()
        status = worker.wait(60)
        self.log = (self.folder / "log").read_text()
        self.assertEqual(status, 0, self.log)

    def assert_events(self, *expected):
        """Each is a job's name and a class. None stands for any class."""
        any_class = {name for name, kind in expected if kind is None}
        events = [(name := each.get("tags", {}).get("job.name"),
                   None if name in any_class else class_of(each))
                  for each in self.sentry.events]
        self.assertCountEqual(events, expected)

    def spans(self):
        lines = (self.folder / "spans").read_text().splitlines()
        return list(map(json.loads, lines))


class Events(WithWorker):
    def test_an_exception_is_one_event(self):
        expected = {
            "fail": "KeyError", "unpicklable": "Unpicklable",
            "permanent": "PermanentError", "own_timeout": "TimeoutError",
            "asyncio_timeout": "TimeoutError", "system_exit": "SystemExit",
            "own_child_error": "ChildProcessError",
            "own_cancellation": "CancelledError", "retry": "Retry",
            "retry_from_raised": "KeyError", "retry_from_new": "TimeoutError",
            "fail_in_group": "ExceptionGroup"}
        self.send(*expected, "postpone", "postpone_in_group")
        self.work()
        self.assert_events(*expected.items())
        self.assertEqual(self.log.count(", attempt 1\n"), len(expected))

    def test_an_error_of_the_worker_is_one_event(self):
        self.send("result_not_json", "result_too_large", "missing")
        self.queue.request("POST", "/messages", {"body": "{"})
        self.work()
        self.assert_events(
            ("result_not_json", "TypeError"), ("missing", "LookupError"),
            ("result_too_large", "ValueError"), ("default", "PermanentError"))

    def test_a_timeout_is_one_event(self):
        names = ["hang_async"] if MODE == "serve" else ["hang_async", "hang"]
        self.send(*names, timeout_seconds=1)
        self.work(CLEANUP_SECONDS="0")
        self.send(*names, "fail_in_cleanup", timeout_seconds=1)
        self.work()
        self.assert_events(*[(name, "TimeoutError") for name in names] * 2,
                           ("fail_in_cleanup", None))

    def test_a_slow_sentry_does_not_change_an_outcome(self):
        """The timeout is shorter than the SDK's wait in a flush."""
        self.sentry.may_respond.clear()
        id = self.queue.send("permanent", attempts=2,
                             timeout_seconds=10)["message_id"]
        self.work()
        self.assertEqual(self.queue.get(id)["state"], "deadLettered")
        self.assert_events(("permanent", "PermanentError"))

    def test_an_error_without_a_text_keeps_its_outcome(self):
        id = self.queue.send("unprintable", attempts=2)["message_id"]
        self.work()
        self.assertEqual(self.queue.get(id)["state"], "deadLettered")
        self.assert_events(("unprintable", "Unprintable"))

    @needs_children
    def test_a_crash_is_one_event_and_an_exit_loses_no_other(self):
        self.send("crash", "fail_after_messages", "keyboard_interrupt", "fail")
        self.work()
        self.assert_events(
            *[("fail_after_messages", "message")] * 3,
            ("fail_after_messages", "OSError"), ("crash", "ChildProcessError"),
            ("keyboard_interrupt", "ChildProcessError"), ("fail", "KeyError"))

    @needs_children
    def test_a_child_does_not_share_its_parents_connection(self):
        self.send("missing")
        self.send("hang", timeout_seconds=1)
        self.send("fail")
        self.work()
        self.assert_events(("missing", "LookupError"), ("hang", "TimeoutError"),
                           ("fail", "KeyError"))
        users = {(each["connection"], each["pid"])
                 for each in self.sentry.events}
        self.assertEqual(len(users), len(dict(users)))

    def test_an_event_has_only_its_own_user_and_variables(self):
        self.send("set_user", "fail", "missing", "capture")
        self.work()
        events = {each["tags"]["job.name"]: each for each in self.sentry.events}
        self.assertEqual(
            {name: each.get("user") for name, each in events.items()},
            {"fail": {"id": "bob"}, "missing": None, "capture": None})
        [error] = events["fail"]["exception"]["values"]
        variables = error["stacktrace"]["frames"][-1]["vars"]
        self.assertEqual(variables["order"], "7")
        # A second init() with the same options would turn this default off.
        if sentry_sdk.VERSION.startswith("2."):
            self.assertEqual(variables["password"], "[Filtered]")

    def test_a_failed_django_task_is_one_event(self):
        expected = {tasks.fail: "KeyError", tasks.retry: "OSError",
                    tasks.hang: "TimeoutError"}
        if MODE != "serve":
            expected[tasks.fail_in_thread] = "KeyError"
        for task in expected:
            task.enqueue()
        self.work("django")
        self.assert_events(*[(task.module_path, kind)
                             for task, kind in expected.items()])


class Spans(WithWorker):
    def test_a_job_continues_the_trace_of_its_send(self):
        name, parents = tasks.succeed.module_path, []
        for send in (lambda: self.queue.send(name),
                     lambda: asyncio.run(self.queue.asend(name)),
                     lambda: self.queue.send_many([{"name": name}]),
                     tasks.succeed.enqueue):
            with tracer.start_as_current_span("request") as request:
                send()
            ids = request.get_span_context()
            parents.append((f"0x{ids.trace_id:032x}", f"0x{ids.span_id:016x}"))
        self.work("django")
        *spans, last = self.spans()
        self.assertCountEqual([(each["context"]["trace_id"], each["parent_id"])
                               for each in spans], parents)
        self.assertEqual((last["name"], last["kind"], last["parent_id"]),
                         (name, "SpanKind.CONSUMER", None))

    def test_a_span_has_its_failure(self):
        self.send("retry_from_raised", "postpone", "postpone_in_group")
        self.work()
        self.assertEqual(
            [(each["status"]["status_code"],
              *[event["attributes"]["exception.type"]
                for event in each["events"]]) for each in self.spans()],
            [("ERROR", "KeyError"), *[("UNSET",)] * 3])

    def test_a_job_stores_no_baggage(self):
        token = context.attach(baggage.set_baggage("user", "ann"))
        self.addCleanup(context.detach, token)
        with tracer.start_as_current_span("request"):
            id = self.queue.send("job")["message_id"]
        self.assertEqual(self.queue.get(id)["attributes"].keys(),
                         {"job.name", "traceparent"})


class Setups(WithWorker):
    def work_without(self, library):
        """Deletes what the example's header says."""
        source = Path(telemetry.__file__).read_text()
        source = re.sub(rf"(?m)^(@.*\n)?def {library}_.*\n(( .*)?\n)*", "",
                        source)
        source = re.sub(f"(?m)^.*{library}.*\n", "", source)
        (self.folder / "telemetry.py").write_text(source)
        self.send("fail")
        self.work(PYTHONPATH=f"{self.folder}:{os.environ['PYTHONPATH']}")
        self.assertRegex(self.log, r"(?s)attempt 1\n.*\nKeyError: 7\n\Z")

    def test_only_sentry(self):
        self.work_without("opentelemetry")
        self.assert_events(("fail", "KeyError"))
        self.assertEqual(self.spans(), [])

    def test_only_opentelemetry(self):
        self.work_without("sentry")
        self.assert_events()
        self.assertEqual([each["name"] for each in self.spans()],
                         ["fail", "succeed"])

    def test_the_manual_example(self):
        page = Path(telemetry.__file__).parents[1] / "jobs/python.md"
        example = {}
        exec(re.search("(?s)# traced.py\n(.*?)```", page.read_text())[1],
             example)
        example["worker"].handler("job")(
            lambda job: trace.get_current_span().get_span_context().trace_id)
        with tracer.start_as_current_span("request") as request:
            example["emails"].request("PATCH", "",
                                      {"finishedRetentionSeconds": 600})
            id = example["emails"].send("job")["message_id"]
        example["worker"].drain()
        self.assertEqual(example["emails"].result(id),
                         request.get_span_context().trace_id)

    def test_neither_library_is_configured(self):
        self.work(SENTRY_DSN=None, SPANS=None)
        self.assertEqual(self.log, "")


if __name__ == "__main__":
    django.setup()
    from orders import tasks

    unittest.main()
