"""Carries database errors from executors to the driver, and raises them there."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import NamedTuple, NoReturn

import psycopg
from pyspark.errors import PySparkException

from pgbaton._connection.loss import is_connection_lost
from pgbaton.spark._compat import Py4JError
from pgbaton.spark._row_errors import raise_refusal

# Encodes a refusal as text, which is all that Spark passes on.
_MARK = re.compile(
    r"\[pgbaton (\w{5})\] (.*?)(?: \[hint: (.*?)\])?(?: \[row (\d+) of (\d+)\])? \[end\]", re.DOTALL
)
_MISSING = re.compile(r"No module named '(pgbaton|psycopg|psycopg_binary|pyarrow|numpy)\b")
# How the view spark_inbox names a bad row.
BAD_ROW = re.compile(r"(.*) \(SQLSTATE (\w{5}), row (\d+) of partition (\d+)\)", re.DOTALL)
CONNECTION_FAILURE = "08006"
CANCELLED = re.compile(r"SPARK_JOB_CANCELLED|OPERATION_CANCELED|Job \d+ cancelled")
# The prefix of a message that names a row of the statement.
NUMBERED = re.compile(r"^(singleton_key|dedup_id|payload) 1\b")
_NOT_TEXT = re.compile(r"holds (a NUL character|bytes that are not UTF-8)")
BINARY_HINT = 'Convert a binary column to text with hex, such as key=F.hex("id").'


class Refused(Exception):
    """Raised in an executor; its text carries the refusal to the driver."""


@contextmanager
def refusals() -> Iterator[None]:
    """In an executor, turns database errors into exceptions that contain no row data."""
    try:
        yield
    except psycopg.Error as error:
        raise Refused(str(Refusal.of(error))) from None


@contextmanager
def plain_errors() -> Iterator[None]:
    """Re-raises errors without Spark's stack traces, row data or the database's call stack."""
    try:
        yield
    except psycopg.Error as error:
        without_context(error)
        raise
    except (Refused, PySparkException, Py4JError) as error:
        text = str(error)
        raise_refusal(text)
        if refusal := Refusal.in_text(text):
            refusal.throw()
        if missing := _MISSING.search(text):
            raise missing_package(missing[1]) from None
        raise


def without_context(error: psycopg.Error) -> None:
    """Removes the database's call stack and row data from an error's text."""
    said = error.diag
    if said.message_primary:
        hint = f"\nHINT:  {said.message_hint}" if said.message_hint else ""
        error.args = (said.message_primary + hint,)


def missing_package(name: str) -> ImportError:
    """Advice for a package that is missing where Spark runs Python."""
    what = "pass --py-files with the file that `pgbaton spark-zip` writes"
    if name != "pgbaton":
        what = f"install {name} in the Python that spark.pyspark.python names, or pass --archives"
    return ImportError(
        f"Spark's Python workers have no {name}: set PYSPARK_PYTHON to {sys.executable} where they "
        f"are on this machine, else {what} (docs/spark-clusters.md)",
        name=name,
    )


@dataclass(frozen=True)
class Place:
    """The position of a written row: its number, from 1, in a Spark partition."""

    row: int
    part: int

    def __str__(self) -> str:
        return f"row {self.row} of partition {self.part}"


@dataclass(frozen=True)
class Refusal:
    """Why rows were not enqueued, without any of their values."""

    sqlstate: str
    message: str
    hint: str | None = None
    place: Place | None = None

    @classmethod
    def of(cls, error: psycopg.Error) -> Refusal:
        message = error.diag.message_primary or str(error).splitlines()[0]
        return cls.said(error.sqlstate or CONNECTION_FAILURE, message, error.diag.message_hint)

    @classmethod
    def said(cls, sqlstate: str, message: str, hint: str | None = None) -> Refusal:
        """From an error of the database, whose message may name a row."""
        found = BAD_ROW.match(message)
        if found is None:
            return cls(sqlstate, in_our_words(sqlstate, message), hint or None)
        message, sqlstate, row, part = found.groups()
        refusal = cls.said(sqlstate, message, hint).unnumbered()
        return replace(refusal, place=Place(int(row), int(part)))

    @classmethod
    def in_text(cls, text: str) -> Refusal | None:
        found = _MARK.search(text)
        if found is None:
            return None
        state, message, hint, row, part = found.groups()
        return cls(state, message, hint, Place(int(row), int(part)) if row else None)

    def __str__(self) -> str:
        hint = f" [hint: {self.hint}]" if self.hint else ""
        row = f" [{self.place}]".replace("partition ", "") if self.place else ""
        return f"[pgbaton {self.sqlstate}] {self.message}{hint}{row} [end]"

    def unnumbered(self) -> Refusal:
        """The same refusal without the row number of a single-row statement."""
        message = self.message.replace(", row 1)", ")").removesuffix(" (row 1)")
        hint = self.hint and self.hint.removesuffix(" It is row 1.")
        return replace(self, message=NUMBERED.sub(r"\1", message), hint=hint)

    @property
    def advice(self) -> str | None:
        """The hint, or the one for text that may be a binary column."""
        return self.hint or (BINARY_HINT if _NOT_TEXT.search(self.message) else None)

    def throw(self, looks: str = "") -> NoReturn:
        """Raises the SQLSTATE's exception class, as if the driver had sent the statement.

        `looks` tells the user how to find the row.
        """
        place = f" ({self.place}{looks})" if self.place else ""
        raise_database_error(self.sqlstate, self.message + place, self.advice)


class RefusedRow(NamedTuple):
    """What `enqueue` attaches to the error for a row that has a dedup id."""

    dedup_id: str
    refusal: Refusal


def refused_row(error: psycopg.Error) -> RefusedRow | None:
    return getattr(error, "_refused_row", None)


class RowRefused(Exception):
    """The database, or this package, rejected a row."""

    def __init__(self, refusal: Refusal) -> None:
        self.refusal = refusal


def in_our_words(sqlstate: str | None, message: str, json_column: str = "payload") -> str:
    """The message with the column name added where PostgreSQL omits it, and without the value."""
    if sqlstate == "22P02" and "json" in message:
        return f'column "{json_column}" holds text that is not JSON'
    if sqlstate == "22P05":
        return f'column "{json_column}" holds \\u0000, which PostgreSQL cannot store'
    if _NOT_TEXT.search(message):
        return message
    if sqlstate == "22021" and "0x00" in message:
        return "a text holds a NUL character, which PostgreSQL cannot store"
    if sqlstate == "22021":
        return "a text holds bytes that are not UTF-8"
    if sqlstate == "22003" and "integer" in message:
        return 'column "priority" holds a number that is out of range for an integer'
    return message


def raise_database_error(sqlstate: str | None, message: str, hint: str | None) -> NoReturn:
    """Raises the SQLSTATE's exception class, as if the driver had sent the statement."""
    try:
        kind = psycopg.errors.lookup(sqlstate or "")
    except KeyError:
        kind = psycopg.DatabaseError
    raise kind(f"{message}\nHINT:  {hint}" if hint else message) from None


_ADVICE = {
    r"No module named ": (
        "The executors lack this module. Ship your own code with --py-files, addPyFile or, on Spark"
        " Connect, spark.addArtifact(path, pyfile=True); install packages there or pass --archives."
    ),
    r"too many (connections|clients)|remaining connection slots": (
        "process needs three connections for each task and two for the driver: pass fewer tasks,"
        " or raise the limit."
    ),
    r"\bMemoryError": "Pass a lower capacity, or raise spark.executor.pyspark.memory.",
}


def is_transient(error: psycopg.Error) -> bool:
    """Whether a write may succeed on a new connection."""
    return isinstance(error, psycopg.OperationalError) or is_connection_lost(error)


def advice_for(error: str) -> str:
    """A line with the next step for an error that is common on executors; else empty."""
    return next((f"\n{text}" for sign, text in _ADVICE.items() if re.search(sign, error)), "")


@contextmanager
def other_pythons_noted() -> Iterator[None]:
    """Adds a note to errors that are caused by the Python environment of Spark's workers."""
    try:
        yield
    except PySparkException as error:
        text = str(error)
        if _MISSING.search(text) or "PYTHON_VERSION_MISMATCH" in text:
            error.add_note(
                "Spark's Python workers are not the Python that runs this: set PYSPARK_PYTHON to "
                f"{sys.executable} before the session is made, or install pgbaton[spark] there."
            )
        elif "No module named " in text:
            error.add_note(advice_for(text).strip())
        raise
