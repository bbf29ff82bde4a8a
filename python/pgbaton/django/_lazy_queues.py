"""Creates a queue of the TASKS setting when a migration first uses it.

`migrate` creates the others at its end. Creating them all earlier would break the migrations that
create a queue themselves, with settings of their own.
"""

from __future__ import annotations

from collections.abc import Mapping
from inspect import signature
from typing import Any

from pgbaton._client.calls import Required, Rows
from pgbaton._serde.codec import Encode
from pgbaton.client import Client, Pool

Queues = Mapping[str, Mapping[str, Any]]
MIGRATING: dict[str, Queues] = {}
"""The queues of each database that is being migrated, with their settings."""
MODES = ("fifo_mode", "tenant_mode")
"""The options that are passed to `set_fifo_mode` and `set_tenant_mode`."""
OPTIONS = {*signature(Client.create_queue).parameters, *MODES} - {"self", "queue"}


class MigrationClient(Client):
    """Creates the queue that a call names, if it is one of `queues` and is missing."""

    def __init__(self, pool: Pool, encode: Encode | None, queues: Queues) -> None:
        super().__init__(pool=pool, encode=encode)
        self._wanted = queues

    def _call(
        self, function: str, required: Required, optional: Required, kind: type[Any] | None = None
    ) -> tuple[list[str], Rows]:
        name = required.get("queue")
        is_creation = function in ("create_queue", "create_fifo_queue")
        if isinstance(name, str) and name in self._wanted and not is_creation:
            create_missing(self, {name: self._wanted[name]})
        return super()._call(function, required, optional, kind)


def create_missing(client: Client, queues: Queues) -> None:
    """Leaves existing queues unchanged."""
    there = {queue.queue for queue in client.list_queues()}
    for name, options in queues.items():
        if name not in there:
            create(client, name, options)


def create(client: Client, name: str, options: Mapping[str, Any]) -> None:
    given = {option: value for option, value in options.items() if option not in MODES}
    if given.get("policy") == "fifo":
        del given["policy"]
        client.create_fifo_queue(name, **given)
    else:
        client.create_queue(name, **given)
    if options.get("fifo_mode") is not None:
        client.set_fifo_mode(name, options["fifo_mode"])
    if options.get("tenant_mode") is not None:
        client.set_tenant_mode(name, options["tenant_mode"])
