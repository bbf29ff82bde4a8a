"""What the commands share: options, the client, output and prompts."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Annotated, Any

import psycopg
import typer
from psycopg.conninfo import make_conninfo
lazy from rich.console import Console
lazy from rich.progress import (
    BarColumn,
    MofNCompleteColumn,
    Progress,
    TextColumn,
    TimeRemainingColumn,
)
lazy from rich.table import Table
lazy from rich.text import Text

from pgbaton._client.calls import JsonTextLoader
from pgbaton._connection.dsn import resolve
from pgbaton._serde.json_text import JsonText, pretty, read, write
from pgbaton._util.text import plain, printable, printable_json, printable_lines, quoted
from pgbaton.cli._errors import FAILED, USAGE, fail, notes, say
from pgbaton.cli._states import state_name
from pgbaton.cli._text import Count, shown
from pgbaton.client import Client
lazy from pgbaton.cli._table import print_table


def _queue_names(incomplete: str) -> list[str]:
    """Queue names for shell completion, which can take the DSN only from the environment."""
    try:
        dsn = make_conninfo(resolve(os.environ.get("PGBATON_DSN", "")), connect_timeout=2)
        with Client(dsn) as client:
            return [name for name in client.granted_queues() if name.startswith(incomplete)]
    except psycopg.Error:
        return []


Dsn = Annotated[
    str,
    typer.Option(
        "--dsn",
        envvar="PGBATON_DSN",
        help="Connection string; default libpq's environment (PGHOST, PGDATABASE, PGSERVICE, …).",
        show_default=False,
    ),
]
AsJson = Annotated[bool, typer.Option("--json", help="One JSON document instead of a table.")]
Yes = Annotated[bool, typer.Option("--yes", "-y", help="Do not ask for confirmation.")]
Queue = Annotated[str, typer.Argument(help="Name of the queue.", autocompletion=_queue_names)]
MaybeQueue = Annotated[
    str | None,
    typer.Argument(help="This queue only.", autocompletion=_queue_names, show_default="all"),
]
JobId = Annotated[int, typer.Argument(help="Id of the job.")]


class TextClient(Client):
    """Payloads, results and headers pass through as the text that the database sent."""

    _jsonb_loader = JsonTextLoader


@contextmanager
def client_of(dsn: str) -> Iterator[Client]:
    """A client that is closed when the command ends."""
    with TextClient(dsn) as client:
        yield client


@contextmanager
def transaction_of(dsn: str, read_only: bool | None = None) -> Iterator[Client]:
    """A client whose calls are one transaction: all of them take effect, or none."""
    with psycopg.connect(dsn) as connection:
        # As for a client with a DSN.
        connection.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
        connection.read_only = read_only
        yield TextClient(connection=connection)


def out(fits_columns: bool = False) -> Console:
    """The stdout console. Without a terminal, lines wrap only if COLUMNS is set."""
    console = Console(highlight=False, markup=False, emoji=False)
    if not (console.is_terminal or (fits_columns and "COLUMNS" in os.environ)):
        console = Console(highlight=False, markup=False, emoji=False, width=10_000)
    return console


def is_for_people() -> bool:
    """Whether stdout is a terminal. Scripts read a pipe, so its tables have SQL's state names."""
    return out().is_terminal


NAMES = ("queue", "name", "singleton_key", "job_type")
WHOLE = ("reason", "cause")
"""Text that is not shortened, since no other command shows it, or one takes it as an option."""
STATES = ("state", "current_state")


def print_json(value: Any) -> None:
    """Prints the single document that --json produces."""
    print(printable_json(pretty(write(plain(value)))))


def print_rows(
    rows: Sequence[Any],
    columns: Iterable[str],
    as_json: bool,
    nothing: str,
    minor: Sequence[str] = (),
    headings: Mapping[str, str] | None = None,
) -> None:
    """Prints rows as a table of the given columns, or with all columns as JSON.

    In a narrow terminal, `minor` columns move below their row, from the first on. `headings`
    renames columns for people.
    """
    if as_json:
        print_json(rows)
    elif not rows:
        say(nothing)
    else:
        values = _values(rows, columns)
        if headings and is_for_people():
            values = {headings.get(name, name): values[name] for name in values}
        cells = {name: [cell_text(name, value) for value in values[name]] for name in values}
        numbers = {n for n in values for value in values[n] if type(value) in (int, float, Count)}
        print_table(out(), cells, numbers, minor)


def _values(rows: Sequence[Any], fields: Iterable[str]) -> dict[str, list[Any]]:
    """The values of each field. For people, the name of a state includes the row's resolution."""
    values = {name: [getattr(row, name) for row in rows] for name in fields}
    if is_for_people():
        for name in values.keys() & STATES:
            values[name] = [
                state and state_name(state, getattr(row, "resolution", None))
                for row, state in zip(rows, values[name], strict=True)
            ]
            values.pop("resolution", None)
    return values


def say_if_full(rows: Sequence[Any], limit: int, advice: str) -> None:
    """Tells the user that a list ends at its limit."""
    if len(rows) >= limit > 0:
        say(f"there may be more: {advice}")


def cell_text(name: str, value: Any) -> str:
    """Ids get no digit grouping and names stay whole, so both can be pasted into commands."""
    is_whole = _is_name(name) or name in WHOLE
    return printable(str(value)) if value is not None and is_whole else shown(value)


def _is_name(field: str) -> bool:
    return field in NAMES or field == "id" or field.endswith("_id")


def print_record(row: Any, as_json: bool) -> None:
    """Prints all fields of one record, leaving out the empty ones."""
    if as_json:
        print_json(row)
        return
    table = Table(box=None, show_header=False, pad_edge=False)
    table.add_column(style="bold")
    table.add_column(overflow="fold")
    for name, value in _fields(row):
        if isinstance(value, JsonText):
            value = read(value) if value in ("null", "[]") or value[0] == '"' else pretty(value)
        if value is None or value in ([], ""):
            continue
        if isinstance(value, datetime):
            text = f"{value:%Y-%m-%d %H:%M:%S%z} ({shown(value)})"
        elif isinstance(value, dict):
            text = printable_json(pretty(write(plain(value))))
        elif isinstance(value, bool):
            text = "yes" if value else "no"
        elif isinstance(value, str | int):
            text = (printable if _is_name(name) else printable_lines)(str(value))
        else:
            text = shown(value)
        table.add_row(name.replace("_", " "), Text(text))
    out().print(table)


def _fields(row: Any) -> list[tuple[str, Any]]:
    return [(name, value) for name, [value] in _values([row], row.__dataclass_fields__).items()]


def print_answer(answer: dict[str, Any], text: object, as_json: bool) -> None:
    """Prints a query's result to stdout, as text or as a JSON object."""
    if as_json:
        print_json(answer)
    else:
        print(printable(str(text)))


def print_done(done: dict[str, Any], sentence: str, as_json: bool) -> None:
    """Reports what a command did, as a sentence on stderr or as a JSON object."""
    if as_json:
        print_json(done)
    else:
        say(sentence)


def print_unchanged(done: dict[str, Any], why: str, as_json: bool) -> None:
    """Instead of `print_done`, if all was as the command would have made it. That is no error."""
    print_done(done | {"unchanged": True}, f"{why}; nothing was changed", as_json)


def confirm(question: str, yes: bool) -> None:
    """Asks before a destructive action. Without a terminal, --yes is required."""
    if yes:
        return
    if not _is_asked():
        fail(f"cannot ask for confirmation: {question}", "Pass --yes; nothing was changed.", USAGE)
    if not typer.confirm(printable(question), err=True):
        fail("nothing was changed", code=FAILED)


def _is_asked() -> bool:
    return sys.stdin.isatty()


def progress() -> Progress:
    """A progress bar on stderr, if that is a terminal."""
    return Progress(
        TextColumn("{task.description}"),
        BarColumn(),
        MofNCompleteColumn(),
        TimeRemainingColumn(),
        console=notes(),
        transient=True,
        disable=not notes().is_terminal,
    )


# fromisoformat takes any character after the date, so it would read a Unix time as a date and
# an hour, and it reads 08.30 as 08:00:00.30.
_ISO_8601 = re.compile(
    r"\d{4}-?(\d\d-?\d\d|W\d\d(-?\d)?)"
    r"([^\d+]\d\d(:?\d\d(:?\d\d([.,]\d+)?)?)?( ?(Z|[-+]\d\d[\d:]*))?)?"
)
_NAMED_UTC = re.compile(r"(?<=:\d\d)([.,]\d+)?( ?\+00:?00)? ?(UTC|GMT)$", re.I)
_SPACE_BEFORE_ZONE = re.compile(r" (?=[-+Z])")
"""fromisoformat refuses it after a short fraction of a second."""
LAST_INSTANT = datetime(9999, 12, 31, 23, 59, 59, 999999, UTC)


def instant(value: str | None) -> datetime | None:
    """Parses ISO 8601; without a zone it is local time.

    Around a daylight-saving change it follows PostgreSQL: a skipped time uses the offset before the
    gap, and a repeated time means its second occurrence. The end of the year 9999, which stands for
    "never", is kept in that year in UTC.
    """
    if value is None:
        return None
    try:
        if not _ISO_8601.fullmatch(text := _NAMED_UTC.sub(r"\1Z", value)):
            raise ValueError(value)
        read = datetime.fromisoformat(_SPACE_BEFORE_ZONE.sub("", text))
    except ValueError as error:
        raise typer.BadParameter(
            f"{quoted(value)} is not a timestamp such as 2030-01-31T08:00+01:00"
        ) from error
    return min(read if read.tzinfo else _local(read), LAST_INSTANT)


def _local(read: datetime) -> datetime:
    # astimezone looks a day ahead and back, which the ends of the calendar do not allow.
    inner = min(max(read, datetime(1, 1, 3)), datetime(9999, 12, 29))
    if inner != read:
        return read.replace(tzinfo=inner.astimezone().tzinfo)
    return max((read.replace(fold=fold).astimezone() for fold in (0, 1)), key=datetime.timestamp)
