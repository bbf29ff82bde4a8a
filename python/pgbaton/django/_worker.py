"""Runs the tasks of a backend."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, cast

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS, close_old_connections, connections
from django.tasks import task_backends
from django.tasks.exceptions import InvalidTaskBackend
from django.utils.json import normalize_json
from django.utils.module_loading import autodiscover_modules, import_string

from pgbaton._runtime.handlers.hooks import Failure
from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._serde.arguments import argument
from pgbaton._util.safe_log import SafeLog
from pgbaton.django._connections import (
    close_connections,
    dsn_of,
    migrate_command,
    pool_sizes,
    problem_of,
)
from pgbaton.django._options import (
    DECLARED,
    LIMITED,
    TaskFields,
    declared_attempts,
    handler_options,
    job_of,
)
from pgbaton.django._queues import queues_of
from pgbaton.django.tasks import PgbatonBackend, is_unknown
from pgbaton.schedules import add_timer, schedules_of
from pgbaton.tasks import signature_of
from pgbaton.worker import Worker
from pgbaton.worker._internals import WorkerInternals

log = SafeLog(logging.getLogger("pgbaton.django"))

FOR_ALL_TASKS = ("timeout", "rules", "expire_early")
"""The handler options that `worker_options` may give."""


def make_worker(
    backend: str = "default",
    queues: Iterable[str] | None = None,
    *,
    closes_connections: bool = True,
    **options: Any,
) -> Worker:
    """A worker for the queues of a backend; `options` override its `worker_options`.

    Raises:
        ValueError: the backend is not pgbaton's, its database is not PostgreSQL, it does not have
            such a queue, or names none, or `worker` of its OPTIONS is no function.
    """
    ours = backend_of(backend)
    if problem := problem_of(ours.database):
        raise ValueError(problem)
    wanted = sorted(set(queues or ours.queues))
    if not wanted:
        raise ValueError(
            f"QUEUES of the backend {backend!r} is empty, which allows any: name the queues"
        )
    if ours.queues and (unknown := set(wanted) - ours.queues):
        raise ValueError(f"QUEUES of the backend {backend!r} does not have {sorted(unknown)}")
    configured = dict(ours.options.get("worker_options", {}))
    if own := configured.get("queue_capacity"):  # the settings serve workers of any queues
        configured["queue_capacity"] = {
            queue: n for queue, n in own.items() if queue in wanted or not queues
        }
    options = {"dsn": dsn_of(ours.database), **configured, **options}
    if options.get("create_queues") and any(map(queues_of(ours.database).get, wanted)):
        raise ValueError(
            "create_queues would ignore the queues' options in TASKS: leave it out, since"
            f" {migrate_command(ours.database)} creates them"
        )
    for_all = {name: options.pop(name) for name in FOR_ALL_TASKS if name in options}
    if closes_connections:
        _fit_to_pool(options, wanted)
    worker = Worker(**options)
    if closes_connections:
        worker.around(close_connections)
        # Connections that Django keeps open would prevent dropping a test database.
        WorkerInternals(worker).hooks.at_thread_end.append(connections.close_all)

    prepare = _preparation(ours)
    autodiscover_modules("tasks")
    declared = dict(DECLARED)
    limits = {path: most for path in list(LIMITED) if (most := declared_attempts(path))}

    # Async tasks run in a thread too, where sync_to_async uses the same connection.
    def run(job: RunningJob) -> object:
        if job.job_type not in declared:
            _refuse_if_declared_late(job.job_type)
        if job.job_type not in limits and (most := declared_attempts(job.job_type)):
            WorkerInternals(worker).limit_attempts_of(job, most)
        try:
            return ours._attempt(job)
        finally:
            if job.job_type in DECLARED and job.job_type not in declared:
                log.warning(
                    "the timeout and schedule of %s are ignored%s: import it in an app's tasks.py",
                    job.job_type,
                    ", as is expire_early" * DECLARED[job.job_type].expire_early,
                )

    @worker.on_failed_for_good
    def send_task_finished(failure: Failure) -> None:
        try:
            ours._on_failed_for_good(failure)
        finally:
            if closes_connections:
                close_old_connections()

    def send_expired(failure: Failure) -> None:
        message = f"TimeoutError: the task expired. Its last run ended with: {failure.message}"
        send_task_finished(replace(failure, message=message))

    WorkerInternals(worker).hooks.after_expiry.append(send_expired)
    for queue in wanted:
        worker.handler(queue, **for_all)(run)
        for path, most in limits.items():
            WorkerInternals(worker).limit_attempts(queue, path, most)
        for path, task in declared.items():
            if own := handler_options(task):
                own["rules"] = {**(for_all.get("rules") or {}), **own.get("rules", {})}
                with argument(path):
                    register = worker.handler(queue, path, **for_all | own)
                register(InProcess(backend).run if task.process else run)
            if (task.backend, task.queue_name) == (backend, queue):
                _add_schedules(worker, task)
        WorkerInternals(worker).check_arguments_with(queue, ours._check_arguments)
    if prepare:
        prepare(worker)
    return worker


@dataclass(frozen=True)
class InProcess:
    """The handler of tasks with `process`. It names its backend, whose options may not pickle."""

    backend: str

    def run(self, job: RunningJob) -> object:
        _import_tasks_once()
        return backend_of(self.backend)._attempt(job)


@cache
def _import_tasks_once() -> None:
    """As the worker does, since these modules may connect receivers of the tasks' signals."""
    autodiscover_modules("tasks")


def _refuse_if_declared_late(path: str) -> None:
    """Without its process or rules, a task could crash the worker, or repeat what it must not."""
    if is_unknown(path) or path not in DECLARED:  # the first check imports its module
        return
    if missed := sorted(handler_options(DECLARED[path]).keys() - {"timeout", "expire_early"}):
        raise ImproperlyConfigured(
            f"{path} has {' and '.join(missed)}, which a worker must know at its start: import it"
            " in an app's tasks.py"
        )


def _add_schedules(worker: Worker, task: TaskFields[..., Any]) -> None:
    timers = WorkerInternals(worker).hooks.timers
    for schedule in schedules_of(task.schedule):
        with argument(f"the schedule of {task.module_path}"):
            arguments = cast(dict[str, Any], normalize_json(schedule.arguments))
            signature_of(task.func).bind(*[None] * task.takes_context, **arguments)
        add_timer(
            timers, task.queue_name, schedule, job_of(task, [], arguments), settings.TIME_ZONE
        )


def _fit_to_pool(options: dict[str, Any], queues: list[str]) -> None:
    """Each running task may hold a connection; more tasks would fail waiting for one."""
    if not (sizes := pool_sizes()):
        return
    alias, size = min(sizes.items(), key=lambda pool: pool[1])
    own = options.get("queue_capacity") or {}
    left, has_others = size - sum(own.values()), any(queue not in own for queue in queues)
    if left < has_others:
        raise ValueError(f"queue_capacity needs more than the {size} connections of Django's pool")
    if not has_others:
        return
    if "capacity" not in options:
        default = signature_of(Worker).parameters["capacity"].default
        options["capacity"] = min(left, default)
        if left < default and size != sizes.get(DEFAULT_DB_ALIAS):
            log.warning(
                "the pool of the database %r lowers the capacity to %s: pass --capacity if tasks do"
                " not use that database",
                alias,
                left,
            )
    elif options["capacity"] > left:
        log.warning(
            "capacity %s exceeds the %s connections of Django's pool: tasks may time out"
            " waiting for one, if they use the database %r",
            options["capacity"],
            left,
            alias,
        )


def _preparation(backend: PgbatonBackend) -> Callable[[Worker], object] | None:
    """The project's function that configures a worker before it runs, for example to add hooks."""
    found = named = backend.options.get("worker")
    if isinstance(named, str):
        try:
            found = import_string(named)
        except ImportError as error:
            raise ValueError(f"'worker' in OPTIONS of {backend.alias!r}: {error}") from error
    if found is None or callable(found):
        return found
    raise ValueError(
        f"'worker' in OPTIONS of {backend.alias!r} is {named!r}: pass a function that takes a"
        " Worker, or its dotted name"
    )


def backend_of(alias: str) -> PgbatonBackend:
    try:
        backend = task_backends[alias]
    except InvalidTaskBackend as error:
        raise ValueError(str(error)) from error
    if not isinstance(backend, PgbatonBackend):
        raise ValueError(f"the backend {alias!r} of the setting TASKS is not PgbatonBackend")
    return backend
