"""Enqueues a stream of jobs in one transaction and in bounded memory."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from shutil import copyfileobj
from tempfile import SpooledTemporaryFile
from typing import Any, NamedTuple, cast

import psycopg
import typer

from pgbaton._client import ignored_keys, ignored_tenants, tracing
from pgbaton._client.payload_size import fitting
from pgbaton._serde.arguments import NewJob, SingleJob, job_list, json_value, text
from pgbaton._serde.json_text import write
from pgbaton._util.text import printable_json, sentence
from pgbaton.cli._errors import fail, say
from pgbaton.cli._hints import hint_of
from pgbaton.cli._io import TextClient, progress
from pgbaton.cli._key_notes import FileNames
from pgbaton.cli._payload import line_error
from pgbaton.cli._records import Record
from pgbaton.cli._tenant_notes import FileTenants
from pgbaton.client import Client
from pgbaton.errors import NotPermitted, PayloadTooLarge, UnknownQueue
from pgbaton.models import EnqueueOutcome

BATCH_JOBS, BATCH_SIZE = 1000, 1 << 20


class Entry(NamedTuple):
    """A job with its position in the file and its options as JSON."""

    line: int
    job: NewJob
    options: str


class Loader(TextClient):
    def enqueue_entries(self, queue: str, entries: list[Entry]) -> list[EnqueueOutcome]:
        """Like enqueue_jobs, but does not tokenize payloads, which multiplies their size."""
        parts = ["["]
        for _, job, options in entries:
            rest = options[1:] if options == "{}" else f",{options[1:]}"
            parts += ['{"payload":', job.get("payload", "{}"), rest, ","]
        parts[-1] = "]"
        arguments = {"queue": text(queue), "jobs": "".join(parts)}
        return self._rows(EnqueueOutcome, "enqueue_jobs", arguments)


def batches(records: Iterable[Record], job_of: Callable[[str], NewJob]) -> Iterator[list[Entry]]:
    batch: list[Entry] = []
    size = 0
    for number, record in records:
        try:
            batch.append(_entry(number, job_of(record)))
        except (typer.BadParameter, TypeError, ValueError) as error:
            raise line_error(number, error) from error
        except PayloadTooLarge as error:
            fail(f"line {number:,}: {sentence(error)}", hint_of(error))
        size += len(record)
        if len(batch) == BATCH_JOBS or size > BATCH_SIZE:
            yield batch
            batch.clear()
            size = 0
    if batch:
        yield batch


def _entry(number: int, job: NewJob) -> Entry:
    options = job.copy()
    fitting(json_value(options.pop("payload", None)))  # refuses what jsonb cannot store
    return Entry(number, job, str(job_list(tracing.outgoing_jobs([options])))[1:-1])


def load(
    dsn: str,
    queue: str,
    entries: Iterable[list[Entry]],
    position: Callable[[], int],
    total: int | None,
    as_json: bool,
) -> None:
    """Prints the outcomes after the commit; until then they are kept in a temporary file."""
    counts: Counter[str] = Counter()
    keys = FileNames("key", "is not ordered with")
    tenants = FileTenants()
    with SpooledTemporaryFile(BATCH_SIZE, "w+", encoding="utf-8") as output:
        with psycopg.connect(dsn, client_encoding="UTF8", prepare_threshold=None) as connection:
            connection.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
            with connection.transaction(), progress() as bar:
                task = bar.add_task("bytes", total=total)
                for batch in entries:
                    done, before = _enqueue(connection, queue, batch), counts.total()
                    output.write("".join(_printed(one, before, as_json) for one in done))
                    counts.update(one.outcome for one in done)
                    for entry in batch:
                        keys.add(entry.line, entry.job.get("singleton_key"))
                        tenants.add(entry.line, entry.job.get("tenant"))
                    bar.update(task, completed=position())
                notes = [*keys.notes(), *tenants.notes()]
                if keys.has_any and ignored_keys.are_ignored(connection, queue):
                    notes.append(ignored_keys.warning(queue))
                if tenants.has_any and ignored_tenants.are_ignored(connection, queue):
                    notes.append(ignored_tenants.warning(queue))
                if as_json:
                    output.write("\n]\n" if counts else "[]\n")
                output.seek(0)  # flushes, so a full disk fails before the commit
        copyfileobj(output, sys.stdout)
    for note in notes:
        say(f"note: {note}", "yellow")
    if not as_json:
        say(", ".join(f"{count:,} {what}" for what, count in counts.items()) or "no lines")


def _printed(one: EnqueueOutcome, before: int, as_json: bool) -> str:
    if not as_json:
        return f"{one.job_id or ''}\n"
    ordinal = one.ordinal + before
    return (
        f'{"[" if ordinal == 1 else ","}\n  {{\n    "ordinal": {ordinal},\n'
        f'    "job_id": {one.job_id or "null"},\n'
        f'    "outcome": {printable_json(write(one.outcome))}\n  }}'
    )


def _enqueue(
    connection: psycopg.Connection[Any], queue: str, batch: list[Entry]
) -> list[EnqueueOutcome]:
    try:
        with connection.transaction():
            return Loader(connection=connection).enqueue_entries(queue, batch)
    except psycopg.Error as error:
        if not _is_of_a_job(error):
            raise
        place, cause = _first_refused(connection, queue, batch, error)
        fail(f"line {batch[place].line:,}: {sentence(cause)}", hint_of(cause))


def _is_of_a_job(error: psycopg.Error) -> bool:
    """Whether the error is caused by a job, so that other jobs might have been accepted."""
    code = error.sqlstate or ""
    return code[:2] in ("22", "23", "PB") and not isinstance(error, UnknownQueue | NotPermitted)


def _first_refused(
    connection: psycopg.Connection[Any], queue: str, jobs: list[Entry], error: psycopg.Error
) -> tuple[int, psycopg.Error]:
    """Finds the first job that the server refuses after accepting the earlier ones, and why."""
    client = Loader(connection=connection)
    first, last = 0, len(jobs)
    while last - first > 1:
        middle = (first + last) // 2
        try:
            with connection.transaction():
                client.enqueue_entries(queue, jobs[first:middle])
            first = middle
        except psycopg.Error as found:
            error, last = found, middle
    return first, _of_one(connection, client, queue, jobs[first].job, error)


def _of_one(
    connection: psycopg.Connection[Any],
    client: Client,
    queue: str,
    job: NewJob,
    error: psycopg.Error,
) -> psycopg.Error:
    """The same error without its position in a batch that the user never sees."""
    for enqueue_it in (
        lambda: client.enqueue_job(queue, **cast(SingleJob, job)),
        lambda: client.enqueue_jobs(queue, [job]),  # also accepts values of the wrong type
    ):
        try:
            with connection.transaction():
                enqueue_it()
        except (TypeError, ValueError):
            continue
        except psycopg.Error as alone:
            if (alone.sqlstate or "")[:2] == (error.sqlstate or "")[:2]:
                return alone
    return error
