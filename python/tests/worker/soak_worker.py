"""A worker of the soak test: python soak_worker.py DSN JOURNAL KEY_BATCH_SIZE."""

import asyncio
import subprocess
import sys
import time
from datetime import timedelta
from pathlib import Path

from pgbaton import Worker

dsn, journal, key_batch_size = sys.argv[1:]
worker = Worker(dsn, capacity=4, key_batch_size=int(key_batch_size))
TIMEOUT = timedelta(seconds=10)  # longer than the lease


def line(job):
    return f"{job.singleton_key} {job.claimed_at.timestamp()} {job.payload['n']}"


def allowance(job):
    """Seconds before the first write: a worker that the system pauses ends its attempt late."""
    return 1 if job.attempt > 1 else 0


def writes(job):
    """A hanging attempt writes until it is ended."""
    return 1000 if job.payload["hangs"] and job.attempt == 1 else 2


@worker.handler("soak", "async", timeout=TIMEOUT)
async def write(job):
    await asyncio.sleep(allowance(job))
    for _ in range(writes(job)):
        with Path(journal).open("a") as file:
            file.write(line(job) + "\n")
        await asyncio.sleep(0.05)


@worker.handler("soak", "program", process=True, timeout=TIMEOUT)
def write_from_a_program(job):
    time.sleep(allowance(job))
    script = 'for n in $(seq "$2"); do echo "$1" >> "$0"; sleep 0.1; done'
    subprocess.run(["sh", "-c", script, journal, line(job), str(writes(job))], check=True)


if __name__ == "__main__":
    worker.run()
