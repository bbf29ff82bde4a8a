"""The Worker of `process`: typed payloads, and results with the values of Spark and pandas."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from typing import Any, cast

from pyspark.sql.types import DataType, StructField, StructType

from pgbaton._connection.policy import Dsn
from pgbaton._runtime.handlers.coding import Coding, refuse_result, set_payload
from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._runtime.outcomes import NOT_AWAITED, Fail, Retry
from pgbaton._serde.json_text import JsonText
from pgbaton.spark._work.values.list_keys import check_keys, prepare_list
from pgbaton.spark._work.values.payloads import DecimalLoader, ExactLoader, Mismatch, typed
from pgbaton.spark._work.values.results import encoded, frame_as_dict, result_text
from pgbaton.tasks import Task
from pgbaton.worker import Worker
from pgbaton.worker._internals import WorkerInternals

Caller = Callable[[Callable[[Any], Any], Any], Any]
"""Calls a plain handler with its job."""
ResultCheck = Callable[[str | None], str | None]
"""Says what is wrong with the JSON text of a result, which then fails its attempt."""
LEFT_OUT = "the handler gave no result: it left the row out of the dict that it returned"
REMOVED = "removed"
"""The job type of a row that has left its table."""


@dataclass(frozen=True)
class Rows:
    """What `map_rows` adds to a worker. Its jobs always store a result, if only null."""

    check_result: ResultCheck | None = None
    on_removed: Callable[..., Any] | None = None
    removed_type: DataType | None = None
    earlier_columns: list[StructField] = field(default_factory=list)


class SparkWorker(Worker):
    """Decodes payloads as `payload_type`."""

    def __init__(
        self,
        dsn: Dsn,
        *,
        payload_type: DataType | None = None,
        task_caller: Caller | None = None,
        rows: Rows | None = None,
        **options: Any,
    ) -> None:
        super().__init__(dsn, **options)
        internals = WorkerInternals(self)
        internals.customize(
            lambda own: SparkCoding(own.encode, own.decode, payload_type, rows),
            partial(_function_of, task_caller),
            keep_retry_stacks=True,
            jsonb_loader=ExactLoader if payload_type is None else DecimalLoader,
        )


def _function_of(caller: Caller | None, task: Task[..., Any]) -> Callable[[RunningJob], Any]:
    call = TaskCall(task)
    if caller is not None:
        return partial(caller, call.run_sync)
    return call.run_async if task.is_async else call.run_sync


@dataclass(frozen=True)
class SparkCoding(Coding):
    """The user's `decode` gets the typed payload, and `encode` the handler's own result."""

    payload_type: DataType | None
    rows: Rows | None = None

    @property
    def is_needed(self) -> bool:
        return True

    def result(self, job: RunningJob, result: Any) -> Any:
        text = None if result is None else self._text(result)
        if self.rows is None:
            return text
        check = None if job.job_type == REMOVED else self.rows.check_result
        if check is not None and (fault := check(text)):
            raise Retry(fault)
        return text or JsonText("null")

    def list_length(self, jobs: list[RunningJob], stack: ExitStack) -> int:
        return prepare_list(jobs, stack)

    def list_results(self, returned: object, jobs: Mapping[int, RunningJob]) -> object:
        try:
            returned = frame_as_dict(returned, jobs)
        except Exception as error:
            refuse_result(error)
        if isinstance(returned, Mapping):
            check_keys(returned, jobs)
        if self.rows is None or not isinstance(returned, Mapping | None):
            return returned
        may_lack = returned is None or any(job.job_type == REMOVED for job in jobs.values())
        return {**dict.fromkeys(jobs, None if may_lack else Retry(LEFT_OUT)), **(returned or {})}

    def _text(self, result: Any) -> str:
        if inspect.iscoroutine(result):
            result.close()
            raise Fail(NOT_AWAITED)
        try:
            return result_text(result if self.encode is None else self.encode(result))
        except Exception as error:
            refuse_result(error)

    def _decoded(self, job: RunningJob) -> Any:
        if (kind := self.payload_type) is not None:
            if self.rows is not None and job.job_type == REMOVED:
                kind = self.rows.removed_type or kind
            elif self.rows is not None and self.rows.earlier_columns:
                own = (each for each in self.rows.earlier_columns if each.name in job.payload)
                kind = StructType([*cast(StructType, kind), *own])
            try:
                set_payload(job, typed(job.payload, kind, "payload"))
            except Mismatch as error:
                setting = "payload_schema" if self.rows is None else "the column's type"
                raise Fail(f"{error}: correct {setting}, and retry the job") from None
        return super()._decoded(job)


@dataclass(frozen=True)
class TaskCall:
    """Runs a task. Its codec encodes the result, so that a JobHandle can decode it."""

    task: Task[..., Any]

    def run_sync(self, job: RunningJob) -> Any:
        return self._encoded(self._call(job))

    async def run_async(self, job: RunningJob) -> Any:
        return self._encoded(await self._call(job))

    def _call(self, job: RunningJob) -> Any:
        return self.task(**self.task.arguments(job.payload, job.headers))

    def _encoded(self, result: Any) -> Any:
        if result is None or inspect.iscoroutine(result):
            return result
        try:
            return encoded(result, self.task._codec)
        except Exception as error:
            refuse_result(error)
