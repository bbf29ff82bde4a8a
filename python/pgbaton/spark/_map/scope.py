"""Limits a call to its own rows: its workers take only the jobs that carry its tag."""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import sha256
from typing import Any

import psycopg
from pyspark.sql.types import DataType


def version_tag(version: str) -> str:
    return f"map_rows:{_digits(version)}"


def tag(version: str, payload_type: DataType) -> str:
    """Shared by calls that treat a job alike, so that a stream's batches add no lanes."""
    return version_tag(version) + _digits(payload_type.simpleString())


def _digits(text: str) -> str:
    return sha256(text.encode()).hexdigest()[:16]


def set_aside(connection: psycopg.Connection[Any], queue: str) -> None:
    connection.execute("select pgbaton.spark_set_aside(%s)", [queue])


def take_up(
    connection: psycopg.Connection[Any], queue: str, job_ids: Sequence[int], tag: str
) -> int:
    """Also takes the jobs ahead of these in their keys. Returns how many lacked the tag."""
    query = "select pgbaton.spark_take_up(%s, %b::bigint[], %s)"
    [(taken,)] = connection.execute(query, [queue, job_ids, tag]).fetchall()
    return int(taken)
