"""A backend for django.tasks. See docs/jobs/outbox.md."""

import json
from typing import Any

from django.db import connection
from django.tasks import Task, TaskResult, TaskResultStatus
from ngx_queues.django import Backend

DEFAULT_PRIORITY = 4


class Outbox(Backend):
    """Stores each task in the open transaction of the default database.

    Every queue must be in the relay's project, because connection options
    in TASKS apply only to the worker.
    """

    supports_get_result = False

    def enqueue(self, task: Task, args: Any, kwargs: Any) -> TaskResult:
        self.validate_task(task)
        result = TaskResult(
            task=task, id="", status=TaskResultStatus.READY, backend=self.alias,
            args=args, kwargs=kwargs, enqueued_at=None, started_at=None,
            last_attempted_at=None, finished_at=None, errors=[], worker_ids=[])
        data = json.dumps({"args": result.args, "kwargs": result.kwargs},
                          allow_nan=False)

        options: dict[str, object] = {}
        settings = self.options.get("queues", {}).get(task.queue_name, {})
        if task.priority or settings.get("priorities", True):
            sign = (task.priority > 0) - (task.priority < 0)
            options["priority"] = DEFAULT_PRIORITY + sign
        if task.run_after:
            options["deliverAt"] = task.run_after.astimezone().isoformat()

        with connection.cursor() as cursor:
            cursor.execute(
                "INSERT INTO queues_outbox (queue, name, data, options) "
                "VALUES (%s, %s, %s, %s)",
                [task.queue_name, task.module_path, data, json.dumps(options)])
        return result

    def get_result(self, result_id: str) -> TaskResult:
        raise NotImplementedError("A task from the outbox has no id or result")
