"""Starts a worker within uWSGI, and again in each child. See forks.t."""

import threading

from ngx_queues import Queue, Worker

worker = Worker(Queue("embedded", finished_retention_seconds=600))


@worker.task
def double(number):
    return 2 * number


def application(environ, start_response):
    """uWSGI does not start without it."""


threading.Thread(target=worker.run, daemon=True).start()
