"""Limits a call to its own rows: its workers take only the jobs that carry its tag."""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import sha256
from typing import Any

import psycopg


def tag(version: str) -> str:
    """Shared by the calls of a version, so that a stream's batches add no lanes."""
    return f"map_rows:{sha256(version.encode()).hexdigest()[:16]}"


def set_aside(connection: psycopg.Connection[Any], queue: str) -> None:
    connection.execute("select pgbaton.spark_set_aside(%s)", [queue])


def take_up(
    connection: psycopg.Connection[Any], queue: str, job_ids: Sequence[int], tag: str
) -> int:
    """Also takes the jobs ahead of these in their keys. Returns how many lacked the tag."""
    query = "select pgbaton.spark_take_up(%s, %b::bigint[], %s)"
    [(taken,)] = connection.execute(query, [queue, job_ids, tag]).fetchall()
    return int(taken)
