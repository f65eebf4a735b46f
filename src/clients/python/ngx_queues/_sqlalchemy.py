"""Keeps a forked child off the connections in SQLAlchemy's pools."""

import copy
import sys
from typing import Any

from ._heap import find_instances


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
    for each in find_instances(engine_class, pool_class):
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
