"""A producer that enqueues at a steady rate while the worker runs."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import psycopg

from .base import System, Trial


@contextmanager
def arrivals(system: System, trial: Trial) -> Iterator[dict[int, float]]:
    """Gives the time at which each job's enqueue began; it stays empty without a rate."""
    backlog, is_over = trial.cell.backlog, threading.Event()
    sent_at: dict[int, float] = {}

    def produce() -> None:
        with psycopg.connect(trial.dsn, autocommit=True) as conn:
            while 0 not in system.completed(conn, backlog):  # until the worker is up
                if is_over.wait(0.02):
                    return
            began, keys = time.monotonic(), backlog.keys_of_jobs()
            # All are sent in any case, since some adapters take a missing job for a completed one.
            for number in range(1, backlog.jobs):
                is_over.wait(began + number / backlog.rate - time.monotonic())
                sent_at[number] = time.monotonic()
                system.enqueue(conn, number, keys[number])

    with ThreadPoolExecutor(1) as pool:
        producing = pool.submit(produce) if backlog.rate else None
        try:
            yield sent_at
        finally:
            is_over.set()
            if producing is not None:
                producing.result()
