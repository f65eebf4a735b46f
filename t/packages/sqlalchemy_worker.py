"""Runs 100 jobs that each select their own number. See forks.t.

The environment has START_METHOD and DATABASE_URL.
"""

import asyncio
import gc
import json
import multiprocessing
import os
import threading

import sqlalchemy
from sqlalchemy.ext.asyncio import create_async_engine

from ngx_queues import Queue, Worker

URL = os.environ["DATABASE_URL"]


def select(engine, expression):
    with engine.connect() as connection:
        return connection.scalar(sqlalchemy.text(f"SELECT {expression}"))


def sessions():
    connection = pool.connect()
    try:
        return [connection.info.setdefault("opened by", os.getpid()),
                *(select(each, "pg_backend_pid()") for each in engines)]
    finally:
        connection.close()


async def select_async(number):
    async with async_engine.connect() as connection:
        return await connection.scalar(sqlalchemy.text(f"SELECT {number}"))


async def query(job):
    rows = await asyncio.gather(select_async(job.data), select_async(job.data))
    if job.data == 0:
        engines[0].dispose()
    return {"rows": rows + [select(each, job.data) for each in engines],
            "kept": select(in_memory, "count(*) FROM kept"),
            "process": os.getpid(), "sessions": sessions()}


# As with create_all() on import, each pool keeps an open connection.
engines = [sqlalchemy.create_engine(URL),
           sqlalchemy.create_engine(URL, pool_pre_ping=True)]
pool = sqlalchemy.create_engine(URL).pool.recreate()
own_sessions = sessions()
async_engine = create_async_engine(URL.replace("psycopg", "asyncpg"))
in_memory = sqlalchemy.create_engine("sqlite://")
with in_memory.begin() as setup:
    setup.execute(sqlalchemy.text("CREATE TABLE kept AS SELECT 1"))
gc.freeze()


def main():
    method = os.environ["START_METHOD"]
    multiprocessing.set_start_method(method)
    queue = Queue(method, finished_retention_seconds=600)
    worker = Worker(queue, concurrency=4, handlers={
        "query": {"run": query, "attempts": 1, "timeout_seconds": 20}})
    sent = queue.send_many({"name": "query", "data": n} for n in range(100))
    results = []

    def collect():
        try:
            results.extend(queue.result(each["message_id"]) for each in sent)
        finally:
            worker.stop()

    threading.Thread(target=collect).start()
    worker.run()
    print(json.dumps({"jobs": results, "before": own_sessions,
                      "after": sessions()}))
