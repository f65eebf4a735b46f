"""Blocking calls for asyncio. Its own pool would hold up name lookups."""

import contextvars
import os
from collections.abc import Callable
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from concurrent.futures import ThreadPoolExecutor

T = TypeVar("T")


class Pool:
    def __init__(self, threads: int):
        self._threads = threads
        self._by_process: dict[int, "ThreadPoolExecutor"] = {}

    async def run(self, function: Callable[[], T]) -> T:
        import asyncio  # slow to import, and most applications do not need it
        from concurrent.futures import ThreadPoolExecutor

        if (pid := os.getpid()) not in self._by_process:
            self._by_process.setdefault(
                pid, ThreadPoolExecutor(self._threads, "ngx_queues"))
        context = contextvars.copy_context()
        return await asyncio.get_running_loop().run_in_executor(
            self._by_process[pid], lambda: context.run(function))


SENDS = Pool(32)
RESULTS = Pool(100)
