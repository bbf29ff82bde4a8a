"""Creates the queue of a call, or changes those of its settings that the caller passed."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import psycopg
from psycopg import errors

from pgbaton.client import Client
from pgbaton.errors import KeyRequired, NotPermitted, UnknownQueue
from pgbaton.spark._dsn import Target

type Rate = int | tuple[int, timedelta]
# With a queue's usual 20, one row that always raises would hold the call for two hours.
MAX_ATTEMPTS = 10
# Rows arrive all at once and wait their turn, which is no reason for an alarm.
LONGEST_WAIT = timedelta(days=1)


def rate_limits(rate: Rate | None, burst: int | None) -> dict[str, Any]:
    """The arguments of set_queue_limits that were passed. The database checks their ranges."""
    limits: dict[str, Any] = {} if burst is None else {"rate_burst": burst}
    match rate:
        case None if limits:
            raise ValueError("rate_burst needs a rate")
        case None:
            return limits
        case int():
            return limits | {"rate_count": rate, "rate_interval": timedelta(seconds=1)}
        case (int(count), timedelta() as interval):
            return limits | {"rate_count": count, "rate_interval": interval}
    raise TypeError(
        f"rate is {rate!r}: pass a whole number of calls a second, or a count and an interval such"
        " as (30, timedelta(minutes=1))"
    )


@dataclass(frozen=True)
class QueueSetup:
    """What a call asks of its queue."""

    target: Target
    queue: str
    has_key: bool
    has_tenant: bool
    settings: Mapping[str, Any]
    limits: Mapping[str, Any]

    def exists(self) -> bool:
        """Raises if the queue's policy does not suit the call."""
        try:
            with self.target.connect() as connection:
                found = connection.execute("select pgbaton.requires_key(%s)", [self.queue])
                [(is_fifo,)] = found.fetchall()
        except UnknownQueue:
            return False
        if is_fifo and not self.has_key:
            raise KeyRequired(
                f'queue "{self.queue}" is a FIFO queue: pass key, the column to keep in order'
            )
        if self.has_key and not is_fifo:
            raise ValueError(
                f'queue "{self.queue}" is not a FIFO queue, so it would not keep the order of a'
                " key: use another queue, or call set_fifo_mode"
            )
        return True

    def apply(self, exists: bool) -> None:
        """In one transaction, so that a refused setting changes nothing."""
        action = "change the settings of" if exists else "create"
        passed = [*self.settings, *(["rate"] if self.limits else [])]
        advice = f" and do not pass {', '.join(passed)}" if passed else ""
        with self._operator(action, advice) as connection, connection.transaction():
            client = Client(connection=connection)
            if not exists:
                self._create(connection)
            elif self.settings:
                client.update_queue(self.queue, **self.settings)
            if self.limits:
                client.set_queue_limits(self.queue, **self.limits)
            if self.has_tenant and client.get_tenant_mode(self.queue).ignores_tenants:
                client.set_tenant_mode(self.queue)

    def max_attempts(self) -> int | None:
        """That of the queue; None if the role may not see it."""
        with suppress(errors.InsufficientPrivilege), self.target.connect() as connection:
            for queue in Client(connection=connection).list_queues():
                if queue.queue == self.queue:
                    return queue.max_attempts
        return None

    def retry_failed(self, has_lists: bool) -> None:
        """A job's last attempt runs alone, so lists need one before it."""
        with self._operator("retry the failed jobs of") as connection:
            Client(connection=connection).retry_jobs(self.queue, {"extra_attempts": 1 + has_lists})

    def _create(self, connection: psycopg.Connection[Any]) -> None:
        client = Client(connection=connection)
        policy = "fifo" if self.has_key else "standard"
        settings: dict[str, Any] = {"max_attempts": MAX_ATTEMPTS, **self.settings}
        client.create_queue(self.queue, policy, longest_wait=LONGEST_WAIT, **settings)

    @contextmanager
    def _operator(self, action: str, advice: str = "") -> Iterator[psycopg.Connection[Any]]:
        try:
            with self.target.connect() as connection:
                yield connection
        except errors.InsufficientPrivilege:
            raise NotPermitted(
                f'this role may not {action} queue "{self.queue}": grant it pgbaton_operator, or'
                f" leave that to an operator{advice}"
            ) from None
