"""The switches that make a queue accept keys or tenants, for hints outside SQL."""

from __future__ import annotations

import psycopg

from pgbaton.errors import InvalidState

SWITCHES = {
    "set_fifo_mode": {True: "queue update --fifo", False: "queue update --no-fifo"},
    "set_tenant_mode": {True: "queue tenants --on", False: "queue tenants --off"},
}
"""The command for each value of a function's `enabled`."""


def missing_switch(error: psycopg.Error) -> str | None:
    """The function to call, if the queue refused a key or a tenant that it would ignore."""
    by_column = {"singleton_key": "set_fifo_mode", "tenant": "set_tenant_mode"}
    return by_column.get(error.diag.column_name or "") if isinstance(error, InvalidState) else None
