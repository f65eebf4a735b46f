"""The child processes that run handlers.

A child sends None when it is ready. For each job, it then sends any number of
percentages and one Outcome.
"""

import contextlib
import fcntl
import multiprocessing
import os
import pickle
import signal
import sys
import threading
import weakref
from multiprocessing.connection import Connection

from . import _django, _sqlalchemy
from ._handlers import Function, Job, Outcome, Runner

STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT)

# The end of a pipe signals the end of a process, so no other may inherit it.
_private_pipes: weakref.WeakSet[Connection] = weakref.WeakSet()
# A connection's destructor could end the parent's session.
_parents_connections: list[object] = []


def _close_private_pipes() -> None:
    for pipe in list(_private_pipes):
        pipe.close()


os.register_at_fork(after_in_child=_close_private_pipes)


class Child:
    """The parent's side."""

    def __init__(self, functions: dict[str, Function]):
        payload: dict[str, Function] | bytes = functions
        if multiprocessing.get_start_method() == "fork":
            _django.close_connections()
        else:
            payload = _pickle_functions(functions)

        self.is_ready = False
        self.pipe, child_pipe = multiprocessing.Pipe()
        child_lifeline, self._lifeline = multiprocessing.Pipe(duplex=False)
        _private_pipes.update((self.pipe, self._lifeline))
        # Not a daemon, which could not start processes.
        self._process = multiprocessing.Process(
            target=_serve, name="ngx_queues",
            args=(child_pipe, child_lifeline, payload, _django.is_set_up()))
        with child_pipe, child_lifeline:
            self._process.start()

    def end(self, grace_seconds: float = 0) -> str:
        """Also kills the child's processes. Returns how it ended."""
        self.pipe.close()
        self._process.join(grace_seconds)
        self._process.kill()
        assert self._process.pid
        with contextlib.suppress(OSError):
            os.killpg(self._process.pid, signal.SIGKILL)
        self._lifeline.close()
        self._process.join(1)

        status = self._process.exitcode
        if status is None or status >= 0:
            return f"exited with status {status}"
        names = {each.value: each.name for each in signal.Signals}
        return f"was killed by {names.get(-status, f'signal {-status}')}"


def _pickle_functions(functions: dict[str, Function]) -> bytes:
    try:
        return pickle.dumps(functions)
    except Exception as error:
        raise TypeError(
            f"With the start method {multiprocessing.get_start_method()}, "
            "define each handler at the top level of a module") from error


def _end_with_parent(lifeline: Connection) -> None:
    """Has the kernel signal this process group when the lifeline closes.

    A watching thread could not run while a handler holds the GIL.
    """
    os.setsid()
    if hasattr(fcntl, "F_SETSIG"):
        fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
    else:
        signal.signal(signal.SIGIO, lambda *_: os.killpg(0, signal.SIGKILL))
    fcntl.fcntl(lifeline, fcntl.F_SETOWN, -os.getpid())
    fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC)


def _ignore_stop_signals() -> None:
    """A supervisor may signal all processes, but the parent stops the jobs.

    The handler's own processes must still obey, or Pool.terminate() would hang.
    """
    def ignore(number: int, frame: object) -> None:
        pass  # unlike SIG_IGN, this does not survive an exec

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)

    def restore() -> None:
        for number in STOP_SIGNALS:
            if signal.getsignal(number) is ignore:
                signal.signal(number, signal.SIG_DFL)
        unblock()

    for number in STOP_SIGNALS:
        signal.signal(number, ignore)
    os.register_at_fork(
        before=lambda: signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS),
        after_in_parent=unblock, after_in_child=restore)


def _drop_inherited_connections() -> None:
    method = multiprocessing.get_start_method()
    if method == "fork":
        _parents_connections.extend(_sqlalchemy.empty_pools())
    elif method == "forkserver":
        # Imports opened these, here or in the fork server, so they may close.
        _django.close_connections()
        _sqlalchemy.empty_pools()


def _serve(pipe: Connection, lifeline: Connection,
           payload: dict[str, Function] | bytes, uses_django: bool) -> None:
    _ignore_stop_signals()
    _end_with_parent(lifeline)
    _private_pipes.add(pipe)
    os.set_inheritable(pipe.fileno(), False)
    _drop_inherited_connections()
    if uses_django:
        _django.set_up()
    functions = pickle.loads(payload) if isinstance(payload, bytes) else payload
    lock = threading.Lock()  # a handler's threads may report progress

    def send(event: int | Outcome | None) -> None:
        with lock:
            pipe.send(event)

    with (contextlib.closing(Runner(uses_django)) as runner,
          contextlib.suppress(EOFError, ConnectionError)):
        send(None)
        while True:
            job: Job = pipe.recv()
            job._on_progress = send
            outcome = runner.run(functions.get(job.name) or functions["*"], job)
            job._on_progress = None
            for stream in sys.stdout, sys.stderr:  # a kill would lose these
                with contextlib.suppress(AttributeError, OSError, ValueError):
                    stream.flush()
            send(outcome)
