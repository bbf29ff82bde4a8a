"""Ends the transactions that a handler leaves open on Django's connections."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from django.db import DatabaseError, connections
from psycopg.pq import TransactionStatus

from pgbaton._runtime.outcomes import Fail

OPEN = (TransactionStatus.ACTIVE, TransactionStatus.INTRANS, TransactionStatus.INERROR)


@contextmanager
def no_transaction_left() -> Iterator[None]:
    """Rolls back the transactions that the block begins and does not end.

    Raises:
        Fail: the block returned, so it believes that its work is stored.
    """
    before = open_transactions()
    try:
        yield
        left = [
            one.alias for one in open_transactions() if one not in before and not _only_read(one)
        ]
    finally:
        for wrapper in open_transactions():
            if wrapper not in before:
                discard(wrapper)
    if left:
        raise Fail(
            f"the task returned with an open transaction on the database {left[0]!r}, which was"
            " rolled back: commit it, or use transaction.atomic"
        )


def open_transactions() -> list[Any]:
    """This thread's connections that are in a transaction, also if Django did not begin it."""
    return [one for one in connections.all(initialized_only=True) if _is_open(one)]


def discard(wrapper: Any) -> None:
    """Closes the connection. Django would not reopen one that it believes in an atomic block."""
    wrapper.in_atomic_block = False
    wrapper.close()


def _is_open(wrapper: Any) -> bool:
    if wrapper.connection is None:
        return False
    if wrapper.in_atomic_block:
        return True
    if wrapper.vendor == "postgresql":
        return wrapper.connection.info.transaction_status in OPEN
    return bool(getattr(wrapper.connection, "in_transaction", False))


def _only_read(wrapper: Any) -> bool:
    """Where the settings turn AUTOCOMMIT off, every query begins a transaction."""
    if wrapper.settings_dict["AUTOCOMMIT"] or wrapper.vendor != "postgresql":
        return False
    try:
        with wrapper.cursor() as cursor:
            cursor.execute("select pg_catalog.txid_current_if_assigned() is null")
            return bool(cursor.fetchone()[0])
    except DatabaseError:
        return False
