"""A worker's settings and its counts of outcomes."""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from datetime import timedelta

from pgbaton._client.calls import JsonbLoader
from pgbaton._connection.policy import Dsn
from pgbaton._serde.arguments import Interval


class DefaultInt(int):
    """A setting that the user did not give."""


@dataclass(frozen=True)
class Settings:
    """The arguments of a worker."""

    dsn: Dsn
    worker_id: str
    capacity: int
    queue_capacity: dict[str, int]
    batch_size: int
    tags: tuple[str, ...]
    lease: Interval | None
    listen_dsn: Dsn | None
    poll_every: timedelta
    shutdown_timeout: timedelta
    maintenance: bool
    call_timeout: timedelta
    keep_stacks: bool
    create_queues: bool
    key_batch_size: int
    max_jobs: int | None
    max_memory: int | None
    max_hung_threads: int | None
    claim_ahead: int
    burst: bool = False
    is_embedded: bool = True
    """Whether the process has other work, so that nothing would restart a run that ends."""
    owns_process: bool = False
    """Whether pgbaton started the process for this worker, and may end it by force."""
    jsonb_loader: type[JsonbLoader] = JsonbLoader
    keep_retry_stacks: bool = False
    """Whether keep_stacks includes a Retry that another exception caused."""


@dataclass(frozen=True, slots=True)
class Counts:
    """How many jobs a worker run handled, by outcome."""

    completed: int = 0
    failed: int = 0
    """Permanently failed."""
    retried: int = 0
    """Failed attempts that will be retried."""
    given_back: int = 0
    """Released without using an attempt: snoozed, or unfinished at shutdown."""
    stopped: int = 0
    """Stopped because they were cancelled."""

    def with_one(self, kind: str) -> Counts:
        """A copy with one count incremented."""
        return replace(self, **{kind: getattr(self, kind) + 1})

    def __add__(self, other: Counts) -> Counts:
        names = [field.name for field in fields(self)]
        return Counts(**{name: getattr(self, name) + getattr(other, name) for name in names})
