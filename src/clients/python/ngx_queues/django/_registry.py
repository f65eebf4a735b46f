"""The imported tasks by their path. A message can name only these."""

import functools
import sys

from django.tasks import Task
from django.utils.inspect import is_module_level_function
from django.utils.module_loading import autodiscover_modules

from .._heap import find_instances

known_tasks: dict[str, Task] = {}


def add_tasks_of_other_backends() -> None:
    """using(backend=...) sends these, but only their own backend sees them."""
    backport = getattr(sys.modules.get("django_tasks.base"), "Task", Task)
    for task in find_instances(Task, backport):
        # The heap can also have incomplete and rejected tasks.
        if is_module_level_function(getattr(task, "func", None)):
            known_tasks.setdefault(task.module_path, task)


def discover_tasks() -> None:
    autodiscover_modules("tasks")
    add_tasks_of_other_backends()


discover_tasks_once = functools.cache(discover_tasks)
