"""A write goes on after a lost connection, whatever its SQLSTATE. These tests need no JVM."""

import os
import select
from contextlib import closing, nullcontext
from types import SimpleNamespace

import psycopg
import pytest

from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import Refused
from pgbaton.spark._write import slices, transports
from pgbaton.spark._write.protocol import Counts, Write, commit_all

COUNTS = Counts(0, 0, 0, 0)


@pytest.fixture
def write(dsn, monkeypatch):
    monkeypatch.setenv("PGSSLMODE", "disable")  # lose() writes to the socket
    return Write(Target.resolve(dsn), "q", "run", False, None, None)


def message(kind, body):
    """A message of PostgreSQL's wire protocol."""
    return kind + (len(body) + 4).to_bytes(4, "big") + body


def lose(connection):
    """The server ends the session with 25P03, which is no OperationalError."""
    connection.execute("select")
    # libpq turns an error between two statements into a notice. If it read the reply to SET, it
    # could read the error with it, so this one statement goes over the bare socket.
    query = b"set idle_in_transaction_session_timeout = 1\0"
    reply = message(b"C", b"SET\0") + message(b"Z", b"T")
    os.write(connection.fileno(), message(b"Q", query))
    select.select([connection], [], [], 60)
    assert os.read(connection.fileno(), len(reply)) == reply
    select.select([connection], [], [], 60)
    connection.execute("select")


def refuse(connection):
    connection.execute("select 1 / 0")


CASES = pytest.mark.parametrize(
    ("fail", "expected"), [(lose, nullcontext()), (refuse, pytest.raises(psycopg.DataError))]
)


@CASES
def test_a_commit_is_retried_after_a_lost_connection(write, fail, expected):
    steps = iter([fail, lambda connection: COUNTS])
    commit = SimpleNamespace(write=write, execute=lambda connection: next(steps)(connection))
    with expected:
        assert commit_all([commit]) == [COUNTS]


@CASES
def test_a_slice_commit_is_retried_after_a_lost_connection(write, fail, expected, monkeypatch):
    def commit_next(progress, connection):
        progress.is_done = next(steps)(connection)

    steps = iter([fail, lambda connection: True])
    monkeypatch.setattr(slices._Progress, "_commit_next", commit_next)
    with expected:
        assert slices.commit_slices(SimpleNamespace(write=write), COUNTS) == COUNTS


def test_a_task_fails_so_that_spark_repeats_it(write, monkeypatch):
    connection = write.target.connect()
    monkeypatch.setattr(Target, "connect", lambda target: lose(connection))
    with closing(connection), pytest.raises(Refused, match="25P03"):
        transports.send(write.target, iter([write.header]))
