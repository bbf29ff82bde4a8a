"""One worker process with default settings and a no-op handler (extra: bench)."""

from __future__ import annotations

import asyncio
import json
import time
from typing import NamedTuple

import psycopg
from psycopg.conninfo import conninfo_to_dict

from pgbaton import Client, RunningJob, Worker
from pgbaton._runtime.lifecycle import resident_memory


class Rate(NamedTuple):
    jobs_per_s: float
    worker_cpu_us_per_job: float


class Meter:
    """Measures from the end of the first tenth of the jobs, which warms the caches, to the last."""

    def __init__(self, jobs: int) -> None:
        self._jobs = jobs
        self._warm = max(1, jobs // 10)
        self._count = 0
        self._marks: list[tuple[float, float]] = []
        self.memory: list[int] = []
        self.done = asyncio.Event()

    def tick(self) -> None:
        self._count += 1
        if self._count in (self._warm, self._jobs):
            self._marks.append((time.perf_counter(), time.process_time()))
            self.memory.append(resident_memory())
        if self._count == self._jobs:
            self.done.set()

    @property
    def rate(self) -> Rate:
        assert self._count == self._jobs
        (began, cpu_before), (ended, cpu_after) = self._marks
        jobs = self._jobs - self._warm
        return Rate(jobs / (ended - began), (cpu_after - cpu_before) * 1e6 / jobs)


def analyze(dsn: str) -> None:
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute("analyze")


async def of_pgbaton(dsn: str, jobs: int, keys: int = 0, **options: int) -> Meter:
    meter, queue = Meter(jobs), "ordered" if keys else "plain"
    with Client(dsn) as client:
        for first in range(0, jobs, 10_000):
            numbers = range(first, min(first + 10_000, jobs))
            client.enqueue_batch(queue, numbers, [str(n % keys) for n in numbers] if keys else None)
    analyze(dsn)
    worker = Worker(dsn, **options)

    @worker.handler(queue)
    async def handle(job: RunningJob) -> None:
        meter.tick()

    async with asyncio.TaskGroup() as group:
        group.create_task(worker.run_async())
        await meter.done.wait()
        worker.stop()
    return meter


async def of_pgqueuer(dsn: str, jobs: int) -> Meter:
    import asyncpg
    from pgqueuer import PgQueuer
    from pgqueuer.db import AsyncpgDriver
    from pgqueuer.models import Job
    from pgqueuer.queries import Queries
    from pgqueuer.types import QueueExecutionMode

    meter, parts = Meter(jobs), conninfo_to_dict(dsn)
    conn = await asyncpg.connect(database=parts.pop("dbname"), **parts)
    driver = AsyncpgDriver(conn)
    queries = Queries(driver)
    await queries.install()
    await queries.enqueue(
        ["no_op"] * jobs, [json.dumps(n).encode() for n in range(jobs)], [0] * jobs
    )
    analyze(dsn)
    app = PgQueuer(driver)

    @app.entrypoint("no_op")
    async def no_op(job: Job) -> None:
        meter.tick()

    await app.run(mode=QueueExecutionMode.drain)
    await conn.close()
    return meter
