"""An async handler keeps its job until the threads that it has awaited have ended."""

from __future__ import annotations

import asyncio
import os
import threading
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import suppress
from datetime import timedelta
from multiprocessing import get_context

import pytest
from asgiref.sync import sync_to_async
from workers import PATIENCE, running, state_of, wait_for_state, wait_until

from pgbaton import Worker
from pgbaton._runtime import timing

pytestmark = pytest.mark.slow

SHORT = timedelta(seconds=0.3)


async def in_own_executor(function):
    executor = ThreadPoolExecutor()
    try:
        await asyncio.get_running_loop().run_in_executor(executor, function)
    finally:
        executor.shutdown(wait=False)


async def in_task_group(function):
    async with asyncio.TaskGroup() as group:
        group.create_task(asyncio.to_thread(function))


WAYS = {
    "to_thread": asyncio.to_thread,
    "default executor": lambda f: asyncio.get_running_loop().run_in_executor(None, f),
    "own executor": in_own_executor,
    "gather": lambda f: asyncio.gather(asyncio.sleep(PATIENCE), asyncio.to_thread(f)),
    "task group": in_task_group,
    "wait_for": lambda f: asyncio.wait_for(asyncio.to_thread(f), PATIENCE),
    "sync_to_async": lambda f: sync_to_async(f)(),
}


class Write:
    """A blocking call that ends when the test lets it."""

    def __init__(self):
        self.begun, self.gate, self.effects = threading.Event(), threading.Event(), []

    def __call__(self):
        self.begun.set()
        self.gate.wait(PATIENCE)
        self.effects.append("first")


@pytest.fixture
def write(monkeypatch):
    monkeypatch.setattr(timing, "GRACE", 0.5)
    monkeypatch.setattr(timing, "HUNG_AFTER", 0.05)
    yield (write := Write())
    write.gate.set()


@pytest.mark.parametrize(
    ("way", "is_batch"), [*((way, False) for way in WAYS), ("to_thread", True)]
)
def test_a_timeout_waits_for_the_thread(dsn, client, write, caplog, way, is_batch):
    worker = Worker(dsn)

    @(worker.batch_handler if is_batch else worker.handler)("orders", timeout=SHORT)
    async def handle(job):
        if write.begun.is_set():
            write.effects.append("retry")
        else:
            await WAYS[way](write)

    job_id = client.enqueue_job("orders", singleton_key="a")
    with running(worker):
        wait_until(lambda: "has a hung handler" in caplog.text or write.effects)
        write.gate.set()
        wait_for_state(client, job_id, "completed")
    assert write.effects == ["first", "retry"]


def test_a_cancellation_is_acknowledged_when_the_thread_has_ended(dsn, client, write):
    worker, interrupted = Worker(dsn), threading.Event()

    @worker.handler("orders")
    async def handle(job):
        try:
            await asyncio.to_thread(write)
        finally:
            interrupted.set()

    worker.handler("mail")(lambda job: None)
    job_id = client.enqueue_job("orders", singleton_key="a")
    with running(worker):
        assert write.begun.wait(PATIENCE)
        client.cancel_jobs(job_ids=[job_id])
        assert interrupted.wait(PATIENCE)
        wait_for_state(client, client.enqueue_job("mail"), "completed")  # a later report
        assert state_of(client, job_id) == "cancelling"
        write.gate.set()
        wait_for_state(client, job_id, "stopped")


def test_a_stop_releases_the_job_when_the_thread_has_ended(dsn, client, write):
    worker = Worker(dsn)

    @worker.handler("orders")
    async def handle(job):
        writing = asyncio.create_task(asyncio.to_thread(write))
        await asyncio.to_thread(write.begun.wait)
        worker.stop(now=True)
        await writing

    job_id = client.enqueue_job("orders", singleton_key="a")
    worker.run()
    assert (state_of(client, job_id), write.effects) == ("active", [])
    write.gate.set()
    wait_for_state(client, job_id, "retry")
    assert client.get_job(job_id).attempt == 0


async def begun(write):
    while not write.begun.is_set():
        await asyncio.sleep(0.005)


async def refuse(write):
    await begun(write)
    raise TimeoutError


async def with_timeout(write, call=asyncio.to_thread):
    async def expire():
        await begun(write)
        timeout.reschedule(0)

    async with asyncio.TaskGroup() as group:
        with suppress(TimeoutError):
            async with asyncio.timeout(None) as timeout:
                group.create_task(expire())
                await call(write)
    raise TimeoutError


async def with_late_wait_for(write):
    writing = asyncio.create_task(asyncio.to_thread(write))
    await begun(write)
    await asyncio.wait_for(writing, 0.01)


async def with_wait(write):
    both = [asyncio.create_task(work) for work in (asyncio.to_thread(write), begun(write))]
    await asyncio.wait(both, return_when=asyncio.FIRST_COMPLETED)
    raise TimeoutError


GIVING_UP = {
    "timeout": with_timeout,
    "own executor": lambda w: with_timeout(w, in_own_executor),
    "shield": lambda w: with_timeout(w, lambda f: asyncio.shield(asyncio.to_thread(f))),
    "sync_to_async": lambda w: with_timeout(w, WAYS["sync_to_async"]),
    "wait_for": with_late_wait_for,
    "gather": lambda w: asyncio.gather(asyncio.to_thread(w), refuse(w)),
    "wait": with_wait,
}


@pytest.mark.parametrize(
    ("way", "ending"),
    [*((way, "raises") for way in GIVING_UP), ("gather", "returns"), ("timeout", "list")],
)
def test_a_key_waits_for_a_thread_that_its_handler_gave_up(dsn, client, write, way, ending):
    worker, has_given_up = Worker(dsn), threading.Event()

    @(worker.batch_handler if ending == "list" else worker.handler)("orders")
    async def handle(job):
        if has_given_up.is_set():
            write.effects.append("later")
            return
        try:
            await GIVING_UP[way](write)
        except TimeoutError:
            has_given_up.set()
            if ending != "returns":
                raise

    worker.handler("mail")(lambda job: None)
    first, second = client.enqueue_batch("orders", [1, 2], singleton_keys=["a", "a"])
    with running(worker):
        assert has_given_up.wait(PATIENCE)
        assert write.begun.wait(PATIENCE)
        wait_for_state(client, client.enqueue_job("mail"), "completed")  # a later report
        assert (state_of(client, first), write.effects) == ("active", [])
        write.gate.set()
        wait_for_state(client, second, "completed")
    assert write.effects == ["first"] + ["later"] * (1 if ending == "returns" else 2)


def test_a_handler_that_returned_in_time_completes_after_its_thread(dsn, client, write, caplog):
    worker = Worker(dsn)

    @worker.handler("orders", timeout=SHORT)
    async def handle(job):
        with suppress(TimeoutError):
            await with_timeout(write)

    job_id = client.enqueue_job("orders", singleton_key="a", max_attempts=1)
    with running(worker):
        wait_until(lambda: "has a hung handler" in caplog.text)
        write.gate.set()
        wait_for_state(client, job_id, "completed")


@pytest.mark.parametrize("end", ["completed", "failed"])
@pytest.mark.parametrize("way", ["future", "task", "task that gives up", "no key"])
def test_background_work_and_jobs_without_a_key_do_not_wait(dsn, client, write, way, end):
    worker, background = Worker(dsn), []
    queue, key = ("mail", None) if way == "no key" else ("orders", "a")

    async def give_up():
        with suppress(TimeoutError):
            await with_timeout(write)

    @worker.handler(queue, timeout=SHORT)
    async def handle(job):
        if way == "future":
            asyncio.get_running_loop().run_in_executor(None, write)
        elif way == "no key":
            await give_up()
        else:
            work = asyncio.to_thread(write) if way == "task" else give_up()
            background.append(asyncio.create_task(work))
        await begun(write)
        await asyncio.sleep(PATIENCE if end == "failed" else 0.02)

    job_id = client.enqueue_job(queue, singleton_key=key, max_attempts=1)
    with running(worker):
        wait_for_state(client, job_id, end)
        assert write.effects == []
        write.gate.set()


def test_a_call_that_still_waits_for_a_thread_never_starts(dsn, client, write):
    worker = Worker(dsn)

    @worker.handler("orders", timeout=SHORT)
    async def handle(job):
        asyncio.get_running_loop().set_default_executor(executor := ThreadPoolExecutor(1))
        executor.submit(write)
        await asyncio.to_thread(write.effects.append, "queued")

    job_id = client.enqueue_job("orders", singleton_key="a", max_attempts=1)
    with running(worker):
        wait_for_state(client, job_id, "failed")
        write.gate.set()
    assert write.effects == ["first"]


def test_results_and_errors_of_executors_reach_the_handler(dsn, client):
    worker = Worker(dsn)

    @worker.handler("mail")
    async def handle(job):
        with pytest.raises(ValueError, match="invalid literal"):
            await asyncio.to_thread(int, "x")
        with ProcessPoolExecutor(1, get_context("spawn")) as pool:
            parent = await asyncio.get_running_loop().run_in_executor(pool, os.getppid)
        return [await asyncio.to_thread(int, "ff", base=16), parent]

    job_id = client.enqueue_job("mail", max_attempts=1)
    worker.run(burst=True)
    assert client.get_job(job_id).result == [255, os.getpid()]
