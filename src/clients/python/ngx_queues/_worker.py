"""The worker's public interface."""

import contextlib
import inspect
import signal
import threading
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypeVar

from ._children import STOP_SIGNALS
from ._dispatcher import Dispatcher
from ._errors import (MAX_ATTEMPTS, MAX_DELAY_SECONDS, QueuesError,
                      check_integer, check_name, check_number, log)
from ._handlers import Function, Job, Policy, Runner
from ._http import Json
from ._lease import Lease, OnError, report_body
from ._loop import Loop
from ._queue import Queue

F = TypeVar("F", bound=Function)


def _log_error(error: BaseException, job: Job) -> None:
    log.error("Job %s (%r), attempt %d", job.id, job.name, job.attempt,
              exc_info=(type(error), error, error.__traceback__))


class Worker:
    """Runs the jobs of one or more queues in child processes.

    A list of queues is served in strict order, and a list of
    `{"queue": ..., "weight": ...}` in proportion. `handlers` maps a job name
    to a function, or to `{"run": function}` with the options of `handler()`.
    """

    def __init__(
            self, queues: Queue | Sequence[Queue | Mapping[str, Any]],
            handlers: Mapping[str, Function | Mapping[str, Any]] | None = None,
            *, concurrency: int = 1, visibility_timeout_seconds: int = 30,
            shutdown_seconds: float = 25, on_error: OnError = _log_error):
        check_integer("visibility_timeout_seconds", visibility_timeout_seconds,
                      1, MAX_DELAY_SECONDS)
        check_number("shutdown_seconds", shutdown_seconds, 0, MAX_DELAY_SECONDS)
        if not callable(on_error) or inspect.iscoroutinefunction(on_error):
            raise TypeError("on_error must be a function that is not async")
        self._queues = _weigh([queues] if isinstance(queues, Queue) else queues)
        self._visibility_seconds = visibility_timeout_seconds
        self._shutdown_seconds = shutdown_seconds
        self._on_error = on_error
        self._functions: dict[str, Function] = {}
        self._policies: dict[str, Policy] = {}
        self._loop: Loop | None = None
        self._is_stopping = False
        self.concurrency = concurrency
        if callable(handlers):
            raise TypeError("handlers must map job names to functions; the "
                            'name "*" matches all other jobs')
        for name, handler in (handlers or {}).items():
            options: dict[str, Any] = dict(
                handler if isinstance(handler, Mapping) else {"run": handler})
            function = options.pop("run", None)
            self.handler(name, **options)(function)

    @property
    def concurrency(self) -> int:
        """The number of child processes. Any thread can assign it."""
        return self._concurrency

    @concurrency.setter
    def concurrency(self, value: int) -> None:
        check_integer("concurrency", value, 0)
        self._concurrency = value
        self._wake()

    def handler(self, name: str, *, attempts: int = Policy.attempts,
                delays_seconds: Sequence[float] = Policy.delays_seconds,
                timeout_seconds: float | None = None) -> Callable[[F], F]:
        """Decorates the function that runs the jobs of this name."""
        check_name("job", name)
        check_integer("attempts", attempts, 1, MAX_ATTEMPTS)
        if not (isinstance(delays_seconds, Sequence) and delays_seconds):
            raise TypeError("delays_seconds must be a non-empty list")
        for delay in delays_seconds:
            check_number("delays_seconds", delay, 0, MAX_DELAY_SECONDS)
        if timeout_seconds is not None:
            check_number("timeout_seconds", timeout_seconds, 0.001,
                         MAX_DELAY_SECONDS)

        def register(function: F) -> F:
            if (not callable(function) or inspect.isgeneratorfunction(function)
                    or inspect.isasyncgenfunction(function)):
                raise TypeError(f"The handler of {name} must be a function "
                                "that does not yield")
            if name in self._functions:
                raise ValueError(f"The job {name} already has a handler")
            if self._loop:
                raise RuntimeError(f"Add the handler of {name} before run()")
            self._functions[name] = function
            self._policies[name] = Policy(attempts, tuple(delays_seconds),
                                          timeout_seconds)
            return function

        return register

    def run(self) -> None:
        """Runs until `stop()` or, in the main thread, SIGTERM or SIGINT."""
        if self._loop:
            raise RuntimeError("The worker is already running")
        if not self._functions:
            raise RuntimeError("The worker has no handlers; import the modules "
                               "that define them before run()")
        self._loop = Loop()
        previous = {}
        try:
            if threading.current_thread() is threading.main_thread():
                previous = {each: signal.signal(each, lambda *_: self.stop())
                            for each in STOP_SIGNALS}
            Dispatcher(self, self._loop).run()
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler or signal.SIG_DFL)
            self._loop.close()
            self._loop = None
            self._is_stopping = False

    def stop(self) -> None:
        """Makes `run()` return after the running jobs. It does not wait."""
        self._is_stopping = True
        self._wake()

    def drain(self) -> None:
        """Runs all visible jobs in this thread, then raises the first failure.

        It is meant for tests, and applies no `timeout_seconds`.
        """
        errors: list[BaseException] = []
        # A reset of Django's connection would end the test's transaction.
        with contextlib.closing(Runner(resets_django=False)) as runner:
            while any(self._drain_one(queue, runner,
                                      lambda error, _: errors.append(error))
                      for queue, _ in self._queues):
                pass
        if errors:
            raise errors[0]

    def _drain_one(self, queue: Queue, runner: Runner,
                   on_error: OnError) -> bool:
        # The longest timeout replaces heartbeats, also at a breakpoint.
        response = queue.request("POST", "/messages/receive", {
            "waitSeconds": 0, "visibilityTimeoutSeconds": MAX_DELAY_SECONDS})
        leases = self._leases(queue, response, on_error)
        for lease in leases:
            try:
                if lease.prepare():
                    function = (self._functions.get(lease.job.name)
                                or self._functions["*"])
                    lease.end(runner.run(function, lease.job))
            finally:
                if not lease.route:  # KeyboardInterrupt
                    lease.release()
                _report(queue, lease)
        return bool(leases)

    def _leases(self, queue: Queue, response: Json,
                on_error: OnError) -> list[Lease]:
        return [Lease(queue.name, message, response.get("keepsFinished", False),
                      self._policies, on_error)
                for message in response["messages"]]

    def _wake(self) -> None:
        if loop := self._loop:
            loop.wake()


def _report(queue: Queue, lease: Lease) -> None:
    while lease.is_held:
        try:
            [result] = queue._client.request(
                "POST", f"/v1/receipts/{lease.route}",
                report_body([lease]))["results"]
            lease.confirm(result.get("error"), MAX_DELAY_SECONDS)
        except QueuesError as error:
            lease.reject(error)


def _weigh(entries: Sequence[Any]) -> list[tuple[Queue, float | None]]:
    if entries and all(isinstance(entry, Queue) for entry in entries):
        return [(queue, None) for queue in entries]
    if not entries or not all(
            isinstance(entry, Mapping) and entry.keys() == {"queue", "weight"}
            and isinstance(entry["queue"], Queue) for entry in entries):
        raise TypeError("queues must be a Queue, a list of them, or a list of "
                        '{"queue": ..., "weight": ...}')
    for entry in entries:
        check_number("weight", entry["weight"], 0.001)
    return [(entry["queue"], entry["weight"]) for entry in entries]
