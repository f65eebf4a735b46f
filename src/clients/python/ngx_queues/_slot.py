"""A child process, and the jobs that were assigned to it."""

import math
import time

from ._children import Child
from ._handlers import Function, Outcome
from ._lease import Lease
from ._loop import Loop

# A child that cannot import the application would be replaced forever.
MAX_FAILED_STARTS = 3
# Each percentage and the outcome. Endless progress must not prevent a timeout.
MAX_UNREAD_EVENTS = 102


class Slot:
    """`leases` has one job, or several of a FIFO group in their order."""

    def __init__(self, loop: Loop, functions: dict[str, Function]):
        self.leases: list[Lease] = []
        self.child: Child | None = None
        self._loop = loop
        self._functions = functions
        self._running: Lease | None = None
        self._deadline = math.inf
        self._failed_starts = 0

    def is_free(self) -> bool:
        return bool(self.child and self.child.is_ready and not self.leases)

    def advance(self, is_stopping: bool) -> None:
        if self._running and self._loop.has_passed(self._deadline):
            self._catch_up()
        if self._running and not self._running.is_held:
            self.close()
        elif self._running and self._loop.has_passed(self._deadline):
            lease = self._running
            self.close()
            lease.fail(TimeoutError(
                f"timed out after {lease.policy.timeout_seconds} seconds"))

        while self.leases and not self._running:
            first = self.leases[0]
            if first.is_acknowledged:
                del self.leases[0]
            elif is_stopping or not (first.is_held and self.child):
                self.release()
            elif not first.route:
                self._start(first, self.child)
            elif len(self.leases) == 1:
                self.leases.clear()
            else:
                break  # the group's next job waits for this one's report

        if not (self.child or is_stopping):
            if self._failed_starts == MAX_FAILED_STARTS:
                raise RuntimeError(
                    "The worker's child processes cannot start; see their "
                    'errors, and call run() under if __name__ == "__main__"')
            self.child = Child(self._functions)

    def read(self) -> None:
        assert self.child
        lease = self._running
        try:
            event = self.child.pipe.recv()
        except (EOFError, OSError):
            self._failed_starts += not self.child.is_ready
            ending = self.close(grace_seconds=1)
            if lease:
                lease.fail(ChildProcessError(f"the job's process {ending}"))
            return

        if event is None:
            self.child.is_ready = True
            self._failed_starts = 0
        elif lease and isinstance(event, Outcome):
            self._running = None
            lease.end(event)
        elif lease:
            lease.job.progress(event)

    def release(self) -> None:
        """Cancels and returns the jobs that have not ended."""
        if self._running:
            self.close()
        for lease in self.leases:
            if not lease.route:
                lease.release()
        self.leases.clear()

    def close(self, grace_seconds: float = 0) -> str:
        child, self.child, self._running = self.child, None, None
        return child.end(grace_seconds) if child else ""

    def _catch_up(self) -> None:
        """The job may have ended while on_error or a request blocked."""
        for _ in range(MAX_UNREAD_EVENTS):
            if not (self._running and self.child and self.child.pipe.poll()):
                return
            self.read()

    def _start(self, lease: Lease, child: Child) -> None:
        if not lease.prepare():
            return
        try:
            child.pipe.send(lease.job)
        except RecursionError as error:  # json nests deeper than pickle
            lease.fail(error)
        except OSError:  # the child died while it was idle
            self.close()
        else:
            self._running = lease
            self._deadline = time.monotonic() + (
                lease.policy.timeout_seconds or math.inf)
            if self._loop.has_passed(self._deadline):
                self._loop.wake()
