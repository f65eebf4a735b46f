"""Sends the tasks of a transaction after its commit."""

from collections.abc import Callable
from weakref import WeakKeyDictionary

from django.db import transaction

from .. import _time as time
from .._errors import QueuesError, log
from .._http import RESPONSE_SECONDS, RETRY_SECONDS
from .._queue import Queue

# If a broker hangs, each further attempt costs a whole timeout.
GIVE_UP_SECONDS = RETRY_SECONDS + RESPONSE_SECONDS

# Each database connection's unsent tasks, oldest first. Django's list of
# callbacks is private, but a rollback frees a callback, which removes it here.
_unsent: WeakKeyDictionary[object, WeakKeyDictionary[SendOnCommit, None]] = (
    WeakKeyDictionary())


class SendOnCommit:
    """A callback for on_commit(), which must hold the only reference to it."""

    def __init__(self, path: str, queue: Queue, send: Callable[[float], None]):
        """`send` takes the seconds for its retries."""
        self._path = path
        self._queue = queue
        self._send = send
        self._unsent = _unsent.setdefault(transaction.get_connection(),
                                          WeakKeyDictionary())
        self._unsent[self] = None

    def __call__(self) -> None:
        if self not in self._unsent:
            return
        started_at = time.monotonic()
        try:
            self._send(self._queue._retry_seconds)
        except Exception:
            self._send_later_tasks(time.monotonic() - started_at)
            raise
        finally:
            del self._unsent[self]

    def _send_later_tasks(self, lost_seconds: float) -> None:
        """After an error, Django skips their callbacks.

        They share their retries, or an outage would block for each of them.
        """
        tasks = list(self._unsent)
        failed_queues = {self._queue.name}
        for task in tasks[tasks.index(self) + 1:]:
            del self._unsent[task]
            queue, started_at = task._queue, time.monotonic()
            if lost_seconds >= GIVE_UP_SECONDS and queue.name in failed_queues:
                task._log_failure(QueuesError(
                    f"the sends to the queue {queue.name} keep failing"))
                continue
            try:
                task._send(max(queue._retry_seconds - lost_seconds, 0))
            except Exception as error:
                lost_seconds += time.monotonic() - started_at
                failed_queues.add(queue.name)
                task._log_failure(error)

    def _log_failure(self, error: Exception) -> None:
        log.error("Enqueuing the task %s failed after the commit: %s",
                  self._path, error,
                  exc_info=None if isinstance(error, QueuesError) else error)
