"""What a write must know of its queue before it reads a row."""

from __future__ import annotations

from typing import Any

import psycopg


def requires_key(connection: psycopg.Connection[Any], queue: str) -> bool:
    """Whether each job needs a key. Raises what any enqueue of this role into the queue would."""
    connection.execute("select pgbaton.enqueue_jobs(%s, '[]')", [queue])
    found = connection.execute("select policy = 'fifo' from pgbaton.get_queue(%s)", [queue])
    return found.fetchone() == (True,)
