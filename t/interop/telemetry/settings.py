"""Django's settings."""

import telemetry
from instrumentation import hooks

INSTALLED_APPS = ["ngx_queues.django", "orders"]
TASKS = {"default": {"BACKEND": "ngx_queues.django.Backend", "OPTIONS": {
    "queues": {"default": {"propagate": telemetry.propagate}},
    "tasks": {"orders.tasks.hang": {"timeout_seconds": 1}},
    "worker": hooks}}}
