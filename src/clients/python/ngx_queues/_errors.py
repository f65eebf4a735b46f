"""The exceptions, and the checks of arguments."""

import datetime
import logging
import math

from ._types import Delay, InterruptReason, SendResult

MAX_DELAY_SECONDS = 43_200
MAX_ATTEMPTS = 1_000

log = logging.getLogger("ngx_queues")


class QueuesError(Exception):
    """A request failed. Without a response, `status` is None.

    After `send_many()`, `sent` has the entries of the jobs that were stored.
    """

    def __init__(self, message: str, status: int | None = None,
                 code: str | None = None, field: str | None = None):
        super().__init__(message)
        self.status = status
        self.code = code
        self.field = field
        self.sent: list[SendResult] = []
        self._retry_after = 0


class JobError(Exception):
    """A job has no result: it failed, was deleted, or has not finished."""

    def __init__(self, message: str, state: str = "unknown",
                 last_failure: str | None = None):
        super().__init__(message)
        self.state = state
        self.last_failure = last_failure


class PermanentError(Exception):
    """Raise this in a handler to dead-letter the job without a retry."""


class Postpone(Exception):
    """Raise this in a handler to run the job later. It uses no attempt."""

    def __init__(self, seconds: Delay):
        super().__init__(seconds)
        self.seconds = round_delay("seconds", seconds, MAX_DELAY_SECONDS)


class Retry(Exception):
    """Fails the attempt with this delay. Its cause is the job's reason."""

    def __init__(self, seconds: Delay):
        super().__init__(seconds)
        self.seconds = round_delay("seconds", seconds, MAX_DELAY_SECONDS)


class Interrupted(BaseException):
    """With `cleanup_seconds`, a handler gets this before it is killed.

    An async handler is cancelled instead, which it sees only at an `await`.
    """

    def __init__(self, reason: InterruptReason):
        super().__init__(reason)
        self.reason = reason


def is_temporary(error: QueuesError) -> bool:
    return (error.status is None or error.status in (408, 429)
            or error.status >= 500)


def is_outage(error: QueuesError) -> bool:
    """For a URL that has worked: a maintenance page can have any status."""
    return is_temporary(error) or (error.code == "invalid_response"
                                   and error.status not in (400, 401, 403, 413))


def check_number(name: str, value: float, least: float,
                 most: float = math.inf) -> None:
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise TypeError(f"{name} must be a number, not {value!r}")
    if not least <= value <= most:
        rule = f"at least {least}" if most == math.inf else f"{least} to {most}"
        raise ValueError(f"{name} must be {rule}, not {value!r}")


def round_delay(name: str, delay: Delay, most: float = math.inf) -> int:
    """A computed delay can be fractional or negative."""
    if isinstance(delay, datetime.timedelta):
        delay = delay.total_seconds()
    if isinstance(delay, float) and not math.isfinite(delay):
        raise ValueError(f"{name} must not be {delay}")
    if isinstance(delay, (int, float)) and delay < 0:
        return 0
    check_number(name, delay, 0, most)
    return math.ceil(delay)


def check_integer(name: str, value: int, least: int,
                  most: float = math.inf) -> None:
    if not isinstance(value, int):
        raise TypeError(f"{name} must be an integer, not {value!r}")
    check_number(name, value, least, most)


def check_name(kind: str, name: str) -> None:
    if not isinstance(name, str) or not name:
        raise TypeError(f"The {kind} name must be a non-empty string, "
                        f"not {name!r}")
