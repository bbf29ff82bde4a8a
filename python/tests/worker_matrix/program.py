"""The worker process. `Case.start` passes its setup in the environment, which handlers' own
processes inherit."""

from __future__ import annotations

import faulthandler
import json
import os
import signal
import threading
import time
from datetime import timedelta
from pathlib import Path

from pgbaton import Fail, Schedule, Worker, current_job, task
from worker_matrix.log import write
from worker_matrix.modes import MODES, Handler
from worker_matrix.receiver import Receiver

SETUP = json.loads(os.environ["MATRIX_WORKER"])
FOLDER, MODE, NAME = Path(SETUP["folder"]), MODES[SETUP["mode"]], SETUP["name"]
receiver = Receiver(FOLDER, MODE, NAME, int(os.environ.setdefault("MATRIX_PID", str(os.getpid()))))
leaked = []


def send_one(job):
    receiver.send([job])


async def send_one_async(job):
    await receiver.send_async([job])


def add_handler(worker: Worker, job_type: str, handler: Handler) -> None:
    is_async = handler.place == "loop"
    if handler.max_size is None:
        register = worker.handler("orders", job_type, process=handler.place == "process")
        register(send_one_async if is_async else send_one)
    else:
        worker.batch_handler(
            "orders",
            job_type,
            max_size=handler.max_size,
            max_wait=timedelta(seconds=SETUP["max_wait"]) if handler.has_max_wait else None,
            key_batches=handler.key_batches,
        )(receiver.send_async if is_async else receiver.send)


def chore(job):
    write(FOLDER, "chore began", id=job.id, name=job.payload.get("name"))
    leaked.append(b"x" * job.payload.get("leaks", 0))
    time.sleep(job.payload.get("seconds", 0))
    if job.payload.get("waits"):
        receiver.wait_at_gate()
    write(FOLDER, "chore ended", id=job.id)


def add_chores(worker: Worker) -> None:
    """Ordinary handlers beside those of the mode."""
    worker.handler("chores")(chore)

    @worker.handler("chores", "in the loop")
    async def chore_in_the_loop(job):
        chore(job)


def add_periodic_task(
    worker: Worker, rows: int, error: str | None = None, seconds: int = 2
) -> None:
    every = Schedule(timedelta(seconds=seconds), arguments={"rows": rows})

    @task("exports", name="export", key=lambda: "export", schedule=every)
    def export(rows: int) -> None:
        write(FOLDER, "export", id=current_job().id, rows=rows, is_accepted=error is None)
        if error:
            raise Fail(error) if error == "permanent" else ConnectionError(error)

    worker.add(export)


def resident_memory() -> int:
    return int(Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE")


def dsn() -> str:
    """Called for each new connection. A busy machine causes probes, which have their own thread."""
    if threading.current_thread().name != "pgbaton":
        write(FOLDER, "login", worker=NAME)
    return SETUP["dsn"]


def main() -> None:
    options = {**MODE.options, **SETUP["options"]}
    if headroom := options.pop("memory_headroom", None):
        options["max_memory"] = resident_memory() + headroom
    worker = Worker(dsn, worker_id=NAME, **options)
    for index, handler in enumerate(MODE.handlers if SETUP["has_orders"] else ()):
        add_handler(worker, str(index), handler)
    if SETUP["has_errands"]:
        worker.handler("orders", "errand")(chore)
    if SETUP["has_chores"]:
        add_chores(worker)
    if SETUP["periodic_task"]:
        add_periodic_task(worker, **SETUP["periodic_task"])

    @worker.lifespan
    def note_start():
        write(FOLDER, "started", worker=NAME)
        yield

    faulthandler.register(signal.SIGUSR1)
    worker.run()
    write(FOLDER, "stopped", worker=NAME, needs_restart=worker.needs_restart)


if __name__ == "__main__":
    main()
