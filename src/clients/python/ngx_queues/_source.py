"""A worker's view of one queue: its settings and its receives."""

import functools
import math
import time
from collections.abc import Callable

from ._errors import QueuesError, is_outage, is_temporary, log
from ._http import Json
from ._lease import Lease
from ._loop import Backoff, Loop
from ._queue import Queue
from ._receipts import Receipts

# An aborted poll could lose a job, so a shutdown waits this long for it.
POLL_SECONDS = 2
# A receive that finds jobs ends this soon, and the next one can carry the acks.
ACK_DELAY_SECONDS = 0.01
# A node that is shutting down, or has too many waiters, ends polls immediately.
MIN_EMPTY_POLL_SECONDS = 0.1
SETTINGS_CHECK_SECONDS = 60


class Source:
    def __init__(self, loop: Loop, queue: Queue, weight: float | None,
                 visibility_seconds: int, attempts: int,
                 on_jobs: Callable[["Source", Json], None]):
        self.weight = weight
        self.turn = 0.0  # jobs started, divided by the weight
        self.receipts = Receipts(loop, queue._client, visibility_seconds)
        self.wait_seconds: int | None = None  # of the open receive
        self.is_empty = False
        self.error: QueuesError | None = None  # ends the worker
        self._loop = loop
        self._queue = queue
        self._visibility_seconds = visibility_seconds
        self._attempts = attempts
        self._on_jobs = on_jobs
        self._backoff = Backoff()
        self._receive_started_at = 0.0
        self._has_received = False
        self._is_missing = False
        self._check_at = 0.0
        self._queue_id: str | None = None

    def is_available(self) -> bool:
        """Also creates and configures the queue when that is due."""
        if (self.error or self.receipts.is_failing()
                or not self._loop.has_passed(self._backoff.until)):
            return False
        try:
            if self._is_missing:
                self._is_missing = False
                self._queue._create(retry_seconds=0)
            if time.monotonic() >= self._check_at:
                self._check_settings()
        except QueuesError as error:
            self._on_failure(error)
            self._loop.wake()
            return False
        return True

    def receive(self, count: int, wait_seconds: int) -> None:
        acks = self.receipts.take_acks()
        if any(lease.has_successor for lease in acks):
            wait_seconds = 0  # a poll would hold back the result of the ack
        self.wait_seconds = wait_seconds
        self._receive_started_at = time.monotonic()
        self._loop.post(
            self._queue._client, f"{self._queue._path}/messages/receive",
            {"maxMessages": count, "waitSeconds": wait_seconds,
             "visibilityTimeoutSeconds": self._visibility_seconds,
             "ack": [lease.handle for lease in acks]},
            functools.partial(self._on_response, acks), wait_seconds)

    def flush(self) -> None:
        if self.receipts.leases:
            self.receipts.flush(
                with_acks=self.wait_seconds is None or self._loop.has_passed(
                    self._receive_started_at + ACK_DELAY_SECONDS))

    def _on_response(self, acks: list[Lease],
                     response: Json | QueuesError) -> None:
        was_poll = bool(self.wait_seconds)
        self.wait_seconds = None
        if isinstance(response, QueuesError):
            self.receipts.confirm(acks, [])
            self._is_missing = response.code == "queue_not_found"
            if self._queue._settings and self._queue_id:
                self._check_at = 0
            self._on_failure(response)
            return

        self._has_received = True
        if self._backoff.failures:
            self._backoff.failures = 0
            self._loop.log_recovery()
        self.receipts.confirm(acks, response.get("ackResults", []))
        self.is_empty = not response["messages"]
        if not self.is_empty:
            self._on_jobs(self, response)
        elif was_poll:
            self._backoff.until = (self._receive_started_at
                                   + MIN_EMPTY_POLL_SECONDS)

    def _on_failure(self, error: QueuesError) -> None:
        if (is_temporary(error) or error.code == "queue_not_found"
                or (self._has_received and is_outage(error))):
            self._backoff.extend(error)
            if not self._is_missing:
                self._loop.log_failure(error)
        else:
            self.error = error

    def _check_settings(self) -> None:
        """An old producer may have recreated a lost queue with its settings."""
        queue = self._queue
        try:
            current = queue._request_creating("GET", "", retry_seconds=0)
            if current["queueId"] != self._queue_id:
                self._warn_of_conflicts(self._apply_settings(current))
                self._queue_id = current["queueId"]
        except QueuesError as error:
            if error.status != 403:
                raise
            if queue._settings:
                self._warn_unapplied(error)
            self._queue_id = None
        self._check_at = (time.monotonic() + SETTINGS_CHECK_SECONDS
                          if queue._settings and self._queue_id else math.inf)

    def _apply_settings(self, current: Json) -> Json:
        settings = dict(self._queue._settings)
        retention = current["retentionSeconds"]
        if (settings.get("retentionSeconds") or retention) < retention:
            del settings["retentionSeconds"]
            log.warning("Queue %s keeps its retentionSeconds of %d, because a "
                        "lower value could delete jobs; call configure() to "
                        "lower it", self._queue.name, retention)
        try:
            return self._queue._update(current, settings, retry_seconds=0)
        except QueuesError as error:
            if error.status != 403:
                raise
            self._warn_unapplied(error)
            return current

    def _warn_unapplied(self, error: QueuesError) -> None:
        log.warning("Queue %s: the settings were not applied: %s",
                    self._queue.name, error)

    def _warn_of_conflicts(self, current: Json) -> None:
        if current.get("retryPolicy"):
            log.warning("Queue %s has a retryPolicy, whose delays are added to "
                        "the handlers'; set retry_policy=None",
                        self._queue.name)
        policy = current.get("redrivePolicy")
        if policy and policy["maxReceiveCount"] < self._attempts:
            log.warning("Queue %s has a maxReceiveCount of %d, which limits "
                        "the handlers' %d attempts; raise it", self._queue.name,
                        policy["maxReceiveCount"], self._attempts)
