"""Django's tasks."""

import asyncio

from django.tasks import task

from instrumentation import MODE
from ngx_queues import Retry


@task
async def succeed():
    pass


@task
async def fail():
    raise KeyError("async")


@task
async def retry():
    raise Retry(0) from OSError("busy")


@task
async def hang():
    await asyncio.Future()


if MODE != "serve":
    @task
    def fail_in_thread():
        raise KeyError("sync")
