"""Send and run background jobs. The manual is docs/jobs/python.md."""

from ._errors import JobError, PermanentError, Postpone, QueuesError
from ._handlers import Job
from ._queue import Queue
from ._worker import Worker

__all__ = ["Job", "JobError", "PermanentError", "Postpone", "Queue",
           "QueuesError", "Worker"]
