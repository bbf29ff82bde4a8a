"""The Worker of `process`: typed payloads, and results that never cause a retry."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from copy import copy
from dataclasses import dataclass
from typing import Any, NoReturn

from pyspark.sql.types import DataType

from pgbaton._connection.policy import Dsn
from pgbaton._runtime.handlers.coding import Coding, set_payload
from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._runtime.outcomes import NOT_AWAITED, Fail, UnstorableResult
from pgbaton._worker_internals import WorkerInternals
from pgbaton.spark._work.values.payloads import DecimalLoader, Mismatch, typed
from pgbaton.spark._work.values.results import builtin, result_text
from pgbaton.spark._work.values.row_results import rows_as_dicts
from pgbaton.tasks import Task
from pgbaton.worker import Worker


class SparkWorker(Worker):
    """Decodes payloads as `payload_type`. A result that cannot be stored fails its job at once."""

    def __init__(self, dsn: Dsn, *, payload_type: DataType | None = None, **options: Any) -> None:
        super().__init__(dsn, **options)
        internals = WorkerInternals(self)
        internals.customize(
            lambda own: SparkCoding(own.encode, own.decode, payload_type),
            _function_of,
            retry_unstorable=False,
            keep_retry_stacks=True,
            jsonb_loader=internals.settings.jsonb_loader if payload_type is None else DecimalLoader,
        )


def _function_of(task: Task[..., Any]) -> Callable[[RunningJob], Any]:
    call = TaskCall(task)
    return call.run_async if task.is_async else call.run_sync


@dataclass(frozen=True)
class SparkCoding(Coding):
    """The user's `decode` gets the typed payload, and `encode` the handler's own result."""

    payload_type: DataType | None

    @property
    def is_needed(self) -> bool:
        return True

    def result(self, job: RunningJob, result: Any) -> Any:
        if result is None:
            return None
        if inspect.iscoroutine(result):
            result.close()
            raise Fail(NOT_AWAITED)
        try:
            return result_text(result if self.encode is None else self.encode(result))
        except Exception as error:
            self.refuse_result(error)

    def refuse_result(self, error: Exception) -> NoReturn:
        raise UnstorableResult.because(error) from None

    def _decoded(self, job: RunningJob) -> Any:
        if self.payload_type is not None:
            try:
                set_payload(job, typed(job.payload, self.payload_type, "payload"))
            except Mismatch as error:
                raise Fail(f"{error}: correct payload_schema, and retry the job") from None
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
            codec = copy(self.task._codec)
            codec._fallback = lambda value: rows_as_dicts(builtin(value))
            return codec.encode(rows_as_dicts(result))
        except Exception as error:
            raise UnstorableResult.because(error) from None
