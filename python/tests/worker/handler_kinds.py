"""One function as each kind of handler, and the functions that processes must import."""

import logging
import re
import time
from contextlib import suppress
from datetime import timedelta
from multiprocessing.connection import Connection
from pathlib import Path
from unittest.mock import patch

import pytest

from pgbaton import Fail, Retry, RetryAfter, Snooze, task

KINDS = ["thread", "async", "list", pytest.param("process", marks=pytest.mark.slow)]


def register(worker, queue, kind, function, **options):
    async def coroutine(job):
        return function(job)

    def each(jobs):
        results = {}
        for job in jobs:
            try:
                results[job.id] = function(job)
            except Exception as error:
                results[job.id] = error
        return results

    if kind == "list":
        worker.batch_handler(queue, **options)(each)
    else:
        handler = coroutine if kind == "async" else function
        worker.handler(queue, process=kind == "process", **options)(handler)


def unavailable(job):
    if job.payload != "up":
        raise Retry("status 503", after=RetryAfter(job.payload))


def in_three_steps(job):
    step = job.last_progress().events_count or 0
    job.report_progress(events_count=step + 1)
    assert job.last_progress().events_count == step + 1
    if step < 2:
        raise [Snooze(timedelta(0)), OSError()][step]
    job.report_progress(current_stage="saving")
    if job.payload == "fails":
        raise Fail


def until_the_stop(job):
    if stage := job.last_progress().current_stage:
        return stage
    assert not job.worker_stopping
    Path(job.payload).touch()
    while not job.worker_stopping:
        time.sleep(0.005)
    job.report_progress(current_stage="page 7")
    raise Snooze(timedelta(0))


def refuses(job):
    raise ValueError(f"no address for {job.payload}")


def waits_for_its_timeout(job):
    while not job.cancel_requested:
        time.sleep(0.005)


def holds_the_gil(job):
    re.match("(a+)+b", "a" * 100)


def logs(job):
    logging.debug("too fine")
    logging.info("sent %s", job.payload, extra={"shop": "eu"})


def interrupted_while_asking(job):
    with patch.object(Connection, "recv", side_effect=TimeoutError), suppress(TimeoutError):
        job.last_progress()
    return job.payload


class Unreadable(dict):
    def items(self):
        raise OSError("the response is closed")


def result_named(name):
    """Python refuses the first five, and the server the next two."""
    deep = []
    for _ in range(600):
        deep = [deep]
    return {
        "object": object(),
        "unpicklable": lambda: None,
        "nan": float("nan"),
        "nul": "a\0b",
        "unreadable": {"response": Unreadable(status=200), "body": object()},
        "deep": deep,
        "large": "x" * 2**24 if name == "large" else "",
    }.get(name, name)


def returns_its_result(job):
    return result_named(job.payload["name"])


RETRY_ALL = {Exception: Retry()}


@task("mail", rules=RETRY_ALL)
def in_thread(name: str):
    return result_named(name)


@task("mail", rules=RETRY_ALL)
async def in_loop(name: str):
    return result_named(name)


@task("mail", rules=RETRY_ALL, process=True)
def in_process(name: str):
    return result_named(name)


def returns_at_the_stop(job):
    if job.last_progress().current_stage:
        return None if job.worker_stopping else "all"
    Path(job.payload).touch()
    while not job.worker_stopping:
        time.sleep(0.005)
    job.report_progress(current_stage="half")
    return None
