"""The process of a queue's own code.

`install SYSTEM DSN VARIANT` sets up a database. `work SYSTEM DSN FOLDER WORKERS` starts workers,
prints their process ids, and kills them when stdin closes, so they cannot outlive the benchmark.
"""

import logging
import multiprocessing
import sys
from pathlib import Path
from typing import cast

from . import system
from .base import System, Variant
from .journal import Journal


def run_workers(adapter: System, dsn: str, journal: Journal, count: int) -> None:
    logging.disable(logging.WARNING)
    forking = multiprocessing.get_context("fork")  # so the package is imported only once
    workers = [forking.Process(target=adapter.work, args=(dsn, journal)) for _ in range(count)]
    try:
        for worker in workers:
            worker.start()
        print(*(worker.pid for worker in workers), flush=True)
        sys.stdin.read()
    finally:
        for child in multiprocessing.active_children():
            child.kill()


step, name, dsn, *rest = sys.argv[1:]
if step == "install":
    system(name).install(dsn, cast(Variant, rest[0]))
else:
    run_workers(system(name), dsn, Journal(Path(rest[0])), int(rest[1]))
