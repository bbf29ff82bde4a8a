"""An async handler that returns after it was interrupted has not done its work."""

from __future__ import annotations

import asyncio
import threading
import time
from contextlib import suppress
from datetime import timedelta

import pytest
from workers import PATIENCE, running, wait_for_state, wait_until

from pgbaton import Worker

pytestmark = pytest.mark.slow

SHORT = timedelta(seconds=0.3)


async def swallow():
    with suppress(asyncio.CancelledError):
        await asyncio.sleep(PATIENCE)


@pytest.mark.parametrize("where", ["handler", "list", "inner task", "hook"])
@pytest.mark.parametrize(
    ("cause", "state", "attempt"),
    [("timeout", "failed", 1), ("shutdown", "retry", 0), ("cancellation", "stopped", 1)],
)
def test_a_return_after_an_interruption_does_not_complete(
    dsn, client, where, cause, state, attempt
):
    worker, begun = Worker(dsn), threading.Event()
    register = worker.batch_handler if where == "list" else worker.handler

    @register("orders", timeout=SHORT if cause == "timeout" else None)
    async def handle(job):
        begun.set()
        if where == "hook":
            await asyncio.sleep(PATIENCE)
        else:
            await (asyncio.create_task(swallow()) if where == "inner task" else swallow())

    if where == "hook":

        @worker.around
        async def hide(job):
            with suppress(asyncio.CancelledError):
                yield

    most = 1 if cause == "timeout" else 2
    job_id = client.enqueue_job("orders", singleton_key="a", max_attempts=most)
    with running(worker):
        assert begun.wait(PATIENCE)
        if cause == "shutdown":
            worker.stop(now=True)
        elif cause == "cancellation":
            client.cancel_jobs(job_ids=[job_id])
        wait_until(lambda: client.get_job(job_id).state not in ("active", "cancelling"))
    job = client.get_job(job_id)
    assert (job.state, job.attempt) == (state, attempt)


@pytest.mark.parametrize("has_hook", [False, True])
def test_a_handler_that_finished_before_it_could_be_interrupted_completes(
    dsn, client, caplog, has_hook
):
    worker = Worker(dsn)

    @worker.handler("mail", timeout=SHORT)
    async def handle(job):
        while "exceeded its timeout" not in caplog.text:
            time.sleep(0.01)
        return "sent"

    if has_hook:

        @worker.around
        async def linger(job):
            yield
            await swallow()

    job_id = client.enqueue_job("mail", max_attempts=1)
    with running(worker):
        wait_for_state(client, job_id, "completed")
    assert client.get_job(job_id).result == "sent"


def test_a_timeout_of_the_handlers_own_is_no_interruption(dsn, client):
    worker = Worker(dsn)

    @worker.handler("mail")
    async def handle(job):
        async with asyncio.timeout(0):
            await swallow()

    job_id = client.enqueue_job("mail", max_attempts=1)
    worker.run(burst=True)
    assert client.get_job(job_id).state == "completed"
