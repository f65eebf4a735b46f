"""propagate in Django's OPTIONS. ../propagate_django.t provides the broker."""

import asyncio
import contextvars
import unittest
from unittest import mock

import django
from django.conf import settings
from django.db import transaction

from ngx_queues import Queue

request_id = contextvars.ContextVar("request_id")
propagate = mock.Mock(side_effect=lambda: {"request": request_id.get()})

settings.configure(
    INSTALLED_APPS=["ngx_queues.django", "shop"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3",
                           "NAME": ":memory:"}},
    TASKS={"default": {
        "BACKEND": "ngx_queues.django.Backend", "QUEUES": ["default", "slow"],
        "OPTIONS": {"queues": {"default": {"propagate": propagate}}}}})


def request_of(result):
    queue, id, _ = result.id.split(":")
    return Queue(queue).get(id)["attributes"].get("request")


class Enqueue(unittest.TestCase):
    def setUp(self):
        propagate.reset_mock()
        request_id.set("first")

    def test_a_task_has_the_attributes_of_its_queue(self):
        results = [tasks.repeat.enqueue(), asyncio.run(tasks.repeat.aenqueue()),
                   tasks.repeat.using(queue_name="slow").enqueue()]
        self.assertEqual(list(map(request_of, results)),
                         ["first", "first", None])
        self.assertEqual(propagate.call_count, 2)

    def test_it_does_not_wait_for_the_commit(self):
        with transaction.atomic():
            result = tasks.repeat.enqueue()
            self.assertEqual(result.id, "")
            request_id.set("second")
        self.assertEqual(request_of(result), "first")
        self.assertEqual(propagate.call_count, 1)


if __name__ == "__main__":
    django.setup()
    from shop import tasks

    unittest.main()
