"""Keeps a forked child off the connections in SQLAlchemy's pools."""

import copy
import gc
import sys
from typing import Any


def empty_pools() -> list[object]:
    """Returns their former state, which has the connections.

    A checkout listener would come too late. By then, `pool_pre_ping` has used
    the connection, and `pool_recycle` has closed it. Only a QueuePool is
    emptied, because the other classes hold in-memory databases.
    """
    if "sqlalchemy.engine" not in sys.modules:
        return []
    engine_class = sys.modules["sqlalchemy.engine"].Engine
    pool_class = sys.modules["sqlalchemy.pool"].QueuePool

    former: list[object] = []
    for each in _instances(engine_class, pool_class):
        if isinstance(each, pool_class):  # it may have no engine
            former.append(_empty(each))
        elif isinstance(each.pool, pool_class):
            # A connection that is still checked out returns to the old object.
            each.pool = copy.copy(each.pool)
            former.append(_empty(each.pool))
    return former


def _empty(pool: Any) -> object:
    former = vars(pool).copy()
    # In SQLAlchemy 1.4, recreated listeners deadlock an asynchronous engine.
    vars(pool).update(vars(pool.recreate()), dispatch=pool.dispatch)
    return former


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
