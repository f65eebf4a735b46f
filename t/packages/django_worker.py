"""A Django worker for children.t. Arguments: start method, database file."""

import multiprocessing
import sys

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connection, transaction

from ngx_queues import Queue, Worker

settings.configure(
    INSTALLED_APPS=["django.contrib.contenttypes"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3",
                           "NAME": sys.argv[2], "CONN_MAX_AGE": None}})


def query(job):
    from django.contrib.contenttypes.models import ContentType

    state = "new" if connection.connection is None else "reused"
    connection.ensure_connection()
    if job.data == "expire":
        connection.close_at = 0
    return f"{ContentType.__name__} {state}"


async def in_transaction(job):
    return await sync_to_async(lambda: connection.in_atomic_block)()


def on_error(error, job):
    print("on_error:", query(job), flush=True)


if __name__ == "__main__":
    multiprocessing.set_start_method(sys.argv[1])
    django.setup()
    worker = Worker(
        Queue("q"), {"query": query, "in_transaction": in_transaction},
        on_error=on_error)
    with transaction.atomic():
        worker.drain()
    print("drained", flush=True)
    worker.run()
