"""What `map_rows` asks of `process`: several rounds of work on one queue, under one cap."""

from __future__ import annotations

import inspect
import time
from collections.abc import Callable, Sequence
from datetime import timedelta
from functools import partial
from typing import Any, Literal

from pyspark.sql import SparkSession
from pyspark.sql.types import DataType

from pgbaton._serde.arguments import argument, check_duration
from pgbaton.client import Client
from pgbaton.models import FailedAttempts
from pgbaton.spark._work.driver.budget import Budget
from pgbaton.spark._work.driver.probes import Probes
from pgbaton.spark._work.driver.share import FailureShare
from pgbaton.spark._work.process import RowHandler, TooManyFailures, check_count, process
from pgbaton.spark._work.shared.shipping import Pickled
from pgbaton.spark._work.shared.spec import check_option_names
from pgbaton.spark._work.values.worker import REMOVED, ResultCheck, Rows

__all__ = ["REMOVED", "RowWork"]
RESERVED = ("spark", "queues", "payload_schema", "job_type", "tags", "stream")


class RowWork:
    """Checks its arguments at once, so that a mistake leaves no rows queued.

    `handler` gets the jobs without a type, and `on_removed` those of the type REMOVED. `options`
    are the keywords of `caller` that it does not know itself.
    """

    def __init__(
        self,
        spark: SparkSession,
        dsn: str,
        queue: str,
        handler: Callable[..., Any],
        *,
        caller: Callable[..., Any],
        payload_type: DataType,
        check_result: ResultCheck | None = None,
        on_removed: Callable[..., Any] | None = None,
        removed_type: DataType | None = None,
        max_calls: int | None = None,
        options: dict[str, Any],
    ) -> None:
        self.max_calls = max_calls
        self.ended_by: Literal["max_calls", "stall", "timeout", "failures"] | None = None
        """Why the last round left jobs that could run. No further round is of use then."""
        self.stop: TooManyFailures | None = None
        """The error for the caller to raise, if ended_by is "failures"."""
        options = {"horizon": timedelta(hours=1)} | options
        if options.pop("count_pauses", False) is not False:
            raise ValueError("count_pauses can only be False, since pauses are free: remove it")
        stall = options.pop("stall_timeout", None)
        with argument("stall_timeout"):
            check_duration(stall)
        self.stall_timeout: timedelta = stall or options["horizon"]
        if reserved := [name for name in RESERVED if name in options]:
            raise TypeError(f"map_rows() has no option {reserved[0]!r}: use enqueue and process")
        known = inspect.signature(process).parameters
        check_option_names(caller, {n: v for n, v in options.items() if n not in known})
        check_count("max_calls", max_calls, "calls", least=0)
        Pickled.of((handler, on_removed, options.get("lifespan")))
        limit, share = options.pop("stop_after_failures", 0.95), 0.95
        if isinstance(limit, float) and 0 < limit < 1:
            limit, share = 50, limit
        check_count("stop_after_failures", limit, "rows", least=1)
        probes = limit and Probes(limit, partial(_retry_first, dsn, queue), FailureShare(share))
        self._budget = Budget(max_calls, self.stall_timeout, probes, False, FailureShare(share))
        rows = Rows(check_result, on_removed, removed_type)
        self._process = partial(
            process, spark, dsn, queue, RowHandler(handler, self._budget, None, rows)
        )
        self._options = options | {"payload_schema": payload_type, "stop_after_failures": limit}

    @property
    def calls(self) -> int:
        """Of both handlers, in all rounds. A list is one call."""
        return self._budget.calls

    @property
    def snoozes(self) -> int:
        return self._budget.snoozes

    @property
    def has_losses(self) -> bool:
        """Whether a task was lost, so that there were more calls."""
        return self._budget.has_losses

    @property
    def errors(self) -> list[FailedAttempts]:
        """The commonest ones of each round."""
        return self._budget.errors

    @property
    def waiting_for(self) -> list[str]:
        """What the jobs that the last round left wait for."""
        return self._budget.waiting_for

    def run(self, tags: Sequence[str] = ()) -> None:
        """Works off the jobs that have all of these tags."""
        started = time.monotonic()
        try:
            self._process(**self._options, tags=tags)
        except TooManyFailures as error:
            error._advice = "pass retry_failed=True to run the failed rows again; do not skip them"
            self.stop, self.ended_by = error, "failures"
            return
        if self._options.get("timeout") is not None:
            self._options["timeout"] -= timedelta(seconds=time.monotonic() - started)
            if self._options["timeout"] <= timedelta(0):
                self.ended_by = "timeout"
        if self._budget.ended_by:
            self.ended_by = "max_calls" if self._budget.ended_by == "max_calls" else "stall"


def _retry_first(dsn: str, queue: str, job_ids: Sequence[int]) -> list[int]:
    connection: Any
    with Client(dsn) as client, client._pool.connection() as connection:
        query = "select pgbaton.spark_retry_first(%s, %s::bigint[])"
        return list(connection.execute(query, [queue, job_ids]).fetchone()[0])
