"""t/docs/python.t checks this file. mypy fails if an "ignore" is not needed."""

from datetime import timedelta

from ngx_queues import Job, Queue, Worker

queue = Queue("q", priorities=True, rate_limit={"messages": 1},
              schedules=[{"name": "a", "every_seconds": 60}])
worker = Worker(queue, {"a": print, "b": {"run": print, "attempts": 3}})


@worker.task(attempts=3)
def bill(order: int) -> str:
    return Job("id", "name").queue


id: str = bill.using(delay_seconds=timedelta(1)).send(order=1)["message_id"]
bill.using(queue=queue, priority=1).send(1)
queue.send_many([{"name": "a", "data": bill(1).upper(), "key": "k"}])

Queue("q", prioritis=True)  # type: ignore
Queue("q", schedules=[{"name": "a", "timezone": "UTC"}])  # type: ignore
Worker(queue, {"b": {"run": print, "retries": 3}})  # type: ignore
worker.task(retries=3)  # type: ignore
bill.send("1")  # type: ignore
bill.using(queue="q")  # type: ignore
bill.using(delay=1)  # type: ignore
queue.send("a", delay=1)  # type: ignore
queue.send("a")["messageId"]  # type: ignore
queue.send_many([{"name": "a", "date": 1}])  # type: ignore
if job := queue.get(id):
    job["stat"]  # type: ignore
