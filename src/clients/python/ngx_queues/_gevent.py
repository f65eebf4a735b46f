"""Keeps children working in an application that uses gevent."""

import gc
import multiprocessing
import os
import sys
import threading
from collections.abc import Callable
from contextlib import closing
from multiprocessing.connection import Connection

from ._heap import unfrozen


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


def suspend_inherited_greenlets(pipe: Connection) -> list[object]:
    """Unlike real threads, they survive a fork, and would repeat their work.

    A kill would run their cleanup, and a new hub would break inherited objects.
    So this cancels the events that they wait for. Keep the returned objects.
    """
    monkey = sys.modules.get("gevent.monkey")
    if not (monkey and monkey.is_module_patched("socket")):
        return []
    loop = sys.modules["gevent"].get_hub().loop
    with (closing(loop.timer(1)) as timer,
          closing(loop.io(pipe.fileno(), 1)) as reader):
        kinds = type(timer), type(reader), type(loop.run_callback(lambda: None))
    # A library's fork hook may have started a thread for this process.
    own = {thread.ident for thread in threading.enumerate()
           if thread is not threading.current_thread()}
    with unfrozen():
        events = [each for each in gc.get_objects()
                  if type(each) in kinds and each.callback
                  and own.isdisjoint(id(getattr(waiter, "greenlet", waiter))
                                     for waiter in each.args or ())]
    waiting: list[object] = [(each.callback, each.args) for each in events]
    for each in events:
        each.stop()
    return waiting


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
