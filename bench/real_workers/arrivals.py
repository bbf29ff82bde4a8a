"""Producers that enqueue at a steady rate while the worker runs."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from itertools import count, repeat

import psycopg

from .base import Connection, System, Trial


@contextmanager
def arrivals(system: System, trial: Trial) -> Iterator[dict[int, float]]:
    """Gives the time at which each enqueue after the warm-up began; empty without a rate."""
    backlog, is_over = trial.cell.backlog, threading.Event()
    sent_at: dict[int, float] = {}

    def send(conn: Connection, began: float, first: int) -> None:
        keys = backlog.keys_of_jobs()
        # All are sent in any case, since some adapters take a missing job for a completed one.
        for number in range(first, backlog.jobs, backlog.producers):
            is_over.wait(began + number / backlog.rate - time.monotonic())
            if number >= backlog.warm_up:
                sent_at[number] = time.monotonic()
            system.enqueue(conn, number, keys[number])

    def produce() -> None:
        with ExitStack() as stack:
            conns = [
                stack.enter_context(psycopg.connect(trial.dsn, autocommit=True))
                for _ in range(backlog.producers)
            ]
            while 0 not in system.completed(conns[0], backlog):  # until the worker is up
                if is_over.wait(0.02):
                    return
            with ThreadPoolExecutor(backlog.producers) as senders:
                list(senders.map(send, conns, repeat(time.monotonic()), count(1)))

    with ThreadPoolExecutor(1) as pool:
        producing = pool.submit(produce) if backlog.rate else None
        try:
            yield sent_at
        finally:
            is_over.set()
            if producing is not None:
                producing.result()
