"""Creates the queue of a call, or changes those of its settings that the caller passed."""

from __future__ import annotations

import inspect
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from psycopg import errors

from pgbaton.client import Client
from pgbaton.errors import KeyRequired, NotPermitted, UnknownQueue
from pgbaton.spark._dsn import Target
from pgbaton.spark._map.answers import Connection
from pgbaton.spark._write.destination import requires_key

type Rate = int | tuple[int, timedelta]
# With a queue's usual 20, one row that always raises would hold the call for two hours.
MAX_ATTEMPTS = 10
# Rows arrive all at once and wait their turn, which is no reason for an alarm.
LONGEST_WAIT = timedelta(days=1)
# The lease is left to the Worker, which has one too.
OWN = {"self", "queue", "policy", "lease", "rate_count", "rate_interval", "reset", "unlimited"}
OF_QUEUE = inspect.signature(Client.update_queue).parameters.keys() - OWN
OF_LIMITS = inspect.signature(Client.set_queue_limits).parameters.keys() - OWN


def take(settings: dict[str, Any], names: set[str]) -> dict[str, Any]:
    """Removes these from the settings, and returns those that are not None."""
    taken = {name: settings.pop(name, None) for name in sorted(names)}
    return {name: value for name, value in taken.items() if value is not None}


def rate_limits(rate: Rate | None, limits: dict[str, Any]) -> dict[str, Any]:
    """The arguments of set_queue_limits. The database checks their ranges."""
    match rate:
        case None if "rate_burst" in limits:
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
    retention: timedelta | None = None
    """That of the answers, which no job may outlast."""

    def exists(self) -> bool:
        """Raises if the queue's policy does not suit the call."""
        try:
            with self.target.connect() as connection:
                is_fifo = requires_key(connection, self.queue)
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

    def holds_keys(self) -> bool:
        """Whether a failed row holds up its key."""
        on_exhausted = self.settings.get("on_exhausted")
        with suppress(UnknownQueue), self.target.connect() as connection:
            stored = Client(connection=connection).get_queue(self.queue)
            on_exhausted = on_exhausted or stored.on_exhausted
        return on_exhausted != "continue"

    @contextmanager
    def applied(self, exists: bool) -> Iterator[Connection]:
        """In one transaction with the block, so that a refused setting changes nothing."""
        action = "change the settings of" if exists else "create"
        passed = [*self.settings, *["rate"] * bool(self.limits)]
        passed += ["retention"] * (self.retention is not None)
        passed += ["tenant"] * (self.has_tenant and exists)
        advice = f" and do not pass {', '.join(passed)}" if passed else ""
        with self._operator(action, advice) as connection, connection.transaction():
            client, settings = Client(connection=connection), dict(self.settings)
            if not exists:
                policy = "fifo" if self.has_key else "standard"
                usual = {"max_attempts": MAX_ATTEMPTS, "longest_wait": LONGEST_WAIT}
                given: dict[str, Any] = usual | settings
                client.create_queue(self.queue, policy, **given)
            elif settings:
                client.update_queue(self.queue, **settings)
            stored = client.get_queue(self.queue)
            if self.retention is not None and self.retention < stored.retention:
                client.update_queue(self.queue, retention=self.retention)
            if self.limits:
                client.set_queue_limits(self.queue, **self.limits)
            if self.has_tenant and not (stored.has_tenants or stored.tenants_are_labels):
                client.set_tenant_mode(self.queue)
            yield connection

    def retry_failed(self, tag: str, has_lists: bool) -> int:
        """A job's last attempt runs alone, so lists need one before it."""
        with self._operator("retry the failed jobs of") as connection:
            chosen: Any = {"tags": [tag], "extra_attempts": 1 + has_lists}
            return Client(connection=connection).retry_jobs(self.queue, chosen)

    @contextmanager
    def _operator(self, action: str, advice: str = "") -> Iterator[Connection]:
        try:
            with self.target.connect() as connection:
                yield connection
        except errors.InsufficientPrivilege:
            raise NotPermitted(
                f'this role may not {action} queue "{self.queue}": grant it pgbaton_operator, or'
                f" leave that to an operator{advice}"
            ) from None
