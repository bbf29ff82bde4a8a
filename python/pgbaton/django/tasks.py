"""The backend for Django's tasks, and a decorator with pgbaton's additional options."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from contextvars import ContextVar
from copy import copy
from dataclasses import FrozenInstanceError, fields, replace
from datetime import datetime, timedelta
from functools import partial
from importlib import import_module
from inspect import iscoroutinefunction, isfunction
from typing import Any, Concatenate, Literal, Unpack, cast, overload

from asgiref.sync import async_to_sync
from django.conf import settings
from django.core import checks
from django.db import DEFAULT_DB_ALIAS, DatabaseError
from django.tasks import Task, TaskContext, TaskResult, TaskResultStatus
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.base import TaskError
from django.tasks.exceptions import TaskResultDoesNotExist
from django.tasks.signals import task_enqueued, task_finished, task_started
from django.utils import timezone
from django.utils.json import normalize_json
from django.utils.module_loading import import_string

from pgbaton._client.switches import missing_switch
from pgbaton._runtime.handlers.application import post
from pgbaton._runtime.handlers.coding import refuse_result
from pgbaton._runtime.handlers.django_transactions import no_transaction_left
from pgbaton._runtime.handlers.hooks import Failure
from pgbaton._runtime.handlers.offloading import track_offloading, wait_for_offloaded
from pgbaton._runtime.handlers.stacks import task_locator
from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._runtime.outcomes import Fail, Failed, Snooze, of_error
from pgbaton._serde.arguments import DEADLINE, NewJob, checked_iterable, result_value
from pgbaton._util.safe_log import SafeLog
from pgbaton._util.text import quoted
from pgbaton.django._connections import client, migrate_command, problem_of, savepoint
from pgbaton.django._options import (
    DECLARED,
    JOB_ID,
    MIDDLE,
    AllOptions,
    Key,
    OtherOptions,
    TaskFields,
    UsingOptions,
    job_of,
)
from pgbaton.django._results import ending_error, history_of, local, raised_error, stored_error
from pgbaton.errors import InvalidState, UnknownJob
from pgbaton.models import ClaimedJob, JobAttempt, JobInfo, JobState
from pgbaton.schedules import Schedules
from pgbaton.tasks import BadArguments, signature_of
from pgbaton.tasks._options import HANDLER_DEFAULTS

__all__ = ["PgbatonBackend", "PgbatonTask", "task"]


log = SafeLog(logging.getLogger("pgbaton.django"))

UNKNOWN_TASK_DELAY = timedelta(seconds=60)
STATUS = {
    JobState.ACTIVE: TaskResultStatus.RUNNING,
    JobState.CANCELLING: TaskResultStatus.RUNNING,
    JobState.COMPLETED: TaskResultStatus.SUCCESSFUL,
    JobState.FAILED: TaskResultStatus.FAILED,
    JobState.STOPPED: TaskResultStatus.FAILED,
    JobState.UNSCHEDULED: TaskResultStatus.FAILED,
    JobState.UNKNOWN_STOPPED: TaskResultStatus.FAILED,
}
"""The other states are READY."""
_ANNOUNCED: ContextVar[TaskResult[..., Any] | None] = ContextVar("announced", default=None)
"""The result that `task_finished` is being sent for. A success is stored only afterwards, so that
a crash repeats the signal instead of losing it."""


class PgbatonTask[**P, R](TaskFields[P, R]):
    """A Django task with pgbaton's options, which other backends ignore.

    It has an attribute for each option of `task`. Those are frozen, but a test can patch its
    methods, such as `enqueue`.
    """

    def __setattr__(self, name: str, value: Any) -> None:
        self._check_patch(name)
        object.__setattr__(self, name, value)

    def __delattr__(self, name: str) -> None:
        self._check_patch(name)
        object.__delattr__(self, name)

    def _check_patch(self, name: str) -> None:
        if not isfunction(getattr(type(self), name, None)):
            raise FrozenInstanceError(f"cannot assign to field {name!r}")

    def __copy__(self) -> PgbatonTask[P, R]:
        return replace(self)

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickles the name and what `using` changed, since a key may be a lambda."""
        declared = import_string(self.module_path)
        options = {one.name: getattr(self, one.name) for one in fields(self)}
        if not isinstance(declared, PgbatonTask):  # made by a call, so the function pickles
            return partial(type(self), **options), ()
        changes = {name: v for name, v in options.items() if v != getattr(declared, name)}
        return _unpickled, (self.module_path, changes)

    def using(
        self,
        *,
        priority: int | None = None,
        queue_name: str | None = None,
        run_after: datetime | None = None,
        backend: str | None = None,
        singleton_key: Key | None = None,
        tags: Iterable[str] | None = None,
        dedup_id: Key | None = None,
        on_duplicate: str | None = None,
        max_attempts: int | None = None,
        task_dedup_id: Key | None = None,
        tenant: Key | None = None,
        expires_in: timedelta | None = None,
        expires_at: datetime | None = None,
        **options: Unpack[UsingOptions],
    ) -> PgbatonTask[P, R]:
        """The same task with other options for its jobs; None leaves one as it is.

        They are those of `task`, and `run_after`, which replaces a `delay`. A worker reads
        `schedule`, `process`, `timeout`, `memory_limit`, `rules` and `expire_early` from the
        decorator, so they cannot be given here.
        """
        for_worker = ["schedule", *HANDLER_DEFAULTS]
        for name in options:
            if name in for_worker:
                raise TypeError(f"{name} holds for all jobs of a task: pass it to the decorator")
        _check_names(options, without=["takes_context", *for_worker])
        changes = {
            "priority": priority,
            "queue_name": queue_name,
            "run_after": run_after,
            "backend": backend,
            "singleton_key": singleton_key,
            "tags": None if tags is None else tuple(checked_iterable(tags)),
            "dedup_id": dedup_id,
            "on_duplicate": on_duplicate,
            "max_attempts": max_attempts,
            "task_dedup_id": task_dedup_id,
            "tenant": tenant,
            "expires_in": expires_in,
            "expires_at": expires_at,
            **options,
        }
        given: dict[str, Any] = {
            name: value for name, value in changes.items() if value is not None
        }
        if task_dedup_id is not None:
            given.setdefault("dedup_id", None)
        if given.keys() & DEADLINE:  # either form replaces the other
            given = dict.fromkeys(DEADLINE) | given
        if "delay" in given:
            if run_after is not None:
                raise TypeError("pass either run_after or delay")
            given["run_after"] = None
        return replace(self, **given)

    def job(self, /, *args: P.args, **kwargs: P.kwargs) -> NewJob:
        """What `enqueue` would add. Its `dedup_id` is the stored one, which `job_id_of` takes.

        Args:
            *args: the function's positional arguments.
            **kwargs: the function's keyword arguments.

        Returns:
            NewJob: job type, payload and options.

        Raises:
            TypeError: an argument is not a JSON value.
        """
        arguments = cast(list[Any], normalize_json([args, kwargs]))
        return cast(NewJob, job_of(self, *arguments))


@overload
def task[**P, R](function: Callable[P, R], /) -> PgbatonTask[P, R]: ...


@overload
def task[**P, R](
    *, takes_context: Literal[True], **options: Unpack[AllOptions]
) -> Callable[[Callable[Concatenate[TaskContext[Any, Any], P], R]], PgbatonTask[P, R]]: ...


@overload
def task[**P, R](
    *, takes_context: Literal[False] = False, **options: Unpack[AllOptions]
) -> Callable[[Callable[P, R]], PgbatonTask[P, R]]: ...


def task(
    function: Callable[..., Any] | None = None,
    /,
    *,
    priority: int = 0,
    queue_name: str = "default",
    backend: str = "default",
    takes_context: bool = False,
    singleton_key: Key | None = None,
    tags: Iterable[str] = (),
    dedup_id: Callable[..., Any] | None = None,
    on_duplicate: str | None = None,
    max_attempts: int | None = None,
    task_dedup_id: Key | None = None,
    timeout: timedelta | None = None,
    schedule: Schedules = None,
    tenant: Key | None = None,
    expires_in: timedelta | None = None,
    expire_early: bool = False,
    **options: Unpack[OtherOptions],
) -> Any:
    """Django's task decorator, with the options of `pgbaton.task`.

    Args:
        function (Callable): a module-level function.
        priority (int): -100 to 100, larger first; default 0, which is 100 in pgbaton.
        queue_name (str): the destination queue; default `default`.
        backend (str): alias in the setting TASKS; default `default`.
        takes_context (bool): whether it is given a TaskContext first, as `context`.
        singleton_key (Name | Callable): the ordering key in a FIFO queue: a name, or a function of
            the task arguments that it names, as in `lambda order_id: order_id`.
        tags (Iterable[str]): workers can filter by them; default none.
        dedup_id (Callable): computes an id from the task arguments that it names; a second call
            with the same id adds no job. Default none.
        on_duplicate (str): how to handle such a second call: error, skip for the earlier job, or
            replace to take its place; default error.
        max_attempts (int): maximum attempts; default the queue's.
        task_dedup_id (Name | Callable): like dedup_id, which all tasks of a queue share, but scoped
            to this task; default none.
        timeout (timedelta): how long an attempt may run; default the worker's.
        schedule (str | timedelta | Schedule | list[Schedule]): when workers enqueue it, by
            default in TIME_ZONE; default never.
        tenant (Name | Callable): whose job it is, given like singleton_key; default none.
        expires_in (timedelta): no attempt starts later than this after the job is due; default
            none.
        expire_early (bool): end a job at once if its next attempt is not due before its deadline;
            default false, unless the worker's options say so.
        **options: `process`, `memory_limit`, `rules` and the other JobOptions, as for
            `pgbaton.task`. The rules are added to the worker's, and `after` takes ids of results.

    Returns:
        PgbatonTask: the task.

    Raises:
        InvalidTask: the backend refuses it.
        TypeError: an option is unknown, or a value has the wrong type.
        ValueError: it has a memory_limit without process.
    """
    _check_names(options, without=["run_after"])

    def declare(function: Callable[..., Any]) -> PgbatonTask[..., Any]:
        return PgbatonTask(
            func=function,
            priority=priority,
            queue_name=queue_name,
            backend=backend,
            takes_context=takes_context,
            run_after=None,
            singleton_key=singleton_key,
            tags=tuple(checked_iterable(tags)),
            dedup_id=dedup_id,
            on_duplicate=on_duplicate,
            max_attempts=max_attempts,
            task_dedup_id=task_dedup_id,
            timeout=timeout,
            schedule=schedule,
            tenant=tenant,
            expires_in=expires_in,
            expire_early=expire_early,
            **cast(dict[str, Any], options),
        )

    return declare if function is None else declare(function)


def _check_names(options: Iterable[str], without: Sequence[str]) -> None:
    known = [one.name for one in fields(TaskFields) if one.name not in ("func", *without)]
    for name in options:
        if name not in known:
            raise TypeError(f"there is no option {quoted(name)}: pass some of {', '.join(known)}")


class PgbatonBackend(BaseTaskBackend):
    """Runs Django's tasks with pgbaton.

    In OPTIONS of the setting TASKS: `database`, the alias of the database with the jobs (default
    `default`), and `queues`, each queue's arguments of `create_queue`, which `migrate` applies,
    for example `{"orders": {"policy": "fifo", "max_attempts": 5}}`, and `fifo_mode` and
    `tenant_mode`, as for `set_fifo_mode` and `set_tenant_mode`; `worker`, a function, or its
    dotted name, that is given the `Worker` of `pgbaton_worker` before it runs; `worker_options`,
    keyword arguments of that `Worker`, and `timeout`, `rules` and `expire_early` of its handlers;
    and `page`, the address of the dashboard (`pgbaton serve`), which the admin links to.
    """

    task_class = PgbatonTask
    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self.database: str = self.options.get("database", DEFAULT_DB_ALIAS)

    def enqueue[**P, R](
        self, task: Task[P, R], args: Sequence[Any], kwargs: Mapping[str, Any]
    ) -> TaskResult[P, R]:
        """Adds a job on Django's connection: in a `transaction.atomic` block it commits or rolls
        back with the rest of the block.

        Raises:
            InvalidTask: the backend refuses the task.
            InvalidState: the queue would ignore the task's key or tenant.
            UnknownQueue, KeyRequired, DuplicateJob, TooManyLanes, PayloadTooLarge: as enqueue_job.
            TypeError: an argument is not a JSON value.
        """
        self.validate_task(task)
        result = self._result(task, args=args, kwargs=kwargs, enqueued_at=timezone.now())
        job = job_of(task, result.args, result.kwargs)
        try:
            id = client(self.database).enqueue_job(task.queue_name, **job)
        except InvalidState as error:
            if function := missing_switch(error):
                error.add_note(self._remedy(task.queue_name, function.removeprefix("set_")))
            raise
        object.__setattr__(result, "id", str(id))
        task_enqueued.send(type(self), task_result=result)
        return result

    def _remedy(self, queue: str, mode: str) -> str:
        return (
            f"In TASKS[{self.alias!r}]['OPTIONS']['queues'][{queue!r}], set {mode!r} to True, or to"
            f" False for labels. Then run {migrate_command(self.database)}."
        )

    def get_result(self, result_id: str) -> TaskResult[..., Any]:
        """The status of a job, with the error and traceback of each of its attempts.

        Raises:
            TaskResultDoesNotExist: there is no such job, it is older than the retention of its
                queue, or it is not a task of this project.
        """
        job, attempts = self._look_up(result_id)
        if job is None or not is_call(job.payload):
            raise TaskResultDoesNotExist(result_id)
        try:
            task = self._task(job.job_type)
        except (ImportError, Fail) as error:
            raise TaskResultDoesNotExist(f"{quoted(result_id)}: {error}") from error
        history, finished_at = history_of(attempts), job.finished_at
        if job.state is JobState.FAILED and attempts:
            finished_at = finished_at or attempts[-1].ended_at
        result = self._result(
            self._as_enqueued(task, job, has_failed=bool(history["errors"])),
            id=str(job.id),
            status=STATUS.get(job.state, TaskResultStatus.READY),
            enqueued_at=local(job.created_at),
            finished_at=local(finished_at),
            args=job.payload["args"],
            kwargs=job.payload["kwargs"],
            **history,
        )
        if result.status == TaskResultStatus.FAILED and (
            ending := ending_error(job, has_errors=bool(result.errors))
        ):
            result.errors.append(ending)
        object.__setattr__(result, "_return_value", job.result)
        return _as_announced(result)

    def check(self, **kwargs: Any) -> list[checks.CheckMessage]:
        """For `manage.py check`."""
        found: list[checks.CheckMessage] = [*super().check(**kwargs)]
        if problem := problem_of(self.database):
            found.append(checks.Error(problem, hint="OPTIONS['database'] of TASKS names it."))
        if unknown := self.options.keys() - {
            "database",
            "page",
            "queues",
            "worker",
            "worker_options",
        }:
            found.append(checks.Error(f"OPTIONS of TASKS[{self.alias!r}] has {sorted(unknown)}"))
        if "pgbaton.django" not in settings.INSTALLED_APPS:
            found.append(
                checks.Warning(
                    "pgbaton.django is not in INSTALLED_APPS: migrate does not install pgbaton"
                )
            )
        return found

    def run(self, job: ClaimedJob) -> Any:
        """Runs the task that a job stands for; the handler of a worker.

        Raises:
            Fail: the job does not belong to a task.
            Snooze: this release has no such task; the job waits for a worker that has it.
            ImportError: the task's module cannot be imported.
        """
        try:
            return self._attempt(job)
        except BaseException as error:
            if is_final(job, error):
                self._send_failed(job, raised_error(error))
            raise

    def _attempt(self, job: ClaimedJob) -> Any:
        """`run` for a worker that has the hook `_on_failed_for_good`."""
        if is_unknown(job.job_type):
            log.warning("job %s is deferred: this release has no task %s", job.id, job.job_type)
            seconds = UNKNOWN_TASK_DELAY.total_seconds()
            if isinstance(job, RunningJob) and job._run.link.decline_type(job, seconds):
                raise Snooze(timedelta(0))  # this worker waits instead of the job
            raise Snooze(UNKNOWN_TASK_DELAY)
        result = self._running(job)
        context = [TaskContext(task_result=result)] if result.task.takes_context else []
        with no_transaction_left():  # before success is announced
            task_started.send_robust(sender=type(self), task_result=result)
            returned = _call_of(result.task, job)(*context, *result.args, **result.kwargs)
        try:  # what cannot be stored fails before success is announced
            returned = normalize_json(returned)
            result_value(returned)
        except Exception as error:
            refuse_result(error)
        if not (isinstance(job, RunningJob) and (job._run.is_lost or job._run.has_seen_cancel)):
            object.__setattr__(result, "_return_value", returned)
            self._finish(result, TaskResultStatus.SUCCESSFUL)
        return returned

    def _check_arguments(self, job: ClaimedJob) -> None:
        """Raises BadArguments if this release has no such task, or it does not take the payload."""
        if is_unknown(job.job_type):
            raise BadArguments(f"this release has no task {job.job_type}")
        task = self._task(job.job_type)
        context = [None] * task.takes_context
        try:
            signature_of(task.func).bind(*context, *job.payload["args"], **job.payload["kwargs"])
        except TypeError as error:
            raise BadArguments(f"{job.job_type}: {error}") from error

    def _on_failed_for_good(self, failure: Failure) -> None:
        """The server decides what is final, also after a timeout or a lost lease."""
        error, task = failure.error, DECLARED.get(failure.job.job_type)
        # An exception from another process has lost its traceback.
        report = failure.stack if task and task.process else None
        if error is None:
            self._send_failed(failure.job, stored_error(failure.message, report))
            return
        described, stack = raised_error(error, report), error.__traceback__
        try:
            raise error  # Django's own receiver logs sys.exc_info()
        except BaseException:
            error.__traceback__ = stack
            self._send_failed(failure.job, described)

    def _send_failed(self, job: ClaimedJob, error: TaskError) -> None:
        with suppress(ImportError, Fail):  # no task, so no TaskResult
            result = self._running(job)
            result.errors.append(error)
            self._finish(result, TaskResultStatus.FAILED)

    def _running(self, job: ClaimedJob) -> TaskResult[..., Any]:
        task = self._task(job.job_type)
        if not is_call(job.payload):
            raise Fail("the payload of a task must be an object with args and kwargs")
        worker_id = job.worker_id if isinstance(job, RunningJob) else ""
        current = JobAttempt(job.attempt, "running", job.claimed_at, None, worker_id, None, None)
        history = history_of([*self._earlier_attempts(job), current])
        history["worker_ids"][:0] = [""] * (job.attempt - len(history["worker_ids"]))
        return self._result(
            self._as_enqueued(task, job, has_failed=job.attempt > 1),
            id=str(job.id),
            status=TaskResultStatus.RUNNING,
            enqueued_at=local(job.created_at),
            args=job.payload["args"],
            kwargs=job.payload["kwargs"],
            **history,
        )

    def _earlier_attempts(self, job: ClaimedJob) -> list[JobAttempt]:
        """Empty if they cannot be read, as without pgbaton_monitor: the task runs all the same."""
        if job.attempt > 1:
            with suppress(DatabaseError), savepoint(self.database):
                attempts = client(self.database).job_attempts(job.id, 1000)
                return [one for one in reversed(attempts) if one.attempt < job.attempt]
        return []

    def _finish(self, result: TaskResult[..., Any], status: TaskResultStatus) -> None:
        object.__setattr__(result, "status", status)
        object.__setattr__(result, "finished_at", timezone.now())
        token = _ANNOUNCED.set(copy(result))  # `refresh` overwrites the original
        try:
            task_finished.send_robust(sender=type(self), task_result=result)
        finally:
            _ANNOUNCED.reset(token)

    def _result[**P, R](self, task: Task[P, R], **known: Any) -> TaskResult[P, R]:
        return TaskResult(
            **{**UNKNOWN, "errors": [], "worker_ids": [], **known}, task=task, backend=self.alias
        )

    def _task(self, path: str) -> Task[..., Any]:
        """Accepts only tasks, so that a job cannot call an arbitrary importable function."""
        found = import_string(path)
        if not isinstance(found, Task):
            raise Fail(f"{path} is not a task")
        return found

    def _look_up(self, result_id: str) -> tuple[JobInfo | None, list[JobAttempt]]:
        """A job and its attempts, oldest first."""
        if not JOB_ID.fullmatch(str(result_id)):
            return None, []
        ours, id = client(self.database), int(result_id)
        try:
            # A job that does not exist must not break the caller's transaction.
            with savepoint(self.database):
                return ours.get_job(id), ours.job_attempts(id, 1000)[::-1]
        except UnknownJob:
            return None, []

    def _as_enqueued[**P, R](
        self, task: Task[P, R], job: JobInfo | ClaimedJob, has_failed: bool
    ) -> Task[P, R]:
        """After a failure, run_at is the time of the retry. A debounce excludes a run_after."""
        has_own_time = not (has_failed or getattr(task, "debounce", None))
        options: dict[str, Any] = {
            "priority": max(-100, min(100, job.priority - MIDDLE)),
            "run_after": local(job.run_at) if has_own_time else None,
        }
        if not self.queues or job.queue in self.queues:
            options |= {"backend": self.alias, "queue_name": job.queue}
        return replace(task, **options)


UNKNOWN: Mapping[str, Any] = {
    "id": "",
    "status": TaskResultStatus.READY,
    "started_at": None,
    "finished_at": None,
    "last_attempted_at": None,
}


def _as_announced(stored: TaskResult[..., Any]) -> TaskResult[..., Any]:
    """In a receiver of `task_finished`, a task that has just finished must not be RUNNING again."""
    announced = _ANNOUNCED.get()
    if announced is None or stored.status != TaskResultStatus.RUNNING:
        return stored
    is_same = all(
        getattr(announced, name) == getattr(stored, name) for name in ("backend", "id", "attempts")
    )
    return copy(announced) if is_same else stored


def is_call(payload: Any) -> bool:
    return (
        isinstance(payload, dict)
        and isinstance(payload.get("args"), list)
        and isinstance(payload.get("kwargs"), dict)
    )


def is_final(job: ClaimedJob, error: BaseException) -> bool:
    if not isinstance(outcome := of_error(error), Failed):
        return False
    if outcome.is_permanent:
        return True
    return job.max_attempts is not None and job.attempt >= job.max_attempts


def _call_of(task: Task[..., Any], job: ClaimedJob) -> Callable[..., Any]:
    """An async task runs in another thread's loop, where the worker must find and cancel it."""
    if not (isinstance(job, RunningJob) and iscoroutinefunction(task.func)):
        return task.call

    async def call(*args: Any, **kwargs: Any) -> Any:
        run, current = job._run, asyncio.current_task()
        assert current is not None
        if run.locate:
            run.locate = task_locator()
        track_offloading(current.get_loop())
        run.task = current
        run.interrupt = partial(post, current.get_loop(), run.cancel_task)
        try:
            job.raise_if_cancelled()  # asked to stop before there was anything to cancel
            return await task.acall(*args, **kwargs)
        except asyncio.CancelledError:
            job.raise_if_cancelled()
            raise
        finally:
            run.interrupt = None
            run.has_seen_cancel |= run.is_task_cancelled
            await wait_for_offloaded(run)

    return async_to_sync(call)


def is_unknown(path: str) -> bool:
    """Whether this release lacks the name, as opposed to failing to import its module."""
    module, _, name = path.rpartition(".")
    if not module or module.startswith("."):
        return False
    try:
        return not hasattr(import_module(module), name)
    except ModuleNotFoundError as error:
        if not f"{module}.".startswith(f"{error.name}."):
            raise
        return True


def _unpickled(path: str, changes: dict[str, Any]) -> Any:
    return replace(import_string(path), **changes)
