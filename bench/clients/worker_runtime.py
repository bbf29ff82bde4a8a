"""Workloads of pgbaton.Worker: several under a limit, wake-up latency and idle cost."""

from __future__ import annotations

import asyncio
import logging
import multiprocessing
import os
import statistics
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psycopg

from pgbaton import Client, RunningJob, Worker

SLEEPERS = 100
CONTEXT = multiprocessing.get_context("spawn")


async def until_stopped(worker: Worker, stop: Any) -> None:
    """Runs a worker until the event of another process is set."""
    run = asyncio.create_task(worker.run_async())
    await asyncio.to_thread(stop.wait)
    worker.stop()
    await run


# Several workers, one job each at a time


class Stopwatch:
    """Counts no-op jobs and tells their rate from the first to the last."""

    def __init__(self, jobs: int) -> None:
        self._jobs = jobs
        self._times: list[float] = []
        self.done = asyncio.Event()

    def tick(self) -> None:
        self._times.append(time.perf_counter())
        if len(self._times) == self._jobs:
            self.done.set()

    @property
    def per_second(self) -> float:
        assert len(self._times) == self._jobs
        return (self._jobs - 1) / (self._times[-1] - self._times[0])


async def _rate_of_several(dsn: str, queue: str, workers: int, jobs: int, seconds: float) -> float:
    watch = Stopwatch(jobs)
    several = [Worker(dsn, worker_id=f"worker {n}", capacity=1) for n in range(workers)]

    async def handle(job: RunningJob) -> None:
        await asyncio.sleep(seconds)
        watch.tick()

    for worker in several:
        worker.handler(queue)(handle)
    with Client(dsn) as client:
        client.enqueue_batch(queue, ({"i": i} for i in range(jobs)))
    runs = [asyncio.create_task(worker.run_async()) for worker in several]
    await watch.done.wait()
    for worker in several:
        worker.stop()
    await asyncio.gather(*runs)
    return watch.per_second


def rate_of_several(dsn: str, queue: str, workers: int, jobs: int, seconds: float) -> float:
    """Jobs a second of workers with handlers that take so long, from the first end to the last."""
    logging.disable(logging.WARNING)
    return asyncio.run(_rate_of_several(dsn, queue, workers, jobs, seconds))


# Waking up


def listening_process(dsn: str, begun: Any, stop: Any) -> None:
    worker = Worker(dsn)

    @worker.handler("plain")
    async def handle(job: RunningJob) -> None:
        begun.send(time.perf_counter())

    asyncio.run(until_stopped(worker, stop))


def wake_ups(dsn: str, times: int) -> list[float]:
    """Milliseconds from an enqueue, begun while the worker sleeps, to its handler."""
    theirs, begun = CONTEXT.Pipe(duplex=False)[::-1]
    stop = CONTEXT.Event()
    worker = CONTEXT.Process(target=listening_process, args=(dsn, theirs, stop))
    worker.start()
    waits = []
    with Client(dsn) as client, psycopg.connect(dsn, autocommit=True) as conn:
        for _ in range(times):
            while conn.execute("select 1 from pgbaton.sleeper").fetchone() is None:
                time.sleep(0.005)
            started = time.perf_counter()
            client.enqueue_job("plain", {"hello": True})
            waits.append((begun.recv() - started) * 1e3)
    stop.set()
    worker.join()
    return waits


# Sleeping


def sleeping_process(dsn: str, ready: Any, stop: Any) -> None:
    async def sleep() -> None:
        workers = [Worker(dsn, worker_id=f"sleeper {n}") for n in range(SLEEPERS)]
        for worker in workers:
            worker.handler("plain")(lambda job: None)
        runs = [asyncio.create_task(worker.run_async()) for worker in workers]
        await asyncio.to_thread(stop.wait)
        for worker in workers:
            worker.stop()
        await asyncio.gather(*runs)

    asyncio.run(sleep())


def ticks_of(process: str) -> int:
    fields = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
    return int(fields[11]) + int(fields[12])


def idle_cost(dsn: str, backends: Callable[[], list[str]], seconds: float) -> tuple[float, float]:
    """CPU seconds a second of the server and of the process, with all workers asleep."""
    stop = CONTEXT.Event()
    process = CONTEXT.Process(target=sleeping_process, args=(dsn, None, stop))
    process.start()
    with psycopg.connect(dsn, autocommit=True) as conn:
        while conn.execute("select count(*) from pgbaton.sleeper").fetchone() != (SLEEPERS,):
            time.sleep(0.1)
    time.sleep(63)  # the first minute of a backend is spent on planning its calls
    watched = [*backends(), str(process.pid)]
    before = {p: ticks_of(p) for p in watched}
    time.sleep(seconds)
    spent = {p: ticks_of(p) - before[p] for p in watched}
    stop.set()
    process.join()
    own = spent.pop(str(process.pid))
    tick = os.sysconf("SC_CLK_TCK")
    return sum(spent.values()) / tick / seconds, own / tick / seconds


def percentile(values: list[float], share: float) -> float:
    return statistics.quantiles(values, n=100)[round(share * 100) - 1]
