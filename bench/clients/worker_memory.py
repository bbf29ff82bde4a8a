"""The resident memory of one worker while it runs many jobs with a no-op handler."""

from __future__ import annotations

import psycopg

from pgbaton import Client, RunningJob, Worker
from pgbaton._runtime.system.memory import resident_memory


def early_and_late(dsn: str, jobs: int) -> tuple[int, int]:
    """Bytes after the first tenth of the jobs, which warms the caches, and after the last job."""
    with Client(dsn) as client:
        for first in range(0, jobs, 10_000):
            client.enqueue_batch("plain", range(first, min(first + 10_000, jobs)))
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute("analyze")
    worker = Worker(dsn, capacity=100)
    handled = 0
    memory = []

    @worker.handler("plain")
    async def handle(job: RunningJob) -> None:
        nonlocal handled
        handled += 1
        if handled in (jobs // 10, jobs):
            memory.append(resident_memory())
        if handled == jobs:
            worker.stop()

    assert worker.run().completed == handled == jobs
    early, late = memory
    return early, late
