"""Makes Django's ORM work in handlers, if the application has set it up."""

import contextlib
import importlib
import sys
from collections.abc import AsyncIterator, Awaitable
from typing import Any


def is_set_up() -> bool:
    registry = sys.modules.get("django.apps")
    return bool(registry and registry.apps.ready)


def set_up() -> None:
    """A child that was not forked needs this before it imports a model."""
    if not is_set_up():
        importlib.import_module("django").setup()


def imported_modules() -> list[str]:
    """Such a child also needs these, for their tasks and signal receivers."""
    if not is_set_up():
        return []
    urls = getattr(sys.modules["django.conf"].settings, "ROOT_URLCONF", "")
    tasks = [f"{each.name}.tasks"
             for each in sys.modules["django.apps"].apps.get_app_configs()]
    return [name for name in (urls, *tasks) if name in sys.modules]


def close_connections() -> None:
    """Processes that share a connection would read each other's rows."""
    if not is_set_up():
        return
    for connection in importlib.import_module("django.db").connections.all():
        connection.close()
        if hasattr(connection, "close_pool"):
            connection.close_pool()
    for cache in importlib.import_module("django.core.cache").caches.all():
        cache.close()


def create_caches() -> None:
    """Django keeps them in the context, so each job would create its own."""
    importlib.import_module("django.core.cache").caches.all()


def close_old_connections() -> None:
    """Django does the same before and after each request."""
    database = importlib.import_module("django.db")
    database.reset_queries()
    database.close_old_connections()


async def close_old_async_connections() -> None:
    """Asynchronous queries have a thread and connections of their own."""
    asgiref = importlib.import_module("asgiref.sync")
    await asgiref.sync_to_async(close_old_connections)()


@contextlib.asynccontextmanager
async def own_connections() -> AsyncIterator[None]:
    """Gives a task a thread for its queries, as Django does under ASGI."""
    def close() -> None:
        for each in importlib.import_module("django.db").connections.all():
            if not each.in_atomic_block:  # a test's transaction
                each.close()

    if not is_set_up():
        yield
        return
    asgiref = importlib.import_module("asgiref.sync")
    async with asgiref.ThreadSensitiveContext():
        yield
        await asgiref.sync_to_async(close)()


def wait_in_this_thread(awaitable: Awaitable[Any]) -> Any:
    """Its queries use this thread's connection, and so a test's transaction."""
    async def wait() -> Any:
        return await awaitable

    return importlib.import_module("asgiref.sync").async_to_sync(wait)()
