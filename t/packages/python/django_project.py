"""queues_worker in a project, whose files each test writes."""

import os
import tempfile
import textwrap
import unittest
import uuid
from pathlib import Path

from helpers import LOOP, start_python, until
from ngx_queues import Queue

RECEIVER = """
    from store.reports import built

    built.connect(lambda **others: __name__, weak=False)
"""
TWO_BACKENDS = """
    TASKS["queues"] = TASKS["default"]
    TASKS["default"] = {"BACKEND": "django.tasks.backends.dummy.DummyBackend"}
"""
FILES = {
    "manage.py": """
        import multiprocessing, os
        from django.core.management import execute_from_command_line

        if __name__ == "__main__":
            if method := os.environ["PYTHON_MODE"]:
                multiprocessing.set_start_method(method)
            execute_from_command_line()
    """,
    "settings.py": """
        INSTALLED_APPS = ["ngx_queues.django", "store", "audit"]
        ROOT_URLCONF = "urls"
        TASKS = {"default": {"BACKEND": "ngx_queues.django.Backend"}}
    """,
    "urls.py": RECEIVER + "    urlpatterns = []",
    "audit/tasks.py": RECEIVER,
    "store/reports.py": """
        from django.dispatch import Signal

        built = Signal()

        def build():
            return [name for _, name in built.send(None)]
    """,
    "store/tasks.py": """
        from django.tasks import task
        from . import reports

        build = task(reports.build)

        @task
        def rebuild():
            return reports.build()
    """,
}


class Project(unittest.TestCase):
    def setUp(self):
        os.environ["QUEUES_PROJECT"] = f"o/{uuid.uuid4()}"
        self.queue = Queue("default", finished_retention_seconds=600)
        self.root = Path(tempfile.mkdtemp())
        for name, text in FILES.items():
            self.append(name, text)

    def append(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            print(textwrap.dedent(text), file=file)

    def manage(self, *arguments, method=""):
        return start_python(
            self, "manage.py", *arguments, cwd=self.root, env=os.environ | {
                "DJANGO_SETTINGS_MODULE": "settings", "PYTHON_MODE": method})

    def shell(self, code):
        return self.manage("shell", "--command", textwrap.dedent(code))

    def value_of(self, task):
        return self.queue.result(self.queue.send(task)["message_id"])["value"]

    def test_a_child_has_the_receivers_of_its_parent(self):
        self.manage("queues_worker")
        self.assertEqual(self.value_of("store.tasks.rebuild"),
                         ["urls", "audit.tasks"])

    def test_a_project_needs_no_default_database(self):
        self.append("settings.py", """
            DATABASES = {"default": {}, "main": {
                "ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
        """)
        self.assertEqual(self.shell("""
            from django.db import transaction
            from store.tasks import rebuild

            with transaction.atomic(using="main"):
                assert rebuild.enqueue().id
        """).wait(), 0)

    def test_a_child_has_no_other_receivers(self):
        self.manage("queues_worker", "--skip-checks")
        self.assertEqual(self.value_of("store.reports.build"), ["audit.tasks"])

    def test_a_childs_tasks_share_its_caches_but_not_their_language(self):
        self.append("store/tasks.py", """
            from django.core.cache import caches
            from django.utils import translation

            seen = []

            @task
            def greet():
                seen.append(caches["default"])
                language = translation.get_language()
                translation.activate("de")
                return [language, len(seen), len(set(map(id, seen)))]
        """)
        self.manage("queues_worker", "--concurrency", "1")
        self.assertEqual([self.value_of("store.tasks.greet") for _ in "ab"],
                         [["en-us", 1, 1], ["en-us", 2, 1]])

    def test_async_tasks_follow_each_other_in_a_child(self):
        self.append("store/tasks.py", """
            import asyncio

            @task
            async def name_loop():
                await asyncio.sleep(0.01)
                return type(asyncio.get_running_loop()).__module__
        """)
        for method in "fork", "spawn":
            worker = self.manage("queues_worker", method=method)
            for _ in range(3):
                self.assertIn(LOOP, self.value_of("store.tasks.name_loop"))
            worker.terminate()
            self.assertEqual(worker.wait(), 0)

    def test_no_job_waits_for_the_imports_of_a_child(self):
        self.append("audit/tasks.py", """
            import multiprocessing, pathlib, signal

            if multiprocessing.parent_process():
                pathlib.Path("importing").touch()
                signal.pause()
        """)
        id = self.queue.send("store.tasks.rebuild")["message_id"]
        self.manage("queues_worker")
        until((self.root / "importing").exists)
        self.assertEqual(self.queue.get(id)["state"], "visible")

    def test_a_task_of_another_backend(self):
        self.append("settings.py", TWO_BACKENDS)
        sender = self.shell("""
            from store.tasks import build
            build.using(backend="queues").enqueue()
        """)
        self.assertEqual(sender.wait(), 0)
        [job] = self.queue.request("GET", "/messages")["messages"]
        id, token = job["messageId"], job["attributes"]["django.token"]
        self.manage("queues_worker", "--backend", "queues")
        self.queue.result(id)
        reader = self.shell(f"""
            from django.tasks import task_backends
            result = task_backends["queues"].get_result("default:{id}:{token}")
            assert result.return_value == ["urls", "audit.tasks"]
        """)
        self.assertEqual(reader.wait(), 0)

    def test_serve_omits_the_synchronous_tasks_of_another_backend(self):
        self.append("settings.py", TWO_BACKENDS)
        self.append("store/tasks.py", """
            @task
            async def ping():
                return "pong"
        """)
        self.shell("""
            import asyncio
            from django.tasks import task_backends
            asyncio.run(task_backends["queues"].worker().serve())
        """)
        id = self.queue.send("store.tasks.rebuild")["message_id"]
        self.assertEqual(self.value_of("store.tasks.ping"), "pong")
        self.assertIn("no handler",
                      until(lambda: self.queue.get(id).get("last_failure")))

    def test_the_reloader_restarts_a_worker(self):
        def has_restarted():
            # The reloader misses a change before its first scan.
            if first in (ids := worker_ids()):
                (self.root / "store/reports.py").touch()
            return ids and first not in ids

        def worker_ids():
            return [each["worker_id"] for each in self.queue.workers()]

        self.shell("""
            from django.core.management import call_command
            from django.utils import autoreload
            autoreload.run_with_reloader(call_command, "queues_worker")
        """)
        self.assertIn("audit.tasks", self.value_of("store.tasks.rebuild"))
        [first] = until(worker_ids)
        self.append("store/reports.py", "def build(): return 'edited'")
        until(has_restarted)
        self.assertEqual(self.value_of("store.tasks.rebuild"), "edited")


if __name__ == "__main__":
    unittest.main()
