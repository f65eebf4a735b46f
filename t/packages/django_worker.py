"""A Django worker for children.t. Arguments: start method, database file."""

import multiprocessing
import sys

import django
from django.conf import settings
from django.db import connection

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


if __name__ == "__main__":
    multiprocessing.set_start_method(sys.argv[1])
    django.setup()
    connection.ensure_connection()
    Worker(Queue("q"), {"query": query}).run()
