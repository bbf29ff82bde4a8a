"""What a queue's adapter is given, and what it must provide."""

from __future__ import annotations

import random
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, NamedTuple

import psycopg

Connection = psycopg.Connection[Any]
QUEUE = "bench"
JOB_TYPE = "handle"
OTHER = " (other)"  # ends the name of a cell that runs another checkout


class PlannedFailure(Exception):
    """Raised by the handler of a job that the backlog lets fail."""


class Backlog(NamedTuple):
    """Jobs numbered from 0, whose payload is {"i": number}. By default the keys take turns."""

    jobs: int
    keys: int = 0
    warm_up: int = 0  # with a rate, the first jobs, whose waits are left out
    producers: int = 1  # with a rate, the connections that take turns
    singly: bool = False  # enqueued job by job; only pgbaton stores those differently
    zipf: float | None = None  # draws the keys at random with this exponent; 0 is uniform
    job_types: int = 1  # drawn at random
    results: bool = False  # each job returns one, if the queue can store it
    fail_every: int = 0  # every such job fails its first attempt, and is retried at once
    max_attempts: int | None = None  # this and the next two are settings of pgbaton's queue
    max_running: int | None = None
    tenants: int = 0
    rate: int = 0  # jobs a second, if all but the first arrive while the worker runs
    production: bool = False  # spread over the queues, tasks and tenants of production.py

    def keys_of_jobs(self) -> list[str | None]:
        if self.zipf is not None:
            weights = [rank**-self.zipf for rank in range(1, self.keys + 1)]
            ranks = random.Random(1).choices(range(self.keys), weights, k=self.jobs)  # noqa: S311
            return [f"key-{rank}" for rank in ranks]
        return [f"key-{i % self.keys}" if self.keys else None for i in range(self.jobs)]

    def type_names(self) -> list[str]:
        return [JOB_TYPE, *(f"{JOB_TYPE}_{n}" for n in range(1, self.job_types))]

    def types_of_jobs(self) -> list[str]:
        return random.Random(2).choices(self.type_names(), k=self.jobs)  # noqa: S311

    def fails(self, number: int, attempt: int) -> bool:
        return self.fail_every > 0 and attempt == 1 and (number + 1) % self.fail_every == 0

    def result(self, number: int) -> dict[str, int] | None:
        return {"ok": number} if self.results else None


class Cell(NamedTuple):
    """One row of the benchmark. `options` are the settings that differ from the defaults."""

    name: str
    system: str
    backlog: Backlog
    options: Mapping[str, Any] = {}
    handler_ms: int = 0
    handler: Literal["async", "thread", "task"] = "async"
    seconds: float = 2.5
    checkout: Path | None = None  # whose package and SQL run, if not ours

    @property
    def other_name(self) -> str:
        """The name of the same cell in another checkout."""
        return self.name + OTHER


class Trial(NamedTuple):
    """One run of a cell, on a database that holds its backlog."""

    cell: Cell
    dsn: str


class Calls(NamedTuple):
    """The handler calls of one trial."""

    numbers: list[int]  # of the jobs, in the order in which their handlers started
    timed: int  # how many of them started within `seconds`
    seconds: float
    cpu_seconds: float  # of the worker's process, in that time
    started_at: Sequence[float] = ()  # for each of `numbers`, by the monotonic clock


class System(ABC):
    """A queue and its worker."""

    @abstractmethod
    def version(self) -> str:
        """Its name and version, for the report."""

    @abstractmethod
    def fill(self, dsn: str, backlog: Backlog) -> None:
        """Installs the queue into an empty database and enqueues the backlog."""

    def enqueue(self, conn: Connection, number: int, key: str | None) -> None:
        """Adds one job. Only cells with a steady arrival need it."""
        raise NotImplementedError

    @abstractmethod
    def work(self, trial: Trial) -> Calls:
        """Runs one worker until time is up, and returns once its completions are stored."""

    @abstractmethod
    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        """The numbers of the jobs that the database records as completed."""


def numbers(conn: Connection, query: str) -> set[int]:
    return {int(number) for (number,) in conn.execute(query)}
