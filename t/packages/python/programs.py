"""Workers as whole programs. This file is also the program that it starts."""

import multiprocessing
import os
import sys
import unittest
import uuid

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


def run(*queue_names):
    worker.run(*queue_names)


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


if __name__ == "__main__":
    multiprocessing.set_start_method(os.environ.get("PYTHON_MODE"))
    match sys.argv[1:]:
        case "call", function, *arguments:
            globals()[function](*arguments)
        case _:
            unittest.main()
