"""Forwards the log records of a child that has not inherited its logging.

Each record is a line of JSON, so an interrupted write damages no other.
"""

import contextlib
import json
import logging
import os
from multiprocessing.connection import Connection
from typing import NamedTuple

from . import _gevent
from ._errors import log

MAX_READ_BYTES = 1024 * 1024  # more than the pipe's buffer


class LoggerState(NamedTuple):
    name: str
    level: int
    propagate: bool
    disabled: bool
    has_handlers: bool


def describe_loggers() -> list[LoggerState]:
    loggers = [logging.root, *logging.root.manager.loggerDict.values()]
    return [LoggerState(each.name, each.level, each.propagate, each.disabled,
                        _has_handlers(each))
            for each in loggers if isinstance(each, logging.Logger)]


def forward(parent_loggers: list[LoggerState], parent: Connection) -> None:
    """A logger that the child's imports have set up writes its own records."""
    for state in parent_loggers:
        logger = logging.getLogger(state.name)
        logger.setLevel(state.level)
        logger.propagate, logger.disabled = state.propagate, state.disabled
        if state.has_handlers and not _has_handlers(logger):
            logger.addHandler(_Forwarder(state.name, parent))


def _has_handlers(logger: logging.Logger) -> bool:
    return not all(isinstance(handler, logging.NullHandler)
                   for handler in logger.handlers)


def _as_json(value: object) -> object:
    try:
        json.dumps(value)
    except (TypeError, ValueError):
        return str(value)
    return value


class _Forwarder(logging.Handler):
    _shared_lock = logging.Handler().lock  # they all write to one pipe

    def __init__(self, logger_name: str, parent: Connection):
        super().__init__()
        self.lock = self._shared_lock
        self._logger_name = logger_name
        self._parent = parent

    def emit(self, record: logging.LogRecord) -> None:
        try:
            self.format(record)  # sets message and exc_text
            fields = dict(vars(record), args=None, exc_info=None)
            if not isinstance(record.msg, dict):  # as in structured logging
                fields["msg"] = record.message
            line = json.dumps([self._logger_name, {
                name: _as_json(value) for name, value in fields.items()}])
            data = f"\n{line}\n".encode()
            while data:
                data = data[os.write(self._parent.fileno(), data):]
        except Exception:
            self.handleError(record)


class Receiver:
    """The parent's side."""

    def __init__(self) -> None:
        self.pipe, self.child_pipe = _gevent.blocking_pipe()
        os.set_blocking(self.pipe.fileno(), False)
        self.has_ended = False
        self._unread = b""

    def read(self) -> None:
        with contextlib.suppress(BlockingIOError):
            data = os.read(self.pipe.fileno(), MAX_READ_BYTES)
            self.has_ended = not data
            *lines, self._unread = (self._unread + data).split(b"\n")
            for line in filter(None, lines):
                _handle(line)


def _handle(line: bytes) -> None:
    try:
        logger_name, fields = json.loads(line)
        record = logging.makeLogRecord(fields)
        for handler in logging.getLogger(logger_name).handlers:
            if record.levelno >= handler.level:
                handler.handle(record)
    except Exception as error:  # a cut line, or the application's filter
        log.warning("A child's log record was lost: %r; set up logging on "
                    "import, so that children write their own", error)
