"""The options of a Django task, and the job that a call with them becomes."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, cast

from django.tasks import Task
from django.utils import timezone
from django.utils.module_loading import import_string

from pgbaton._runtime.outcomes import Rules
from pgbaton._serde.arguments import (
    JobOptions,
    Name,
    SharedOptions,
    SingleJob,
    argument,
    check_duration,
    check_function,
    checked_ids,
    id_as_text,
    with_tenant,
    wrong_type,
)
from pgbaton._util.text import quoted
from pgbaton.schedules import Schedules, schedules_of
from pgbaton.tasks import computed_headers, computed_key, names_for, scoped, signature_of
from pgbaton.tasks._options import (
    HANDLER_DEFAULTS,
    HandlerOptions,
    Headers,
    check_handler_options,
    checked_job_options,
)
from pgbaton.worker import check_process

Key = Name | Callable[..., Any]

if TYPE_CHECKING:
    TaskOf = Task
else:

    class TaskOf:
        """Django's Task is generic only for type checkers."""

        def __class_getitem__(cls, _: object) -> type[Task]:
            return Task


MIDDLE = 100
"""The pgbaton priority that corresponds to Django's 0."""
JOB_ID = re.compile("[0-9]{1,18}")
JOB_OPTIONS = tuple(
    name for name in JobOptions.__annotations__ if name not in ("priority", "run_at")
)
"""Django has its own `priority` and `run_after`."""
DECLARED: dict[str, TaskFields[..., Any]] = {}
"""Tasks with a schedule or handler options, which a worker must know at its start."""
LIMITED: set[str] = set()
"""The paths of the tasks that have had max_attempts, from their decorator or from `using`."""


class UsingOptions(SharedOptions, total=False):
    """The options that `using` does not name."""

    headers: Headers | None
    after: Iterable[int | str]


class OtherOptions(UsingOptions, total=False):
    """The options that `task` does not name."""

    expires_at: datetime | None
    process: bool
    memory_limit: int | None
    rules: Rules | None


class AllOptions(UsingOptions, HandlerOptions, total=False):
    """The options of `task`, except for `takes_context`."""

    priority: int
    queue_name: str
    backend: str
    singleton_key: Key | None
    tags: Iterable[str]
    dedup_id: Callable[..., Any] | None
    on_duplicate: str | None
    max_attempts: int | None
    task_dedup_id: Key | None
    schedule: Schedules
    tenant: Key | None
    expires_in: timedelta | None
    expires_at: datetime | None


def _with_plain_options[Kind: type](cls: Kind) -> Kind:
    """Adds a field for each option of a plain task that the class does not declare.

    They must be fields, because Django's own decorator and `using` pass them to the constructor.
    """
    for name, default in {**dict.fromkeys(JOB_OPTIONS), **HANDLER_DEFAULTS}.items():
        if name not in cls.__annotations__:
            cls.__annotations__[name] = "Any"
            setattr(cls, name, field(default=default, hash=False))
    return cls


@dataclass(frozen=True, kw_only=True)
@_with_plain_options
class TaskFields[**P, R](TaskOf[P, R]):
    """The data of a PgbatonTask."""

    singleton_key: Key | None = None
    tags: tuple[str, ...] = ()
    dedup_id: Key | None = None
    on_duplicate: str | None = None
    max_attempts: int | None = None
    task_dedup_id: Key | None = None
    timeout: timedelta | None = None
    schedule: Schedules = field(default=None, hash=False)
    tenant: Key | None = None
    expires_in: timedelta | None = None
    expires_at: datetime | None = None
    expire_early: bool = False
    process: bool = False
    headers: Headers | None = field(default=None, hash=False)
    after: tuple[int | str, ...] | None = None

    def __post_init__(self) -> None:
        """Validates the options now instead of at the first enqueue."""
        super().__post_init__()
        for option in ("singleton_key", "dedup_id", "task_dedup_id", "tenant"):
            key = id_as_text(getattr(self, option))
            if key is not None and not isinstance(key, str):
                with argument(option):
                    check_function(key, "a str, an int, a UUID, or one of the arguments")
                names_for(key, signature_of(self.func).parameters, f"the {option} of {self.name}")
        if callable(self.headers):
            names_for(self.headers, signature_of(self.func).parameters, _headers_of(self))
        with argument("expires_in"):
            check_duration(self.expires_in)
        with argument("expires_at"):
            if not isinstance(self.expires_at, datetime | None):
                raise wrong_type(self.expires_at, "an instant", "a datetime")
        for name, value in _given(self, [*SharedOptions.__annotations__, "headers"]).items():
            with argument(name):
                object.__setattr__(self, name, checked_job_options({name: value})[name])
        if self.after is not None:
            with argument("after"):
                object.__setattr__(self, "after", _result_ids(self.after))
        if options := handler_options(self):
            check_handler_options(cast(HandlerOptions, options))
            check_process(self.process, options.get("memory_limit"), options.get("rules"))
        if schedules_of(self.schedule) or options:
            DECLARED.setdefault(self.module_path, self)  # not the copies that `using` makes
        if self.max_attempts is not None:
            LIMITED.add(self.module_path)


def declared_attempts(path: str) -> int | None:
    """The max_attempts in the decorator of the task at this path, if there is one."""
    try:
        task = import_string(path)
    except ImportError:
        return None
    return task.max_attempts if isinstance(task, TaskFields) else None


def handler_options(task: TaskFields[..., Any]) -> dict[str, Any]:
    """The options of `Worker.handler` that the task sets."""
    values = {name: getattr(task, name) for name in HANDLER_DEFAULTS}
    return {name: value for name, value in values.items() if value != HANDLER_DEFAULTS[name]}


def job_of(task: Task[..., Any], args: Sequence[Any], kwargs: Mapping[str, Any]) -> SingleJob:
    """The job to enqueue for a call of a task. The arguments are JSON values."""
    job = SingleJob(
        payload={"args": args, "kwargs": kwargs},
        job_type=task.module_path,
        priority=MIDDLE + task.priority,
        run_at=_aware(task.run_after),
    )
    if not isinstance(task, TaskFields):
        return job
    job.update(cast(SingleJob, _given(task, JOB_OPTIONS)))
    job["singleton_key"] = _key("singleton_key", task, args, kwargs)
    job["tags"] = with_tenant(task.tags, _key("tenant", task, args, kwargs)) or ()
    job["dedup_id"] = _key("dedup_id", task, args, kwargs)
    if task.dedup_id is None:
        job["dedup_id"] = scoped(task.module_path, _key("task_dedup_id", task, args, kwargs))
    job["max_attempts"] = task.max_attempts
    job["expires_in"], job["expires_at"] = task.expires_in, _aware(task.expires_at)
    if task.run_after is not None:
        job.pop("delay", None)
    if task.after is not None:
        job["after"] = [_job_id(result_id) for result_id in task.after]
    if callable(task.headers):
        given, what = _by_name(task, args, kwargs), _headers_of(task)
        names = names_for(task.headers, given, what)
        job["headers"] = computed_headers(task.headers, names, given, what)
    return job


def _given(task: TaskFields[..., Any], names: Iterable[str]) -> dict[str, Any]:
    return {name: value for name in names if (value := getattr(task, name)) is not None}


def _headers_of(task: Task[..., Any]) -> str:
    return f"the headers of {task.name}"


def _result_ids(given: Iterable[Any]) -> tuple[int | str, ...]:
    """Accepts any text, since the ids of other backends are no numbers."""
    ids = tuple(checked_ids(given))
    for one in ids:
        if not isinstance(one, int | str):
            raise wrong_type(one, "an id", "result.id")
    return ids


def _job_id(result_id: int | str) -> int:
    if isinstance(result_id, str) and not JOB_ID.fullmatch(result_id):
        raise ValueError(f"after: {quoted(result_id)} is not the id of a task of this backend")
    return int(result_id)


def _key(
    option: str, task: Task[..., Any], args: Sequence[Any], kwargs: Mapping[str, Any]
) -> str | None:
    """Returns a name as text, or calls a function with the arguments that it names."""
    key = id_as_text(getattr(task, option))
    if key is None or isinstance(key, str):
        return key
    given, what = _by_name(task, args, kwargs), f"the {option} of {task.name}"
    return computed_key(key, names_for(key, given, what), given, what)


def _by_name(
    task: Task[..., Any], args: Sequence[Any], kwargs: Mapping[str, Any]
) -> Mapping[str, Any]:
    context = [None] if task.takes_context else []
    bound = signature_of(task.func).bind(*context, *args, **kwargs)
    bound.apply_defaults()
    return bound.arguments


def _aware(instant: datetime | None) -> datetime | None:
    if instant is None or timezone.is_aware(instant):
        return instant
    return timezone.make_aware(instant)
