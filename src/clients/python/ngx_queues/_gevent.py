"""Keeps children working in an application that uses gevent."""

import multiprocessing
import os
import sys
from collections.abc import Callable
from multiprocessing.connection import Connection


def blocking_pipe() -> tuple[Connection, Connection]:
    """It is a pair of sockets, and those of gevent do not block."""
    ends = multiprocessing.Pipe()
    for end in ends:
        os.set_blocking(end.fileno(), True)
    return ends


def close_now(pipe: Connection) -> None:
    """gevent defers a close until its loop runs, so replace the file first."""
    if "gevent" in sys.modules and not pipe.closed:
        with open(os.devnull, "rb", buffering=0) as null:
            os.dup2(null.fileno(), pipe.fileno(), inheritable=False)
    pipe.close()


def raising_in_this_greenlet(action: Callable[[], None]) -> Callable[[], None]:
    """For a signal handler, which runs in whichever greenlet is active."""
    if "gevent" not in sys.modules:
        return action
    gevent = sys.modules["gevent"]
    owner = gevent.getcurrent()

    def call_from_hub() -> None:
        try:
            action()
        except BaseException as error:
            owner.throw(error)

    def call() -> None:
        active = gevent.getcurrent()
        if active is not owner and isinstance(
                active, (gevent.Greenlet, gevent.hub.Hub)):
            gevent.get_hub().loop.run_callback_threadsafe(call_from_hub)
        else:
            action()

    return call
