"""Finds the job that makes the tasks of a claim fail, by running suspects in smaller groups."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import takewhile
from typing import Any

import psycopg
from pyspark.errors import AnalysisException, PySparkException

from pgbaton.spark._compat import Py4JJavaError
from pgbaton.spark._errors import CANCELLED

# PySpark raises these on the driver, before any task has seen a job.
BEFORE_TASKS = (AnalysisException, AttributeError, ImportError, LookupError, TypeError, ValueError)
PYTHON_ERROR = re.compile(r"^[\w.]*(?:Error|Exception)\b.*", re.MULTILINE)
MESSAGE_CHARACTERS = 2_000


def task_failure(error: BaseException | None) -> str | None:
    """What Spark said if this error, or its cause, is that of a task; else None."""
    while error is not None and isinstance(error, Exception):
        if isinstance(error, PySparkException | Py4JJavaError):
            text = str(error)
            if isinstance(error, BEFORE_TASKS) or CANCELLED.search(text):
                return None
            _, has_traceback, trace = text.partition("Traceback (most recent call last)")
            line = PYTHON_ERROR.search(trace) if has_traceback else None
            summary = line[0] if line else " ".join(text.split())
            return f"a Spark task failed: {summary}"[:MESSAGE_CHARACTERS]
        error = error.__cause__
    return None


def cohorts_of(connection: psycopg.Connection[Any], tokens: Iterable[int]) -> dict[int, int]:
    """The cohort of each suspect that these claims hold."""
    query = (
        "select j.job_id, j.cohort"
        " from unnest(%s::bigint[]) as t (token), pgbaton.isolated_jobs(t.token) as j"
    )
    return dict(connection.execute(query, [list(tokens)]).fetchall())


def one_cohort(batches: Sequence[list[int]], cohorts: Mapping[int, int]) -> list[list[int]]:
    """Of each key batch the leading jobs that may run together: the first cohort, if one leads."""
    first = min((cohorts[batch[0]] for batch in batches if batch[0] in cohorts), default=None)
    return [list(takewhile(lambda job: cohorts.get(job) == first, batch)) for batch in batches]
