"""Send and run background jobs. The manual is docs/jobs/python.md."""

from ._errors import (Interrupted, JobError, PermanentError, Postpone,
                      QueuesError, Retry)
from ._handlers import Job, current_job
from ._queue import Queue
from ._tasks import Task
from ._types import (JobStatus, NewJob, QueueSettings, Schedule, SendOptions,
                     SendResult, WorkerStatus)
from ._worker import Worker

__all__ = ["Interrupted", "Job", "JobError", "JobStatus", "NewJob",
           "PermanentError", "Postpone", "Queue", "QueueSettings",
           "QueuesError", "Retry", "Schedule", "SendOptions", "SendResult",
           "Task", "Worker", "WorkerStatus", "current_job"]
