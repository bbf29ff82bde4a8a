"""The options that the plain task decorator and Django's have in common, and their checks."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from datetime import timedelta
from typing import Any, Final, TypedDict

from pgbaton._runtime.outcomes import Rules, check_rules
from pgbaton._serde.arguments import (
    OptionsWithoutHeaders,
    argument,
    check_boolean,
    check_duration,
    check_options,
    integer,
)

type Headers = Mapping[str, str] | Callable[..., Mapping[str, str] | None]


class TaskOptions(OptionsWithoutHeaders, total=False):
    """The job options of a plain task."""

    headers: Headers | None


class HandlerOptions(TypedDict, total=False):
    """How a worker runs a task. These are the options of `Worker.handler`."""

    process: bool
    timeout: timedelta | None
    memory_limit: int | None
    rules: Rules | None
    expire_early: bool


HANDLER_DEFAULTS: Final[Mapping[str, Any]] = {
    name: False if name in ("process", "expire_early") else None
    for name in HandlerOptions.__annotations__
}


def check_handler_options(options: HandlerOptions) -> None:
    """Raises TypeError for a value of the wrong type."""
    integer(options.get("memory_limit"))
    with argument("timeout"):
        check_duration(options.get("timeout"))
    check_rules(options.get("rules"))
    with argument("process"):
        check_boolean(options.get("process", False))
    with argument("expire_early"):
        check_boolean(options.get("expire_early", False))


def checked_job_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Validates a task's job options. Iterators become tuples, since each job reads them again."""
    kept = {name: tuple(v) if isinstance(v, Iterator) else v for name, v in options.items()}
    check_options({**kept, "headers": None} if callable(kept.get("headers")) else kept)
    return kept
