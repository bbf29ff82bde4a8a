"""A worker that claims ahead and writes a line for each job: python fast_worker.py DSN JOURNAL."""

import os
import sys

from pgbaton import Worker
from pgbaton._runtime import timing

timing.AHEAD_HORIZON = 10.0  # handlers count as fast however busy the machine is
dsn, path = sys.argv[1:]
journal = os.open(path, os.O_WRONLY | os.O_APPEND)
worker = Worker(dsn)


@worker.handler("soak")
async def write(job):
    line = f"{job.singleton_key} {job.payload} {os.getpid()} {job.lease_token}\n"
    os.write(journal, line.encode())


worker.run()
