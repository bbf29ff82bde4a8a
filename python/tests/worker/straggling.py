"""A worker whose handlers cannot be stopped, for `pgbaton worker run` or as a program.

A job's payload is a file, which its first call creates before it hangs.
"""

from __future__ import annotations

import asyncio
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from pgbaton import RunningJob, Worker
from pgbaton._runtime import timing

timing.GRACE, timing.EXIT_MARGIN, timing.HUNG_AFTER, timing.STUCK_AFTER = 1.0, 5.0, 0.1, 1.0
timing.RESTART_THREAD_TIMEOUT = timing.RESTART_EXIT_TIMEOUT = 2.0
worker = Worker(os.environ["PGBATON_DSN"], shutdown_timeout=timedelta(0))


def is_first(job: RunningJob) -> bool:
    with suppress(FileExistsError):
        Path(job.payload).touch(exist_ok=False)
        return True
    return False


def thread(job: RunningJob) -> None:
    if is_first(job):
        threading.Event().wait()


def pool(job: RunningJob) -> None:
    """Python's exit waits for the threads of a pool."""
    ThreadPoolExecutor().submit(thread, job).result()


async def coroutine(job: RunningJob) -> None:
    hangs = is_first(job)
    while hangs:
        with suppress(asyncio.CancelledError):
            await asyncio.sleep(60)


async def offloading(job: RunningJob) -> None:
    await asyncio.to_thread(thread, job)


async def blocking(job: RunningJob) -> None:
    time.sleep(3600 if is_first(job) else 0)


for function in (thread, pool, coroutine, offloading, blocking):
    worker.handler("orders", function.__name__)(function)
    timed = f"timed {function.__name__}"
    worker.handler("orders", timed, timeout=timedelta(seconds=0.5))(function)

if __name__ == "__main__":
    worker.run()
    raise SystemExit(3 if worker.needs_restart else 0)
