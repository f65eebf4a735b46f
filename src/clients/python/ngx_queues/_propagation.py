"""Adds the attributes of a Queue's `propagate` function to a job."""

import inspect
import re
from collections.abc import Callable, Mapping

from ._errors import log

Propagate = Callable[[], Mapping[str, str]]

MAX_ATTRIBUTES = 10
MAX_VALUE_BYTES = 1024

# Not per Queue, because Django's backend makes one for each task.
_has_warned = False


def check_propagate(propagate: Propagate | None) -> None:
    if propagate is not None and (not callable(propagate)
                                  or inspect.iscoroutinefunction(propagate)):
        raise TypeError("propagate must be a function that is not async")


def add_propagated(attributes: dict[str, str], propagate: Propagate) -> None:
    """Skips what the server would reject, since a visitor can choose values."""
    global _has_warned

    entries = propagate()
    if not isinstance(entries, Mapping):
        raise TypeError("propagate must return a dict of attributes, not "
                        + type(entries).__name__)
    for name, value in entries.items():
        if name in attributes:
            continue
        if not (rule := _broken_rule(name, value, len(attributes))):
            attributes[name] = value
        elif not _has_warned:
            _has_warned = True
            log.warning("Skipped the attribute %.140r from propagate: %s. "
                        "Further skips are not logged", name, rule)


def _broken_rule(name: object, value: object, count: int) -> str | None:
    if not (isinstance(name, str)
            and re.fullmatch("[A-Za-z0-9_.-]{1,128}", name)):
        return "a name must have 1 to 128 letters, digits, _, . or -"
    if name.startswith("job.") or name.lower().startswith("ezgh."):
        return "a name must not start with job. or ezgh."
    if not isinstance(value, str) or re.search("[\ud800-\udfff]", value):
        return "a value must be a string that UTF-8 can encode"
    if len(value.encode()) > MAX_VALUE_BYTES:
        return f"a value must have at most {MAX_VALUE_BYTES} bytes"
    if count >= MAX_ATTRIBUTES:
        return f"a job can have at most {MAX_ATTRIBUTES} attributes"
    return None
