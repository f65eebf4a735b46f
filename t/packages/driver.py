"""Runs the Python package for the scenarios. See NgxQueues::Packages."""

import json
import logging
import multiprocessing
import os
import threading
import time

from ngx_queues import PermanentError, Postpone, Queue, Worker, _check_in
from ngx_queues._messages import camel_case, snake_case

MODE = os.environ.get("PYTHON_MODE")

if MODE == "serve":
    import asyncio  # slow

if "CHECK_IN_MS" in os.environ:
    _check_in.CHECK_IN_SECONDS = int(os.environ["CHECK_IN_MS"]) / 1000

queues = {}
worker = None


def emit(**line):
    os.write(1, json.dumps(line).encode() + b"\n")


def rename(value, convert):
    """Converts the names of fields, except within the application's values."""
    if isinstance(value, list):
        return [rename(each, convert) for each in value]
    if not isinstance(value, dict):
        return value
    return {**convert(value),
            **{name: value[name] for name in value.keys() & {"data", "result"}}}


def describe(error):
    return {**camel_case(vars(error)), "type": type(error).__name__,
            "message": str(error)}


def begin(job):
    emit(event="start", id=job.id, name=job.name, data=job.data,
         attributes=job.attributes, attempt=job.attempt,
         isLastAttempt=job.is_last_attempt, queue=job.queue, sentAt=job.sent_at)
    data = job.data if isinstance(job.data, dict) else {}
    if "progress" in data:
        job.progress(data["progress"])
    if "followUp" in data:
        queues.setdefault("q", Queue("q")).send("job")
    return data


def handle(job):
    data = begin(job)
    while not os.path.exists(data.get("waitFor", "/")):
        time.sleep(0.01)
    return finish(job, data)


async def handle_async(job):
    data = begin(job)
    while not os.path.exists(data.get("waitFor", "/")):
        await asyncio.sleep(0.01)
    return finish(job, data)


def finish(job, data):
    if "postpone" in data:
        raise Postpone(data["postpone"])
    if "permanent" in data:
        raise PermanentError(data["permanent"])
    if "fail" in data and job.attempt <= data.get("failures", job.attempt):
        raise RuntimeError(data["fail"]) from TypeError("hidden")
    if "notJson" in data:
        return object()
    if "resultBytes" in data:
        return "x" * data["resultBytes"]
    return data.get("result")


def on_error(error, job):
    emit(event="error", id=job.id, outcome=job.outcome, error=describe(error))


def run():
    try:
        if MODE == "serve":
            asyncio.run(worker.serve())
        else:
            worker.run()
        emit(event="stopped")
    except Exception as error:
        emit(event="stopped", error=describe(error))


def call_queue(queue, method, arguments):
    match method, *arguments:
        case "send", name, data, options:
            value = queue.send(name, data, **snake_case(options))
        case "sendMany", jobs, *options:
            value = queue.send_many(rename(jobs, snake_case),
                                    **snake_case(dict(*options)))
        case "result", id, *options:
            return queue.result(id, **snake_case(dict(*options)))
        case "cancel", {"key": key}:
            return queue.cancel(key=key)
        case _:
            value = getattr(queue, method)(*arguments)
    return rename(value, camel_case)


def execute(command):
    global worker
    match command:
        case "queue", name, settings, connection:
            queues[name] = Queue(name, **snake_case(settings), **connection)
        case "worker", entries, handlers, options:
            worker = Worker(
                [queues[entry] if isinstance(entry, str)
                 else {**entry, "queue": queues[entry["queue"]]}
                 for entry in entries],
                {name: {"run": handle_async if MODE == "serve" else handle,
                        **snake_case(policy)}
                 for name, policy in handlers.items()},
                on_error=on_error, **snake_case(options))
        case ["run"]:
            threading.Thread(target=run).start()
        case ["stop" | "drain" as method]:
            getattr(worker, method)()
        case "concurrency", count:
            worker.concurrency = count
        case method, name, *arguments:
            return call_queue(queues[name], method, arguments)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    if MODE not in (None, "serve"):
        multiprocessing.set_start_method(MODE)
    # A forked child closes sys.stdin, whose lock this thread would hold.
    for line in open(os.dup(0), "rb"):
        try:
            emit(value=execute(json.loads(line)))
        except Exception as error:
            emit(error=describe(error))
