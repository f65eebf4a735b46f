import argparse
import logging
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.tasks import task_backends

from ... import Backend
from ...._errors import QueuesError, log


class Command(BaseCommand):
    help = "Runs tasks until SIGTERM or Ctrl-C."

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        parser.add_argument(
            "queues", nargs="*", metavar="QUEUE",
            help="Queues to serve, in strict order (default: all of QUEUES)")
        parser.add_argument(
            "--concurrency", type=int,
            help="Number of child processes (default: as in OPTIONS, or 1)")
        parser.add_argument("--backend", default="default",
                            help="The alias in TASKS (default: default)")

    def handle(self, *, queues: list[str], concurrency: int | None,
               backend: str, verbosity: int, **others: Any) -> None:
        if verbosity and not log.hasHandlers():  # Django's default LOGGING
            log.addHandler(logging.StreamHandler())
            log.setLevel(log.level or logging.INFO)
        try:
            if not isinstance(task_backends[backend], Backend):
                raise CommandError(f"The BACKEND of TASKS[{backend!r}] must be "
                                   "ngx_queues.django.Backend")
            worker = task_backends[backend].worker(*queues)
            if concurrency is not None:
                worker.concurrency = concurrency
            worker.run()
        except (ImproperlyConfigured, QueuesError, ValueError) as error:
            raise CommandError(error) from error
