"""Stores the delivery reports of sender.py's endpoints in its table `attempts`.

It needs the package ngx_queues, and the same environment as sender.py.
"""

import contextlib

from ngx_queues import Job, Queue, Worker
from sender import MAX_REPORTS, REPORTS, open_database


def record(job: Job) -> None:
    if "ezgh.report" not in job.attributes:
        return  # not from nginx: a send cannot set this attribute
    report = job.data
    with contextlib.closing(open_database()) as database:
        database.execute("BEGIN")  # so that a failed notification is retried
        # A report can be received twice, or after its endpoint's removal.
        inserted = database.execute(
            "INSERT OR IGNORE INTO attempts SELECT ?, ?, ?, ?, ?, ?, ?"
            " WHERE EXISTS (SELECT 1 FROM endpoints WHERE queue = ?)",
            [report["deliveryId"], report["queue"], report["messageId"],
             report["attributes"].get("eventId"), report["at"],
             report.get("status"), report.get("error", {}).get("message"),
             report["queue"]])
        if inserted.rowcount and "pausedBy" in report:
            for name, customer in database.execute(
                    "SELECT DISTINCT name, coalesce(customer, name)"
                    " FROM endpoints LEFT JOIN owners USING (name)"
                    " WHERE queue = ? AND customer IS NOT ''",
                    [report["queue"]]):
                owner = "" if customer == name else f" of {customer}"
                print(f"{name}{owner} is paused", flush=True)  # email them
        database.commit()


if __name__ == "__main__":
    # A report has no job name, so it goes to the handler "default".
    Worker(Queue(REPORTS, max_backlog=MAX_REPORTS), {"default": record}).run()
