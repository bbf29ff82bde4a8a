"""How a command fails: one sentence, a hint, an exit code; never a traceback."""

from __future__ import annotations

import errno
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache, wraps
from typing import NoReturn

import psycopg
import typer
lazy from rich.console import Console

from pgbaton._assemble import SourceError
from pgbaton._connection.dsn import resolve
from pgbaton._util.extras import MissingExtra
from pgbaton._util.text import printable, sentence
from pgbaton.cli._hints import NO_DATABASE, hint_of
from pgbaton.install import InstallError
lazy from pgbaton.embedded import ServerError

FAILED = 1
USAGE = 2
UNHEALTHY = 3


@cache
def notes() -> Console:
    """The stderr console."""
    return Console(stderr=True, highlight=False, markup=False, emoji=False, soft_wrap=True)


def one_sentence_errors[**P](command: Callable[P, None]) -> Callable[P, None]:
    """Turns the errors a user can cause into a sentence on stderr and exit code 1."""

    @wraps(command)
    def run(*args: P.args, **kwargs: P.kwargs) -> None:
        try:
            if isinstance(dsn := kwargs.get("dsn"), str):
                kwargs["dsn"] = resolve(dsn)
            command(*args, **kwargs)
        except typer.BadParameter as error:
            error.message = printable(error.message)
            raise
        except typer.Exit, BrokenPipeError:  # the reader may close the pipe, as `head` does
            raise
        except psycopg.Error as error:
            is_lost = isinstance(error, psycopg.OperationalError) and error.sqlstate is None
            is_unnamed = is_lost and kwargs.get("dsn") == ""
            fail(sentence(error), NO_DATABASE if is_unnamed else hint_of(error))
        except (InstallError, MissingExtra, OSError, ServerError, SourceError, ValueError) as error:
            fail(str(error))

    return run


@contextmanager
def hint_at_database(dsn: object) -> Iterator[None]:
    """Adds a hint to connection errors: without a DSN, libpq tried its default address."""
    try:
        yield
    except psycopg.OperationalError as error:
        if dsn or resolve("") or error.sqlstate is not None:
            raise
        fail(sentence(error), NO_DATABASE)


def fail(message: str, hint: str | None = None, code: int = FAILED) -> NoReturn:
    """Exits with an error message."""
    say(f"pgbaton: {message}", style="red")
    if hint:
        say(f"hint: {hint}")
    raise typer.Exit(code)


def say(message: str, style: str | None = None) -> None:
    """Prints a note to stderr; stdout is reserved for results."""
    notes().print(printable(message), style=style)


@contextmanager
def listening(host: str, port: int) -> Iterator[None]:
    """Reports a failure to bind the port that the user chose."""
    try:
        yield
    except OSError as error:
        if error.errno == errno.EADDRINUSE:
            fail(
                f"port {port} of {host} is in use",
                "Pass another --port, or stop the process that uses it.",
            )
        if error.errno in (errno.EACCES, errno.EADDRNOTAVAIL):
            fail(f"cannot listen on port {port} of {host}: {error.strerror}")
        raise
