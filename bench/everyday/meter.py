"""Reads the CPU time of a trial's processes while they run."""

from __future__ import annotations

import os
import time
from typing import NamedTuple

from bench.server import Bench

from .journal import Journal


class Reading(NamedTuple):
    """Running totals. Only the difference between two readings has a meaning."""

    at: float
    server_seconds: float  # of the workers' backends
    enqueue_seconds: float  # of the producer's backend
    worker_seconds: float
    calls: int


class Meter(NamedTuple):
    bench: Bench
    database: str
    producer_backend: int
    workers: list[int]
    journal: Journal

    def read(self) -> Reading:
        return Reading(
            at=time.monotonic(),
            server_seconds=self._server_seconds(),
            enqueue_seconds=cpu_seconds(self.producer_backend),
            worker_seconds=sum(map(cpu_seconds, self.workers)),
            calls=self.journal.calls(),
        )

    def _server_seconds(self) -> float:
        """Includes backends that have ended, since pools close connections.

        The postmaster takes over the time of such a backend. If that happens during the reading,
        it could count twice or not at all, so the reading is repeated.
        """
        while True:
            ticks = self.bench.cpu_ticks()
            backends = set(map(int, self.bench.processes_of(self.database)))
            live = sum(map(cpu_seconds, backends - {self.producer_backend}))
            if ticks == self.bench.cpu_ticks():
                return live + ticks / os.sysconf("SC_CLK_TCK")


def cpu_seconds(pid: int) -> float:
    """Of all threads that the process has or had; 0 if it is gone."""
    clock = ~pid << 3 | 2  # what clock_getcpuclockid returns on Linux; Python lacks that function
    try:
        return time.clock_gettime(clock)
    except OSError:
        return 0.0
