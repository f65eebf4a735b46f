"""A backend for django.tasks. The manual is docs/jobs/django.md."""

import django

if django.VERSION < (6, 0):
    raise ImportError("ngx_queues.django needs Django 6; with an older "
                      "version, use ngx_queues.Worker")

from ._backend import Backend

__all__ = ["Backend"]
