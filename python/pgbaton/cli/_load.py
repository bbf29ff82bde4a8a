"""Enqueues a stream of jobs in one transaction and in bounded memory."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from json.encoder import encode_basestring
from shutil import copyfileobj
from tempfile import SpooledTemporaryFile
from typing import IO, Any, NamedTuple, cast

import psycopg
import typer

from pgbaton._client import tracing
from pgbaton._client.payload_size import fitting
from pgbaton._serde.arguments import NewJob, SingleJob, job_list, json_value
from pgbaton._serde.json_text import write
from pgbaton._util.encoding import Source
from pgbaton._util.text import printable_json, sentence
from pgbaton.cli._batch_call import BatchCall, Outcomes
from pgbaton.cli._errors import fail, say
from pgbaton.cli._hints import hint_of
from pgbaton.cli._io import TextClient, progress
from pgbaton.cli._payload import line_error
from pgbaton.cli._records import Record
from pgbaton.errors import NotPermitted, PayloadTooLarge, UnknownQueue

BATCH_JOBS, BATCH_SIZE = 1000, 1 << 20


class Entry(NamedTuple):
    """A job with its position in the file."""

    line: int
    job: NewJob
    options: str
    """Members of a JSON object, each after a comma."""


class Refused(Exception):
    """The server refuses the job of a line, or certainly would."""

    def __init__(self, line: int, cause: psycopg.Error) -> None:
        super().__init__(f"line {line:,}: {sentence(cause)}")
        self.hint = hint_of(cause)


class Rejected(Exception):
    """The queue's policy has no place for the job of a line."""

    hint = (
        "Nothing was enqueued. Give each job its own key, as with --key-field, or pass"
        " --skip-duplicates to leave such lines out."
    )


class Sent(NamedTuple):
    """A call, and the line of each job that must not be rejected; None for one that may."""

    call: BatchCall
    lines: list[int | None]

    def outcomes(self) -> Outcomes:
        done = self.call.outcomes()
        for line, (_, job_id, outcome) in zip(self.lines, done, strict=True):
            if job_id is None and line is not None:
                raise Rejected(f"line {line:,}: {outcome}")
        return done


class Options:
    """Converts the options of jobs. Most jobs differ only in their key and dedup_id."""

    def __init__(self) -> None:
        self._known: dict[str, str] = {}
        self._size = 0

    def members(self, job: NewJob) -> str:
        rest: dict[str, Any] = dict(job)
        rest.pop("payload", None)
        own = ""
        for name in ("singleton_key", "dedup_id"):
            # Printable text is storable, and needs no conversion.
            if isinstance(value := rest.get(name), str) and value.isprintable():
                own += f',"{name}":{encode_basestring(rest.pop(name))}'
        spelling = repr(rest)  # unlike ==, tells 1 from 1.0 and true
        if (members := self._known.get(spelling)) is None:
            members = str(job_list(tracing.outgoing_jobs([cast(NewJob, rest)])))[2:-2]
            members = members and f",{members}"
            self._remember(spelling, members)
        return members + own

    def _remember(self, spelling: str, members: str) -> None:
        self._known[spelling] = members
        self._size += len(spelling) + len(members)
        if self._size > BATCH_SIZE:
            self._known, self._size = {}, 0


def batches(records: Iterable[Record], job_of: Callable[[str], NewJob]) -> Iterator[list[Entry]]:
    batch: list[Entry] = []
    size, options = 0, Options()
    for number, record in records:
        try:
            batch.append(_entry(number, job_of(record), options))
        except (typer.BadParameter, TypeError, ValueError) as error:
            raise line_error(number, error) from error
        except PayloadTooLarge as error:
            raise Refused(number, error) from error
        size += len(record)
        if len(batch) == BATCH_JOBS or size > BATCH_SIZE:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


def _entry(number: int, job: NewJob, options: Options) -> Entry:
    fitting(json_value(job.get("payload")))  # refuses what jsonb cannot store
    return Entry(number, job, options.members(job))


def _as_json(entries: list[Entry]) -> bytes:
    """Unlike job_list, does not tokenize payloads, which multiplies their size."""
    parts = ["["]
    for _, job, options in entries:
        parts += ['{"payload":', job.get("payload", "{}"), options, "},"]
    parts[-1] = "}]"
    return "".join(parts).encode()


def load(
    dsn: str,
    queue: str,
    entries: Iterator[list[Entry]],
    source: Source,
    total: int | None,
    as_json: bool,
) -> None:
    """Prints the outcomes after the commit; until then they are kept in a temporary file."""
    counts: Counter[str] = Counter()
    with SpooledTemporaryFile(BATCH_SIZE, "w+", encoding="utf-8") as output:
        with psycopg.connect(dsn, client_encoding="UTF8", prepare_threshold=None) as connection:
            connection.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
            with connection.transaction(), progress() as bar:
                task = bar.add_task("bytes", total=total)

                def record(done: Outcomes) -> None:
                    _write(output, done, counts.total(), as_json)
                    counts.update(outcome for _, _, outcome in done)
                    bar.update(task, completed=source.bytes_read)

                try:
                    _enqueue_all(connection, queue, entries, source, record)
                except (Refused, Rejected) as error:
                    fail(str(error), error.hint)
                if as_json:
                    output.write("\n]\n" if counts else "[]\n")
                output.seek(0)  # flushes, so a full disk fails before the commit
        copyfileobj(output, sys.stdout)
    if not as_json:
        say(", ".join(f"{count:,} {what}" for what, count in counts.items()) or "no lines")


def _enqueue_all(
    connection: psycopg.Connection[Any],
    queue: str,
    entries: Iterator[list[Entry]],
    source: Source,
    record: Callable[[Outcomes], None],
) -> None:
    """Records the previous batch and reads the next during each call."""
    previous: Sent | None = None
    if batch := next(entries, None):
        TextClient(connection=connection).version()  # refuses an incompatible database
    while batch:
        with _enqueuing(connection, queue, batch) as call:
            if previous is not None:
                record(previous.outcomes())
            lines = [None if job.get("on_duplicate") == "skip" else line for line, job, _ in batch]
            if _size(batch) > 2 * BATCH_SIZE:  # never hold two large records
                call.finish()
                batch.clear()
            source.before_read = call.wait_for_input
            following = next(entries, None)
        batch, previous = following, Sent(call, lines)
    if previous is not None:
        record(previous.outcomes())


def _size(batch: list[Entry]) -> int:
    return sum(len(job.get("payload", "")) + len(options) for _, job, options in batch)


def _write(output: IO[str], done: Outcomes, before: int, as_json: bool) -> None:
    if not as_json:
        output.write("".join(f"{job_id or ''}\n" for _, job_id, _ in done))
        return
    output.write(
        "".join(
            f'{"[" if before + ordinal == 1 else ","}\n  {{\n    "ordinal": {before + ordinal},\n'
            f'    "job_id": {job_id or "null"},\n'
            f'    "outcome": {printable_json(write(outcome))}\n  }}'
            for ordinal, job_id, outcome in done
        )
    )


@contextmanager
def _enqueuing(
    connection: psycopg.Connection[Any], queue: str, batch: list[Entry]
) -> Iterator[BatchCall]:
    """Enqueues the batch during the block. A refused job is reported before the block's error."""
    call = BatchCall(connection)
    try:
        with connection.transaction(), call.running(queue, _as_json(batch)):
            yield call
    except psycopg.Error as error:
        if not _is_of_a_job(error):
            raise
        place, cause = _first_refused(connection, queue, batch, error)
        raise Refused(batch[place].line, cause) from error


def _is_of_a_job(error: psycopg.Error) -> bool:
    """Whether the error is caused by a job, so that other jobs might have been accepted."""
    code = error.sqlstate or ""
    return code[:2] in ("22", "23", "PB") and not isinstance(error, UnknownQueue | NotPermitted)


def _first_refused(
    connection: psycopg.Connection[Any], queue: str, jobs: list[Entry], error: psycopg.Error
) -> tuple[int, psycopg.Error]:
    """Finds the first job that the server refuses after accepting the earlier ones, and why."""
    first, last = 0, len(jobs)
    while last - first > 1:
        middle = (first + last) // 2
        try:
            call = BatchCall(connection)
            with connection.transaction(), call.running(queue, _as_json(jobs[first:middle])):
                call.finish()
            first = middle
        except psycopg.Error as found:
            error, last = found, middle
    return first, _of_one(connection, queue, jobs[first].job, error)


def _of_one(
    connection: psycopg.Connection[Any], queue: str, job: NewJob, error: psycopg.Error
) -> psycopg.Error:
    """The same error without its position in a batch that the user never sees."""
    client = TextClient(connection=connection)
    for enqueue_it in (
        lambda: client.enqueue_job(queue, **cast(SingleJob, job)),
        lambda: client.enqueue_jobs(queue, [job]),  # also accepts values of the wrong type
    ):
        try:
            with connection.transaction():
                enqueue_it()
        except TypeError, ValueError:
            continue
        except psycopg.Error as alone:
            if (alone.sqlstate or "")[:2] == (error.sqlstate or "")[:2]:
                return alone
    return error
