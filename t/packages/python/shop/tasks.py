"""The tasks of django_backend.py."""

import asyncio
import decimal
from typing import TYPE_CHECKING

from asgiref.sync import sync_to_async
from django.db import connection, transaction
from django.tasks import task

from ngx_queues import PermanentError, Postpone

if TYPE_CHECKING:  # so the backend must not evaluate annotations
    from django.tasks import TaskContext


@task
def repeat(text="none", times=1):
    return text * times


@task(takes_context=True)
def fail(context: TaskContext, is_built_in):
    kind = KeyError if is_built_in else decimal.Overflow
    raise kind(context.attempt)


@task
async def fail_in_group(postpones):
    async def call():
        raise Postpone(900) if postpones else PermanentError("gone")

    async with asyncio.TaskGroup() as group:
        group.create_task(call())


@task(queue_name="slow", takes_context=True)
async def describe(context: TaskContext, seconds=0):
    await asyncio.sleep(seconds)
    return [context.task_result.id,
            await sync_to_async(lambda: connection.in_atomic_block)()]


@task
def chain():
    with transaction.atomic():
        repeat.enqueue("after the commit")
    chain_async.enqueue()


@task
async def chain_async():
    await repeat.aenqueue("async")
