"""Keeps a forked child off the connections in SQLAlchemy's pools."""

import gc
import sys
from typing import Any

# A connection's destructor could end the parent's session.
_inherited: list[object] = []


def replace_pools() -> None:
    """Other pool classes are left alone: they hold in-memory databases.

    A checkout listener would come too late. By then, `pool_pre_ping` has used
    the connection, and `pool_recycle` has closed it.
    """
    if "sqlalchemy.engine" not in sys.modules:
        return
    engine_class = sys.modules["sqlalchemy.engine"].Engine
    pool_class = sys.modules["sqlalchemy.pool"].QueuePool

    for each in _instances(engine_class, pool_class):
        if isinstance(each, pool_class):  # it may have no engine
            _inherited.append(vars(each).copy())
            vars(each).update(vars(each.recreate()))
        elif isinstance(each.pool, pool_class):
            # A connection that is still checked out returns to the old object.
            each.pool = each.pool.recreate()


def _instances(*bases: type) -> list[Any]:
    """SQLAlchemy keeps no list of its engines and pools."""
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
