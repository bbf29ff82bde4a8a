"""Runs each task of `process` as a Spark job of its own, so that it can end and start alone."""

from __future__ import annotations

import threading
import uuid
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count
from queue import Empty, SimpleQueue
from typing import Any

from pyspark.errors import PySparkException
from pyspark.sql import SparkSession

from pgbaton._connection.policy import Dsn
from pgbaton.spark._errors import other_pythons_noted
from pgbaton.spark._jdbc import is_connect
from pgbaton.spark._work.driver.placeholder import JobPlaceholder, QueryPlaceholder
from pgbaton.spark._work.shared.plan import Plan, Report
from pgbaton.spark._work.shared.shipping import Pickled
from pgbaton.spark._work.shared.usage import Allowance
from pgbaton.spark._work.task.supervisor import run_task


class TaskPool:
    """The jobs get the calling thread's tags, job group and scheduler pool."""

    def __init__(
        self,
        spark: SparkSession,
        plan: Plan,
        dsns: Sequence[Dsn],
        grant: Callable[[int], Allowance],
    ) -> None:
        self.active: dict[int, str] = {}
        """The Spark tag of each task that runs or waits for a slot, by its number."""
        self.placeholder = (QueryPlaceholder if is_connect(spark) else JobPlaceholder)(spark)
        self._spark = spark
        self._context: Any = None if is_connect(spark) else spark.sparkContext
        self._plan = replace(plan, may_be_copied=_copies_single_tasks(spark))
        self._dsns = dsns
        self._grant = grant
        self._numbers = count()
        self._cancelled: set[str] = set()
        self._ended: SimpleQueue[tuple[int, Report | BaseException]] = SimpleQueue()

    @property
    def is_session_stopped(self) -> bool:
        return bool(self._context._jsc is None if self._context else self._spark.is_stopped)

    def start(self, is_early: bool = False) -> None:
        """Submits a task with the next number."""
        number = next(self._numbers)
        plan = replace(self._plan, is_early=is_early, allowance=self._grant(number))
        work = partial(run_task, plan, [Pickled.of(dsn) for dsn in self._dsns], number)
        frame = self._spark.range(0, 1, 1, 1).mapInArrow(work, "report string")
        self.active[number] = tag = f"pgbaton-{uuid.uuid4()}"
        inherit = self._inheritance(tag)

        def run() -> None:
            try:
                inherit()
                with other_pythons_noted():
                    [row] = frame.collect()
                self._ended.put((number, Report.from_json(row["report"])))
            except BaseException as error:
                self._ended.put((number, error))

        threading.Thread(target=run, name=f"pgbaton task {number}", daemon=True).start()

    def wait(self, seconds: float) -> tuple[int, Report | BaseException] | None:
        """The next task that ends within this time, with Spark's error if its job failed."""
        try:
            number, result = self._ended.get(timeout=max(0.0, seconds))
        except Empty:
            return None
        if isinstance(result, BaseException) and self.active[number] not in self._cancelled:
            self.cancel(number)  # the error may be the client's alone
            self._cancelled.discard(self.active.pop(number))
            return number, result
        self._cancelled.discard(self.active.pop(number))
        return number, result if isinstance(result, Report) else Report()

    def cancel(self, number: int) -> None:
        """Has no effect on a job that Spark has not received yet."""
        self._cancelled.add(tag := self.active[number])
        with suppress(Exception):  # the session may be gone
            (self._context.cancelJobsWithTag if self._context else self._spark.interruptTag)(tag)

    def _inheritance(self, tag: str) -> Callable[[], None]:
        """A function that gives another thread the Spark settings of this one, and a tag."""
        spark, context = self._spark, self._context
        tags = list(spark.getTags())
        properties = context._jsc.sc().getLocalProperties().clone() if context else None

        def inherit() -> None:
            if context:
                context._jsc.sc().setLocalProperties(properties)
            for each in tags:
                spark.addTag(each)
            (context.addJobTag if context else spark.addTag)(tag)

        return inherit


def _copies_single_tasks(spark: SparkSession) -> bool:
    """Without the threshold, speculation needs other tasks of the stage to compare with."""
    with suppress(PySparkException):  # a platform may hide its settings
        is_on = spark.conf.get("spark.speculation", "false").strip().lower() == "true"
        return is_on and bool(spark.conf.get("spark.speculation.task.duration.threshold", None))
    return False
