"""What the commands that change settings share: --reset, and the report of the stored values."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from datetime import timedelta
from typing import Annotated

import typer
from psycopg.errors import InsufficientPrivilege

from pgbaton.cli._io import print_done, print_unchanged
from pgbaton.cli._text import duration
from pgbaton.errors import NotPermitted

Reset = Annotated[
    list[str] | None,
    typer.Option(metavar="OPTION", help="Return this option, or all, to its default; repeatable."),
]


def argument_names(context: typer.Context, words: Iterable[str] | None) -> list[str]:
    """The arguments for options that are named without dashes. The server refuses other words."""
    names = {option: one.name for one in context.command.params for option in one.opts}
    return [names.get(f"--{word}") or word for word in words or ()]


def readable[T](read: Callable[[], list[T]]) -> list[T]:
    """No rows for a role that may change a setting but not list it."""
    try:
        return read()
    except InsufficientPrivilege, NotPermitted:
        return []


def stored_values(rows: Iterable[object], names: Iterable[str]) -> str:
    """For example ": lease 5m, max_attempts 3", or nothing."""
    said = ", ".join(f"{name} {_text(getattr(row, name))}" for row in rows for name in names)
    return said and f": {said}"


def report(queue: str, is_changed: bool, what: str, values: str, as_json: bool) -> None:
    if is_changed:
        print_done({"queue": queue}, f"queue {queue} has new {what}{values}", as_json)
    else:
        print_unchanged({"queue": queue}, f"queue {queue} already has these {what}", as_json)


def _text(value: object) -> str:
    if isinstance(value, list):
        return f"[{', '.join(map(_text, value))}]"
    if isinstance(value, timedelta):
        return duration(value)
    return "none" if value is None else str(value)
