"""Classifies database errors as transient or not."""

from __future__ import annotations

import psycopg

from pgbaton._connection.loss import is_connection_lost

TRANSIENT = ("08", "40", "53", "57")
"""SQLSTATE classes of transient errors: connection, rollback, resources, operator intervention."""
STANDBY = "25006"
"""The server has become a read-only standby; a new connection should find the primary."""


CONFLICTS = {"40001", "40P01"}
"""Serialization failure and deadlock. They are frequent where SERIALIZABLE is the default."""
MAX_CONFLICTS = 10
"""More consecutive conflicts than this are not chance."""


def is_conflict(error: psycopg.Error) -> bool:
    """Whether the call lost a conflict, so that an immediate retry usually succeeds."""
    return error.sqlstate in CONFLICTS


def is_transient(error: psycopg.Error) -> bool:
    """Whether the same call may succeed later."""
    if is_connection_lost(error):
        return True
    code = error.sqlstate or ""
    return code[:2] in TRANSIENT or code in (STANDBY, psycopg.errors.LockNotAvailable.sqlstate)
