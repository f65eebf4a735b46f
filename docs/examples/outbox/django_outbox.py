"""A backend for django.tasks. See docs/jobs/outbox.md."""

import json
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.db import connection
from django.tasks import Task, TaskResult, TaskResultStatus
from ngx_queues.django import Backend

DEFAULT_PRIORITY = 4


class Outbox(Backend):
    """Stores each task in the open transaction of the default database."""

    supports_get_result = False

    def enqueue(self, task: Task, args: Any, kwargs: Any) -> TaskResult:
        self.validate_task(task)
        result = TaskResult(
            task=task, id="", status=TaskResultStatus.READY, backend=self.alias,
            args=args, kwargs=kwargs, enqueued_at=None, started_at=None,
            last_attempted_at=None, finished_at=None, errors=[], worker_ids=[])
        data = json.dumps({"args": result.args, "kwargs": result.kwargs},
                          allow_nan=False)

        settings = self.options.get("queues", {}).get(task.queue_name, {})
        if "url" in settings or "project" in settings:
            raise ImproperlyConfigured(
                f"The relay ignores the url and project of {task.queue_name} "
                "in TASKS; set QUEUES_URL and QUEUES_PROJECT instead")
        if len(data) > settings.get("max_message_bytes", len(data)):
            raise ValueError(f"The arguments of {task.module_path} exceed "
                             "max_message_bytes; pass an id instead")

        options: dict[str, object] = {}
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
