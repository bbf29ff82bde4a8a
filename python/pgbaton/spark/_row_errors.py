"""Refuses a row while Spark computes it, which needs no pass of its own over the data."""

from __future__ import annotations

import re

from pyspark.sql import Column
from pyspark.sql import functions as F

_MARKED = re.compile(r"\[USER_RAISED_EXCEPTION\] \[pgbaton\] (.*?) \[end\]", re.DOTALL)


def refusal(message: str) -> Column:
    """Fails the action that evaluates it. Spark logs the message, so it has no values of rows."""
    return F.raise_error(f"[pgbaton] {message} [end]")


def raise_refusal(spark_error: str) -> None:
    """Raises ValueError if this text of Spark's error comes from a `refusal`."""
    if found := _MARKED.search(spark_error):
        raise ValueError(found[1]) from None
