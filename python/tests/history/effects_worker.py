"""A worker whose threads write effects to a file, for `test_effects.py`.

The environment names the file, the queues, how the worker is hosted, and a fault to plant.
"""

from __future__ import annotations

import atexit
import os
import signal
import threading
import time
from datetime import timedelta
from pathlib import Path

LINGER = 4.0
"""How long the process lives on after its worker's run, while the threads go on writing."""

# Before pgbaton is imported, so that it runs after any exit handler of pgbaton.
if os.environ["HOST"] == "script":
    atexit.register(time.sleep, LINGER)

from pgbaton import RunningJob, Worker  # noqa: E402
from pgbaton._client import leases  # noqa: E402
from pgbaton._runtime.background.renewer import Lease, Renewer  # noqa: E402
from pgbaton._runtime.execution.executor import Executor  # noqa: E402
from pgbaton._runtime.outcomes import Released  # noqa: E402

EFFECTS = Path(os.environ["EFFECTS"])
leases.RENEW_AFTER = 0.1  # so that a short lease outlasts the pauses of a busy machine


def write(job: RunningJob) -> None:
    """A job's first call takes its time, and ignores all requests to stop."""
    try:
        EFFECTS.with_name(f"called-{job.id}").touch(exist_ok=False)
        end = time.monotonic() + job.payload["seconds"]
    except FileExistsError:
        end = 0
    while True:
        with EFFECTS.open("a") as file:
            file.write(f"{job.singleton_key} {job.payload['number']} {job.lease_token}\n")
        if time.monotonic() >= end:
            return
        time.sleep(0.02)


def plant_lapse() -> None:
    renew = Renewer._renew

    async def renew_punctual(self: Renewer, lease: Lease) -> None:
        lease.slots = [slot for slot in lease.slots if not slot.is_overdue]
        await renew(self, lease)

    Renewer._renew = renew_punctual


def plant_release() -> None:
    def release_all(self: Executor) -> None:
        for slot in list(self._slots.occupied):
            self._reporter.add(slot, slot.runs[0], Released())
            slot.lose()
            self._slots.vacate(slot)
        self._context.wake.set()

    Executor.abandon = release_all


if fault := os.environ["FAULT"]:
    {"lapse": plant_lapse, "release": plant_release}[fault]()

worker = Worker(os.environ["PGBATON_DSN"], capacity=20, shutdown_timeout=timedelta(0))
for queue in os.environ["QUEUES"].split():
    worker.handler(queue, "plain")(write)
    worker.handler(queue, "timed", timeout=timedelta(seconds=0.2))(write)

if __name__ == "__main__":
    if os.environ["HOST"] == "embedded":
        signal.signal(signal.SIGTERM, lambda *_: worker.stop())
        (thread := threading.Thread(target=worker.run)).start()
        thread.join()
        time.sleep(LINGER)
    else:
        worker.run()
