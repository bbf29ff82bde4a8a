"""Runs the steps of __main__.py with the package of a cell's checkout."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from bench import checkouts
from bench.real_workers.meter import WrongResult

from .cells import Cell

COMMAND = [sys.executable, "-m", "bench.everyday"]
ROOT = Path(__file__).parents[2]


def install(cell: Cell, dsn: str) -> None:
    subprocess.run(
        [*COMMAND, "install", cell.system, dsn, cell.variant],
        cwd=ROOT,
        env=checkouts.environment(cell.checkout),
        check=True,
    )


@contextmanager
def running_workers(cell: Cell, dsn: str, folder: Path) -> Iterator[list[int]]:
    """Gives the process ids of workers that keep their journal in the folder."""
    with subprocess.Popen(
        [*COMMAND, "work", cell.system, dsn, str(folder), str(cell.load.workers)],
        cwd=ROOT,
        env=checkouts.environment(cell.checkout),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        process_group=0,  # Ctrl-C reaches only us, and we then close its stdin
    ) as parent:
        assert parent.stdout is not None
        if not (pids := parent.stdout.readline().split()):
            raise WrongResult("the workers did not start")
        yield [int(pid) for pid in pids]


def require_alive(workers: list[int]) -> None:
    for pid in workers:
        try:
            state = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
        except OSError:
            state = None
        if state in (None, "Z"):
            raise WrongResult("a worker stopped early")
