"""Finds objects of which their library keeps no list."""

import contextlib
import gc
from collections.abc import Iterator
from typing import Any


@contextlib.contextmanager
def unfrozen() -> Iterator[None]:
    """Applications call gc.freeze() before a fork, which hides objects."""
    was_frozen = gc.get_freeze_count() > 0
    gc.unfreeze()
    yield
    if was_frozen:
        gc.freeze()


def find_instances(*bases: type) -> list[Any]:
    """This scans the whole heap."""
    classes = list(bases)
    for each in classes:
        classes += each.__subclasses__()

    with unfrozen():
        referrers = gc.get_referrers(*classes)
    return [each for each in referrers if type(each) in classes]
