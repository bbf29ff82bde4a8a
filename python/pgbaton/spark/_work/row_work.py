"""What `map_rows` asks of `process`: several rounds of work on one queue, under one cap."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import timedelta
from math import inf
from typing import Any, Literal

from pyspark.sql import SparkSession
from pyspark.sql.types import DataType, StructField

from pgbaton._serde.arguments import argument, check_duration
from pgbaton.models import FailedAttempts
from pgbaton.spark._work.driver.early_stop import check_count
from pgbaton.spark._work.process import DEFAULTS, Call, TooManyFailures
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
        if reserved := [name for name in RESERVED if name in options]:
            raise TypeError(f"map_rows() has no option {reserved[0]!r}: use enqueue and process")
        self.max_calls = max_calls
        self.ended_by: Literal["max_calls", "stall", "timeout", "failures"] | None = None
        """Why the last round left jobs that could run. No further round is of use then."""
        self.stop: TooManyFailures | None = None
        """The error for the caller to raise, if ended_by is "failures"."""
        options = {**options, "payload_schema": payload_type, "job_type": ""}
        if options.get("horizon") is None:
            options["horizon"] = timedelta(hours=1)
        if options.pop("count_pauses", False) is not False:
            raise ValueError("count_pauses can only be False, since pauses are free: remove it")
        stall = options.pop("stall_timeout", None)
        with argument("stall_timeout"):
            check_duration(stall)
        if stall == timedelta(0):
            raise ValueError(f"stall_timeout is {stall}: pass a positive time, or None")
        check_option_names(caller, {n: v for n, v in options.items() if n not in DEFAULTS})
        check_count("max_calls", max_calls, "calls", least=0)
        Pickled.of((handler, on_removed, options.get("lifespan")))
        self._rows = Rows(check_result, on_removed, removed_type)
        self._call = Call(spark, dsn, queue, handler, self._rows, **options)
        self._budget = self._call.budget
        self._budget.max_calls = max_calls
        self.stall_timeout: timedelta = stall or timedelta(seconds=self._budget.stall.seconds)
        self._budget.stall.seconds = self.stall_timeout.total_seconds()
        timeout = options.get("timeout")
        self._seconds_left = inf if timeout is None else timeout.total_seconds()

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

    def add_columns(self, columns: Sequence[StructField]) -> None:
        """Names the types of further columns, which the jobs of earlier calls may have."""
        self._rows.earlier_columns.extend(columns)

    def run(self, tags: Sequence[str] = ()) -> None:
        """Works off the jobs that have all of these tags."""
        spec, deadline = self._call.spec, time.monotonic() + self._seconds_left
        self._call.spec = replace(spec, worker_options={**spec.worker_options, "tags": tuple(tags)})
        try:
            self._call.run(deadline)
        except TooManyFailures as error:
            error._advice = "pass retry_failed=True to run the failed rows again; do not skip them"
            self.stop = error
        self._seconds_left = deadline - time.monotonic()
        self.ended_by = self._budget.ended_by or ("timeout" if self._seconds_left <= 0 else None)
