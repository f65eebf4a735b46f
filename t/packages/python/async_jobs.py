"""Async jobs that follow each other in the event loop of PYTHON_LOOP."""

import asyncio
import os
import signal
import unittest

from helpers import LOOP, WithQueue, main, until
from ngx_queues import JobError, Queue, _child_main

background = set()


async def name_loop(job):
    await asyncio.sleep(0.01)
    return type(asyncio.get_running_loop()).__module__.partition(".")[0]


async def echo(job):
    # A fast parent can hide that the pipe does not block.
    [pipe] = (each for each in _child_main.private_pipes if not each.closed)
    assert os.get_blocking(pipe.fileno())
    return job.data


async def end_a_program(job):
    program = await asyncio.create_subprocess_exec("sleep", "600")
    program.terminate()
    return await program.wait()


async def leave_a_task(job):
    """After this job, its task deletes the job that `marker` names."""
    def count_in_flight():
        return queue.request("GET")["counts"]["inFlight"]

    async def follow(marker, stops=None):
        await queue.aresult(job.id)
        queue.cancel(marker)
        if stops:
            loop.stop()
        if stops == "as a job arrives":
            loop.call_soon(until, count_in_flight)

    queue, loop = Queue(job.queue), asyncio.get_running_loop()
    if job.data:
        background.add(asyncio.create_task(follow(**job.data)))
    await asyncio.sleep(0.01)
    return os.getpid()


async def stop_and_wait(job):
    if job.data:
        asyncio.get_running_loop().stop()
        await asyncio.sleep(600)
    return await name_loop(job)


class AsyncJobs(WithQueue, unittest.TestCase):
    def result(self, data=None):
        return self.queue.result(self.send(data, attempts=1))

    def result_after_its_task(self, **data):
        marker = self.send(delay_seconds=600)
        result = self.result({"marker": marker, **data})
        self.assertRaisesRegex(JobError, "deleted", self.queue.result, marker)
        return result

    def test_each_job_runs_once_in_the_applications_loop(self):
        ids = [self.send(attempts=1) for _ in range(20)]
        self.start(name_loop)
        self.assertEqual([*map(self.queue.result, ids)], [LOOP] * 20)

    def test_so_it_does_in_drain(self):
        ids = [self.send(attempts=1) for _ in range(3)]
        self.worker({"job": name_loop}).drain()
        self.assertEqual([*map(self.queue.result, ids)], [LOOP] * 3)

    def test_jobs_and_results_can_exceed_the_pipes_buffer(self):
        self.start(echo)
        for text in (letter * 900_000 for letter in "abcde"):
            self.assertTrue(self.result(text) == text)

    def test_a_handler_can_end_its_programs(self):
        self.start(end_a_program)
        self.assertEqual([self.result(), self.result()], [-signal.SIGTERM] * 2)

    def test_other_tasks_run_after_each_job(self):
        self.start(leave_a_task)
        self.assertEqual(
            len({self.result_after_its_task() for _ in range(3)}), 1)

    def test_a_task_can_stop_the_loop_between_jobs(self):
        self.start(leave_a_task)
        child = self.result()
        for stops in "immediately", "as a job arrives":
            self.assertEqual(self.result_after_its_task(stops=stops), child)
            self.assertEqual(self.result(), child)

    def test_a_stop_during_a_job_fails_only_that_job(self):
        self.start(stop_and_wait)
        self.assertRaisesRegex(JobError, "loop stopped", self.result, "stops")
        self.assertEqual([self.result(), self.result()], [LOOP] * 2)


if __name__ == "__main__":
    main()
