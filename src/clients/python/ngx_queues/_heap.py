"""Finds objects of which their library keeps no list."""

import gc
from typing import Any


def find_instances(*bases: type) -> list[Any]:
    """This scans the whole heap."""
    classes = list(bases)
    for each in classes:
        classes += each.__subclasses__()

    # Applications call gc.freeze() before a fork, which hides their objects.
    was_frozen = gc.get_freeze_count() > 0
    gc.unfreeze()
    referrers = gc.get_referrers(*classes)
    if was_frozen:
        gc.freeze()
    return [each for each in referrers if type(each) in classes]
