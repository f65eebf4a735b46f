"""ngx_queues.django. ../django.t provides Django and the broker."""

import asyncio
import contextlib
import copy
import datetime
import gc
import os
import pickle
import subprocess
import sys
import unittest
import uuid
from unittest import mock

import django
from asgiref.sync import async_to_sync, sync_to_async
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.core.management import execute_from_command_line
from django.db import connections, models, transaction
from django.tasks import default_task_backend as backend, signals
from django.tasks.exceptions import TaskResultDoesNotExist
from django.test import override_settings
from django.utils import timezone

from helpers import until
from ngx_queues import PermanentError, Queue, QueuesError, Worker
from ngx_queues._http import Client


def tasks_setting(**options):
    return {"default": {"BACKEND": "ngx_queues.django.Backend",
                        "QUEUES": ["default", "slow"], "OPTIONS": options}}


def with_options(**options):
    return override_settings(TASKS=tasks_setting(**options))


def print_end(task_result, **others):
    print("finished", task_result.id, flush=True)


settings.configure(
    INSTALLED_APPS=["ngx_queues.django", "shop"],
    DATABASES={alias: {"ENGINE": "django.db.backends.sqlite3",
                       "NAME": f"{os.environ['TMPDIR']}/{alias}.db"}
               for alias in ("default", "other")},
    TASKS=tasks_setting(worker={"shutdown_seconds": 3}))
signals.task_finished.connect(print_end)


class Backend(unittest.TestCase):
    def setUp(self):
        os.environ["QUEUES_PROJECT"] = f"o/{uuid.uuid4()}"
        self.signals = []
        for name in "enqueued", "started", "finished":
            signal = getattr(signals, f"task_{name}")
            signal.connect(self.on_signal)
            self.addCleanup(signal.disconnect, self.on_signal)

    def on_signal(self, task_result, **others):
        connections["default"].ensure_connection()  # fails in an event loop
        self.signals.append(task_result.status)

    def finish(self, enqueued):
        with contextlib.suppress(ArithmeticError, LookupError, ValueError):
            backend.worker().drain()
        return enqueued.task.get_result(enqueued.id)

    def test_only_a_task_enqueues_with_a_receipt_handle(self):
        Queue("default", priorities=True).configure()
        with mock.patch.object(Client, "format_request", autospec=True,
                               side_effect=Client.format_request) as requests:
            tasks.chain.enqueue()
            backend.worker().drain()
        self.assertEqual(
            ["Receipt-Handle: " in call.args[4] for call in requests.mock_calls
             if call.args[2].endswith("/messages")], [False, True, True, True])

    @with_options(queues={"default": {"fair_groups": True, "schedules": [
        {"name": "plain", "cron": "@yearly"},
        {"name": "grouped", "cron": "@yearly", "group_id": "g"}]}})
    def test_a_schedule_has_the_priority_of_tasks(self):
        backend.worker().drain()
        schedules = Queue("default").request("GET")["schedules"]
        self.assertEqual([each.get("priority") for each in schedules],
                         [4, None])

    def test_a_result(self):
        for project in "o/plain", "o/packed":
            os.environ["QUEUES_PROJECT"] = project
            enqueued = tasks.repeat.enqueue("a" * 999, times=2)
            self.assertEqual(backend.get_result(enqueued.id).status, "READY")
            result = self.finish(enqueued)
            self.assertEqual(
                (result.return_value, result.args, result.kwargs),
                ("a" * 1998, ["a" * 999], {"times": 2}))
            self.assertTrue(result.enqueued_at <= result.started_at
                            <= result.finished_at <= timezone.now())
        self.assertEqual(self.signals, ["READY", "RUNNING", "SUCCESSFUL"] * 2)

    def test_large_arguments_and_values(self):
        result = self.finish(tasks.repeat.enqueue("a" * 600_000))
        self.assertEqual((len(result.return_value), result.args), (600_000, []))
        Queue("slow").request("DELETE")
        with with_options(queues={"slow": {"max_message_bytes": 1024}}):
            result = self.finish(
                tasks.repeat.using(queue_name="slow").enqueue("a", 2000))
        self.assertEqual(result.status, "FAILED")
        self.assertIn("too large", result.errors[0].traceback)

    def test_a_failure(self):
        for is_built_in, kind in (True, KeyError), (False, Exception):
            result = self.finish(tasks.fail.enqueue(is_built_in))
            self.assertEqual((result.status, result.attempts, result.args),
                             ("FAILED", 1, [is_built_in]))
            self.assertIs(result.errors[0].exception_class, kind)
            self.assertTrue(result.enqueued_at <= result.started_at
                            == result.last_attempted_at <= result.finished_at)

    def test_the_duration_of_a_failure(self):
        result = self.finish(tasks.fail.enqueue(True))
        record = Queue("default").get(result.id.split(":")[1])
        record.update(sent_at="2030-01-01T00:00:00Z",
                      finished_at="2030-01-01T00:00:05Z")
        for record["run_milliseconds"], seconds in (1_500, 1.5), (5_900, 5):
            with mock.patch.object(Queue, "get", return_value=record):
                result.refresh()
            self.assertEqual(result.finished_at - result.started_at,
                             datetime.timedelta(seconds=seconds))

    @with_options(tasks={"*": {"delays_seconds": [0], "attempts": 5},
                         "shop.tasks.fail": {"attempts": 2}})
    def test_retries(self):
        [error] = self.finish(tasks.fail.enqueue(True)).errors
        self.assertRegex(error.traceback, r"KeyError: 2\nat .*tasks\.py:\d+")
        self.assertEqual(self.signals,
                         ["READY", "RUNNING", "RUNNING", "FAILED"])

    @with_options(tasks={"*": {"attempts": 5}})
    def test_a_permanent_error_in_a_task_group(self):
        result = tasks.fail_in_group.enqueue(postpones=False)
        with self.assertRaises(Exception) as raised:
            backend.worker().drain()
        result.refresh()
        [error] = result.errors
        self.assertIs(error.exception_class, type(raised.exception))
        self.assertIn("ExceptionGroup: PermanentError: gone", error.traceback)
        self.assertEqual(self.signals, ["READY", "RUNNING", "FAILED"])

    def test_a_postponement_in_a_task_group(self):
        result = self.finish(tasks.fail_in_group.enqueue(postpones=True))
        self.assertEqual((result.status, result.errors), ("READY", []))
        self.assertEqual(self.signals, ["READY", "RUNNING"])

    def test_priorities(self):
        for priority in -100, -10, -1, 0, 1, 9, 10, 100:
            tasks.repeat.using(priority=priority).enqueue(priority)
        listed = Queue("default").request("GET", "/messages")["messages"]
        self.assertEqual(sorted(each["attributes"]["ezgh.priority"]
                                for each in listed), [*"12345567"])

    def test_run_after(self):
        for use_tz in True, False:
            for hours, status in (1, "READY"), (-1, "SUCCESSFUL"):
                with override_settings(USE_TZ=use_tz):
                    due = timezone.now() + datetime.timedelta(hours=hours)
                    result = self.finish(
                        tasks.repeat.using(run_after=due).enqueue())
                    self.assertEqual(result.status, status)
                    self.assertEqual(result.enqueued_at < due, hours > 0)

    def test_on_commit(self):
        with with_options(on_commit=False), transaction.atomic():
            self.assertRegex(tasks.repeat.enqueue().id, "^default:.{36}:.{8}$")
        with transaction.atomic():
            tasks.repeat.enqueue()
            async_to_sync(tasks.repeat.aenqueue)()
            transaction.set_rollback(True)
        with transaction.atomic():
            kept = tasks.repeat.enqueue()
            with self.assertRaises(ValueError), transaction.atomic():
                tasks.repeat.enqueue()
                tasks.repeat.enqueue(float("nan"))
            self.assertRaises(ValueError, tasks.repeat.enqueue, "a" * 2 ** 20)
            self.assertEqual(kept.id, "")
        kept.refresh()
        self.assertEqual(Queue("default").request("GET")["totals"]["sent"], 2)

    @with_options(queues={"slow": {"max_backlog": 1, "retry_seconds": 0}})
    def test_a_failed_send_does_not_skip_the_later_tasks(self):
        to_full_queue = tasks.repeat.using(queue_name="slow")
        to_full_queue.enqueue()
        with (self.assertRaisesRegex(QueuesError, "queue_full"),
              self.assertLogs("ngx_queues", "ERROR") as logged,
              transaction.atomic()):
            results = [tasks.repeat.enqueue(1), to_full_queue.enqueue()]
            transaction.on_commit(self.fail)
            with transaction.atomic():
                rolled_back = tasks.repeat.enqueue(0)
                transaction.set_rollback(True)
            with transaction.atomic():
                results += tasks.repeat.enqueue(2), to_full_queue.enqueue()
            results.append(tasks.repeat.enqueue(3))
        self.assertEqual([bool(each.id) for each in (*results, rolled_back)],
                         [True, False, True, False, True, False])
        self.assertEqual(Queue("default").request("GET")["totals"]["sent"], 3)
        [line] = logged.output
        self.assertRegex(line, r"task shop\.tasks\.repeat failed.*queue_full")

    def test_a_failed_receiver_does_not_skip_the_later_tasks(self):
        def fail_once(**arguments):
            signals.task_enqueued.disconnect(fail_once)
            raise KeyError

        signals.task_enqueued.connect(fail_once)
        with self.assertRaises(KeyError), transaction.atomic():
            results = [tasks.repeat.enqueue() for _ in range(2)]
        self.assertTrue(all(each.id for each in results))

    def test_the_tasks_of_a_transaction_share_their_retries(self):
        def send_in_outage(seconds_per_attempt):
            """Returns the time that has passed, and the queues tried last."""
            def attempt(client, method, path, *others):
                clock.sleep(seconds_per_attempt)
                queues.append(path.split("/")[-2])
                raise QueuesError("no response")

            queues, clock = [], mock.Mock()
            clock.monotonic = lambda: sum(
                call.args[0] for call in clock.sleep.call_args_list)
            with (mock.patch("ngx_queues._http.Exchange", attempt),
                  mock.patch("ngx_queues._time.sleep", clock.sleep),
                  mock.patch("ngx_queues._time.monotonic", clock.monotonic),
                  self.assertRaises(QueuesError),
                  self.assertLogs("ngx_queues", "ERROR") as logged,
                  transaction.atomic()):
                for name in ["default", "slow"] * 3:
                    tasks.repeat.using(queue_name=name).enqueue()
            self.assertEqual(len(logged.output), 5)
            return round(clock.monotonic()), queues[-5:]

        self.assertEqual(send_in_outage(0),
                         (10, ["slow", "default", "slow", "default", "slow"]))
        self.assertEqual(send_in_outage(10),
                         (30, ["default", "default", "slow"]))

    def test_an_unsent_id_can_be_read_but_not_saved(self):
        class Export(models.Model):
            task_id = models.CharField(max_length=63)

            class Meta:
                app_label = "shop"

        def changed(id):
            return Export(pk=row.pk, task_id=id)

        with connections["default"].schema_editor() as editor:
            editor.create_model(Export)
        rows = Export.objects
        row = rows.create(task_id="none")
        for save in (lambda id: rows.create(task_id=id),
                     lambda id: rows.update(task_id=id),
                     lambda id: changed(id).save(),
                     lambda id: rows.bulk_create([Export(task_id=id)]),
                     lambda id: rows.bulk_update([changed(id)], ["task_id"])):
            with (self.assertRaisesRegex(transaction.TransactionManagementError,
                                         "no id until"), transaction.atomic()):
                save(tasks.repeat.enqueue().id)

        with transaction.atomic():
            result = tasks.repeat.enqueue()
            self.assertEqual([f"{result.id}", copy.deepcopy(result.id),
                              pickle.loads(pickle.dumps(result.id))], [""] * 3)
            self.assertEqual(copy.copy(result), result)
            transaction.on_commit(lambda: rows.update(task_id=result.id))
        self.assertEqual(backend.get_result(rows.get().task_id).status, "READY")

    def test_only_the_whole_id_finds_a_result(self):
        def check(id, status):
            self.assertEqual(backend.get_result(id).status, status)
            guess = id.rpartition(":")[0]
            for token in "", ":", f":{own}", f":{id[-8:]}:", ":\udc80\xe9":
                with self.assertRaises(TaskResultDoesNotExist):
                    backend.get_result(guess + token)

        for project in "o/guessed", "o/packed":
            os.environ["QUEUES_PROJECT"] = project
            own = tasks.repeat.enqueue().id[-8:]
            for task, status in ((tasks.repeat, "SUCCESSFUL"),
                                 (tasks.fail, "FAILED")):
                enqueued = task.enqueue("a" * 3000)
                check(enqueued.id, "READY")
                self.finish(enqueued)
                check(enqueued.id, status)

    def test_a_job_without_a_token_needs_none(self):
        for project in "o/tokenless", "o/packed":
            os.environ["QUEUES_PROJECT"] = project
            backend.worker().drain()
            for name, status in ("repeat", "SUCCESSFUL"), ("fail", "FAILED"):
                id = "default:" + Queue("default").send(
                    f"shop.tasks.{name}", {"args": ["a" * 3000]})["message_id"]
                self.assertEqual(self.finish(backend.get_result(id)).status,
                                 status)
                self.assertRaises(TaskResultDoesNotExist, backend.get_result,
                                  f"{id}:12345678")

    @with_options(queues={"default": {"content_based_deduplication": True,
                                      "deduplication_window_seconds": 600}})
    def test_a_duplicate_gets_the_first_id(self):
        first = tasks.repeat.enqueue()
        self.assertEqual(tasks.repeat.enqueue().id, first.id)
        self.finish(first)
        self.assertEqual(tasks.repeat.enqueue().id, first.id)
        sent = Queue("default").send(
            "shop.tasks.repeat", {"args": [1], "kwargs": {}})
        self.assertEqual(tasks.repeat.enqueue(1).id,
                         f"default:{sent['message_id']}")
        with (mock.patch.object(Queue, "get", side_effect=QueuesError("down")),
              self.assertLogs("ngx_queues", "WARNING")):
            self.assertEqual(tasks.repeat.enqueue().id[:-8], first.id[:-8])

    def test_on_commit_follows_only_the_default_database(self):
        with transaction.atomic(using="other"):
            self.assertTrue(tasks.repeat.enqueue().id)
        with transaction.atomic():
            with transaction.atomic(using="other"):
                result = tasks.repeat.enqueue()
            self.assertEqual(result.id, "")
        self.assertTrue(result.id)

    def test_on_commit_needs_no_database_outside_a_transaction(self):
        signals.task_enqueued.disconnect(self.on_signal)
        database = connections["default"]
        database.close()
        with mock.patch.dict(database.settings_dict, NAME=f"{__file__}/db"):
            self.assertTrue(tasks.repeat.enqueue().id)

    def test_on_commit_rejects_a_manual_transaction(self):
        def check(block=contextlib.nullcontext):
            with contextlib.closing(connections["default"]), block():
                self.assertRaisesRegex(transaction.TransactionManagementError,
                                       '"on_commit": False',
                                       tasks.repeat.enqueue)
                with with_options(on_commit=False):
                    self.assertTrue(tasks.repeat.enqueue().id)

        transaction.set_autocommit(False)
        check()
        with mock.patch.dict(connections["default"].settings_dict,
                             AUTOCOMMIT=False):
            check()
            check(transaction.atomic)  # Django would never run the callback

    def test_on_commit_waits_until_autocommit_returns(self):
        transaction.set_autocommit(False)
        with contextlib.closing(connections["default"]):
            with transaction.atomic():
                result = tasks.repeat.enqueue()
            transaction.commit()
            self.assertEqual(result.id, "")
            transaction.set_autocommit(True)
        self.assertTrue(result.id)

    def test_messages_of_other_senders(self):
        def send(*job):
            return "default:" + Queue("default").send(*job)["message_id"]

        self.finish(tasks.repeat.enqueue())
        bare, foreign = send("shop.tasks.repeat", {}), send("os.abort")
        self.assertRaisesRegex(LookupError, "handler", backend.worker().drain)
        self.assertEqual(backend.get_result(bare).return_value, "none")
        send("shop.tasks.repeat", ["a"])
        self.assertRaises(PermanentError, backend.worker().drain)
        for id in foreign, "", "123", "default:1", "x" + bare, "a/b:c", None:
            self.assertRaises(TaskResultDoesNotExist, backend.get_result, id)

    def test_unknown_tasks_cause_no_import_and_at_most_one_scan(self):
        with mock.patch("gc.get_referrers", wraps=gc.get_referrers) as scan:
            for name in "this.s", "shop.tasks.sync_to_async":
                id = "default:" + Queue("default").send(name)["message_id"]
                with self.assertRaises(TaskResultDoesNotExist):
                    backend.get_result(id)
        self.assertLessEqual(scan.call_count, 1)
        self.assertRaisesRegex(LookupError, "handler", backend.worker().drain)
        self.assertNotIn("this", sys.modules)

    def test_serve_rejects_a_synchronous_task_of_its_own_backend(self):
        with (self.assertLogs("ngx_queues", "ERROR"),
              self.assertRaisesRegex(TypeError, "repeat would block")):
            asyncio.run(backend.worker().serve())

    def test_misspelled_options(self):
        for options in ({"typo": 1}, {"queues": {"typo": {}}},
                        {"tasks": {"typo": {}}}, {"worker": {"typo": 1}}):
            with with_options(**options), self.assertRaisesRegex(
                    (ImproperlyConfigured, TypeError), "typo"):
                backend.worker()
        self.assertRaises(ImproperlyConfigured, backend.worker, "typo")

    @with_options(on_commit=False)
    def test_drain_keeps_the_transaction_of_any_test(self):
        async def async_test():
            return self.finish(await tasks.describe.aenqueue())

        with transaction.atomic():
            for result in (self.finish(tasks.describe.enqueue()),
                           async_to_sync(async_test)()):
                self.assertEqual(result.return_value, [result.id, True])
        self.assertEqual(self.signals, ["READY", "RUNNING", "SUCCESSFUL"] * 2)

    def test_serve_closes_the_connection_of_each_job(self):
        def query():
            connections["default"].ensure_connection()
            used.append(connections["default"])
            if len(used) == 2:
                worker.stop()

        async def handler(job):
            await sync_to_async(query)()

        used = []
        worker = Worker(Queue("q"), {"a": handler})
        Queue("q").send_many([{"name": "a"}] * 2)
        asyncio.run(worker.serve())
        self.assertEqual([each.connection for each in set(used)], [None] * 2)

    def test_the_command(self):
        def wait(result, status):
            until(lambda: result.refresh() or result.status == status)

        other = tasks.repeat.enqueue()
        long, short = map(tasks.describe.enqueue, (600, 0))
        with subprocess.Popen(
                [sys.executable, __file__, "queues_worker", "slow",
                 "--concurrency", "2"],
                stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            try:
                wait(short, "SUCCESSFUL")
                wait(long, "RUNNING")
            finally:
                process.terminate()
            output, log = map(bytes.decode, process.communicate())
        self.assertIn("Started a worker for slow with concurrency 2", log)
        self.assertEqual(output, f"finished {short.id}\n")
        wait(long, "READY")
        wait(other, "READY")


if __name__ == "__main__":
    if "queues_worker" in sys.argv:
        execute_from_command_line()
    else:
        django.setup()
        from shop import tasks

        unittest.main()
