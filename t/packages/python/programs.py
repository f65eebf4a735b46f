"""Workers as whole programs. This file is also the program that it starts."""

import logging
import multiprocessing
import os
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
import uuid
from pathlib import Path

from helpers import start_python, until
from ngx_queues import Queue, Worker

emails, exports = (
    Queue(name, finished_retention_seconds=600,
          schedules=[{"name": "yearly", "cron": "@yearly"}])
    for name in ("emails", "exports"))
worker = Worker([emails, exports], shutdown_seconds=600)


@worker.task
def worker_pid():
    return multiprocessing.parent_process().pid


@worker.task
def send_by_default():
    return worker_pid.send()


@worker.task
def wait_until_deleted(id, start_marker):
    emails.cancel(start_marker)
    until(lambda: emails.get(id)["state"] == "deleted")


def run(*queue_names):
    worker.run(*queue_names)


def start_thread(is_daemon):
    """Returns when the job runs. Until then, a shutdown would release it."""
    logging.basicConfig(level=logging.INFO, stream=sys.stdout)
    threading.Thread(target=worker.run, daemon=is_daemon).start()
    until(lambda: emails.request("GET")["counts"]["delayed"] == 1)


def exit_with_a_daemon_thread():
    start_thread(is_daemon=True)
    if (pid := os.fork()) == 0:
        sys.exit()  # must not wait for the parent's worker
    os.waitpid(pid, 0)


def exit_after_get_logger():
    start_thread(is_daemon=True)
    multiprocessing.get_logger()


def exit_from_a_process():
    multiprocessing.get_context("spawn").Process(target=start_thread,
                                                 args=[True]).start()


def exit_with_an_ordinary_thread():
    start_thread(is_daemon=False)
    print("The main thread ends", flush=True)


def run_embedded(prefix):
    sys.executable, sys.exec_prefix = "/bin/false", prefix
    multiprocessing.set_start_method("spawn", force=True)
    multiprocessing.set_executable(sys.executable)
    worker.run()


def run_frozen(*arguments):
    sys.frozen = True
    multiprocessing.set_start_method("spawn", force=True)
    multiprocessing.set_executable("/bin/false")
    worker.run()


@worker.task
def run_another_worker():
    inner = Worker(exports, {"stop": stop_parent})
    exports.send("stop")
    inner.run()
    return "stopped"


def stop_parent(job):
    os.kill(os.getppid(), signal.SIGTERM)


def result(queue, sent):
    return queue.result(sent["message_id"])


class Programs(unittest.TestCase):
    def setUp(self):
        os.environ["QUEUES_PROJECT"] = f"o/{uuid.uuid4()}"

    def start(self, function, *arguments, **options):
        return start_python(self, __file__, "call", function.__name__,
                            *arguments, **options)

    def test_each_process_serves_its_own_queue(self):
        unconfigured = Queue("emails").request("GET")
        exporter = self.start(run, "exports")
        email = result(exports, send_by_default.using(queue=exports).send())
        until(exports.workers)
        self.assertEqual(emails.workers(), [])
        for name in "schedules", "finishedRetentionSeconds":
            self.assertEqual(emails.request("GET").get(name),
                             unconfigured.get(name))

        mailer = self.start(run, "emails")
        until(emails.workers)
        export = worker_pid.using(queue=exports).using(attempts=1).send()
        self.assertEqual([result(emails, email), result(exports, export)],
                         [mailer.pid, exporter.pid])

    def error_of(self, function, *arguments):
        process = self.start(function, *arguments, stderr=subprocess.PIPE)
        return process.communicate(timeout=60)[1].decode()

    def test_an_embedded_python_finds_its_interpreter(self):
        self.assertIn("sys.executable is '/bin/false', and /none/bin/python3.",
                      self.error_of(run_embedded, "/none"))
        process = self.start(run_embedded, sys.exec_prefix)
        self.assertEqual(result(emails, worker_pid.send()), process.pid)

    def test_a_frozen_programs_processes_start_no_worker(self):
        for argument in ("--multiprocessing-fork",
                         "from multiprocessing.resource_tracker import main"):
            self.assertIn("must call multiprocessing.freeze_support()",
                          self.error_of(run_frozen, argument))

    def test_a_handler_can_run_a_worker(self):
        self.start(run, "emails")
        self.assertEqual(result(emails, run_another_worker.send()), "stopped")

    def finish_a_job_after(self, text, function):
        gate, marker = (emails.send(name, delay_seconds=600)["message_id"]
                        for name in ("gate", "marker"))
        sent = wait_until_deleted.send(gate, marker)
        with tempfile.NamedTemporaryFile() as output:
            process = self.start(function, stdout=output)
            until(lambda: text in Path(output.name).read_text())
        emails.cancel(gate)
        result(emails, sent)
        return process

    def test_the_exit_stops_a_worker_in_a_daemon_thread(self):
        for function in (exit_with_a_daemon_thread, exit_after_get_logger,
                         exit_from_a_process):
            with self.subTest(function.__name__):
                process = self.finish_a_job_after("Shutting down", function)
                self.assertEqual(process.wait(60), 0)

    def test_a_worker_in_an_ordinary_thread_continues(self):
        process = self.finish_a_job_after("The main thread ends",
                                          exit_with_an_ordinary_thread)
        self.assertEqual(result(emails, worker_pid.send()), process.pid)


if __name__ == "__main__":
    multiprocessing.set_start_method(os.environ.get("PYTHON_MODE"))
    match sys.argv[1:]:
        case "call", function, *arguments:
            globals()[function](*arguments)
        case _:
            unittest.main()
