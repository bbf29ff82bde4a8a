"""Bad input from Python: a typed error with a hint, and nothing changed."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

import psycopg
import pytest
from psycopg import errors as pg

from pgbaton import (
    Client,
    DuplicateJob,
    InvalidState,
    KeyRequired,
    LeaseLost,
    PgbatonError,
    QueueExists,
    QueueNotEmpty,
    TooManyLanes,
    UnknownJob,
    UnknownQueue,
)

Call = Callable[[Client], Any]
NOBODY = 10**15


@pytest.fixture(scope="module")
def shared(server_dsn: str, template: str) -> Iterator[Client]:
    """One database for all: nothing is to change in it."""
    name = f"{template}_bad_input"
    with psycopg.connect(server_dsn, autocommit=True) as admin:
        admin.execute(f"create database {name} template {template}".encode())
        with Client(psycopg.conninfo.make_conninfo(server_dsn, dbname=name)) as client:
            client.create_queue("mail", max_lanes=1)
            client.create_fifo_queue("orders")
            client.enqueue_job("mail", dedup_id="known")
            client.enqueue_batch("orders", [1, 2, 3], ["a", "b", "a"])
            client.create_queue("one each", "exclusive")
            client.enqueue_job("one each", singleton_key="k")
            yield client
        admin.execute(f"drop database {name}".encode())


@pytest.fixture
def client(shared: Client) -> Iterator[Client]:
    before = snapshot(shared)
    yield shared
    assert snapshot(shared) == before


def snapshot(client: Client) -> tuple[Any, ...]:
    stats = [(s.queue, s.pending, s.total, s.completed) for s in client.queue_stats()]
    asleep = client.list_subscriptions(), client.list_schedules()
    return client.list_queues(), stats, client.get_job_stats(), asleep


# pgTAP has the rules of each function. These are the classes of error, and Python's own values.
SENT: dict[str, tuple[type[psycopg.Error], Call]] = {
    "unknown queue": (UnknownQueue, lambda c: c.enqueue_job("nope")),
    "no queue": (pg.NullValueNotAllowed, lambda c: c.enqueue_job(None)),  # type: ignore[arg-type]
    "queue name of 64 bytes": (pg.InvalidParameterValue, lambda c: c.create_queue("漢" * 22)),
    "queue name of two lines": (pg.InvalidParameterValue, lambda c: c.create_queue("a\nb")),
    "other settings": (QueueExists, lambda c: c.create_queue("mail", max_attempts=9)),
    "unknown policy": (pg.InvalidTextRepresentation, lambda c: c.create_queue("a", "heap")),
    "one key missing": (KeyRequired, lambda c: c.enqueue_batch("orders", [1, 2], ["a", None])),
    "batch beyond integers": (
        pg.NumericValueOutOfRange,
        lambda c: c.claim_job_batch("w", batch_size=2**40),
    ),
    "negative lease": (
        pg.InvalidParameterValue,
        lambda c: c.claim_job_batch("w", lease=timedelta(microseconds=-1)),
    ),
    "longest timedelta": (
        pg.DataError,
        lambda c: c.claim_job_batch("w", lease=timedelta.max),
    ),
    "no interval": (pg.InvalidDatetimeFormat, lambda c: c.enqueue_job("mail", delay="soon")),
    "last datetime": (
        pg.InvalidParameterValue,
        lambda c: c.enqueue_job("mail", run_at=datetime.max.replace(tzinfo=UTC)),
    ),
    "lengths of results": (pg.ArraySubscriptError, lambda c: c.complete_jobs([1], results=[])),
    "None among job types": (
        pg.InvalidParameterValue,
        lambda c: c.claim_job_batch("w", job_types=[None]),  # type: ignore[list-item]
    ),
    "None among tags": (
        pg.NullValueNotAllowed,
        lambda c: c.enqueue_job("mail", tags=["a", None]),  # type: ignore[list-item]
    ),
    "None among ids": (
        pg.NullValueNotAllowed,
        lambda c: c.complete_jobs([1, None]),  # type: ignore[list-item]
    ),
    "None for ids": (
        pg.NullValueNotAllowed,
        lambda c: c.start_jobs(None, 1),  # type: ignore[arg-type]
    ),
    "None for payloads": (
        pg.NullValueNotAllowed,
        lambda c: c.enqueue_batch("mail", None),  # type: ignore[arg-type]
    ),
    "None for a token": (
        pg.NullValueNotAllowed,
        lambda c: c.complete_claim(None),  # type: ignore[arg-type]
    ),
    "unknown key of a job": (
        pg.InvalidParameterValue,
        lambda c: c.enqueue_jobs("mail", [{"prio": 1}]),  # type: ignore[typeddict-unknown-key]
    ),
    "known dedup_id": (DuplicateJob, lambda c: c.enqueue_job("mail", dedup_id="known")),
    "one lane too many": (TooManyLanes, lambda c: c.enqueue_job("mail", priority=1)),
    "unknown job": (UnknownJob, lambda c: c.get_job(NOBODY)),
    "job that has not failed": (InvalidState, lambda c: c.skip_job("mail", 1)),
    "second job of an exclusive key in a batch": (
        DuplicateJob,
        lambda c: c.enqueue_batch("one each", [1, 2], ["new", "k"]),
    ),
    "setting out of range": (
        pg.InvalidParameterValue,
        lambda c: c.update_queue("mail", max_attempts=0),
    ),
    "None for a mode": (
        pg.NullValueNotAllowed,
        lambda c: c.set_fifo_mode("orders", None),  # type: ignore[arg-type]
    ),
    "queue with jobs to drop": (QueueNotEmpty, lambda c: c.drop_queue("mail")),
    "unknown role": (pg.UndefinedObject, lambda c: c.grant_queue("nobody at all", "mail", "work")),
    "unknown action to take back": (
        pg.InvalidParameterValue,
        lambda c: c.revoke_queue("pgbaton_worker", "mail", "dance"),
    ),
    "job to stop without its token": (LeaseLost, lambda c: c.stop_job(2)),
    "negative wait": (
        pg.InvalidParameterValue,
        lambda c: c.wait_for_jobs("w", max_wait=timedelta(seconds=-1)),
    ),
    "no queues to wait for": (pg.InvalidParameterValue, lambda c: c.wait_for_jobs("w", [])),
    "unknown key of a filter": (
        pg.InvalidParameterValue,
        lambda c: c.retry_jobs("mail", {"older": 1}),  # type: ignore[typeddict-unknown-key]
    ),
    "rows below none": (pg.InvalidParameterValue, lambda c: c.list_dead_jobs(max_rows=-1)),
    "ttl of nothing": (
        pg.InvalidParameterValue,
        lambda c: c.cleanup_expired_jobs(timedelta(0)),
    ),
    "None for a prefix": (
        pg.NullValueNotAllowed,
        lambda c: c.kv_list(None),  # type: ignore[arg-type]
    ),
    "schedule with one lane too many": (
        TooManyLanes,
        lambda c: c.create_schedule("a", "mail", "* * * * *", priority=1),
    ),
}


@pytest.mark.parametrize(("error", "call"), SENT.values(), ids=SENT)
def test_the_server_refuses_bad_input(
    client: Client, error: type[psycopg.Error], call: Call
) -> None:
    with pytest.raises(error) as caught:
        call(client)
    if isinstance(caught.value, PgbatonError):
        assert caught.value.hint


NOT_SENT: dict[str, tuple[type[Exception], str, Call]] = {
    "NUL in a queue": (ValueError, "NUL", lambda c: c.enqueue_job("a\0b")),
    "NUL in a key": (ValueError, "NUL", lambda c: c.enqueue_job("orders", singleton_key="\0")),
    "NUL in a tag": (ValueError, "NUL", lambda c: c.enqueue_job("mail", tags=["a", "b\0"])),
    "NUL among keys": (ValueError, "NUL", lambda c: c.enqueue_batch("orders", [1], ["\0"])),
    "NUL in a message": (ValueError, "NUL", lambda c: c.fail_job(1, "no\0")),
    "NUL in an interval": (ValueError, "NUL", lambda c: c.enqueue_job("mail", delay="\0")),
    "NUL in a payload": (ValueError, "NUL", lambda c: c.enqueue_job("mail", {"a": ["\0"]})),
    "NUL in a name of a payload": (ValueError, "NUL", lambda c: c.enqueue_job("mail", {"\0": 1})),
    "NUL after a backslash": (ValueError, "NUL", lambda c: c.enqueue_job("mail", "\\\0")),
    "NUL among payloads": (ValueError, "NUL", lambda c: c.enqueue_batch("mail", [1, "\0"])),
    "NUL in a list": (ValueError, "NUL", lambda c: c.enqueue_jobs("mail", [{"dedup_id": "\0"}])),
    "NUL in a result": (ValueError, "NUL", lambda c: c.complete_job(1, "\0")),
    "NUL in a topic": (ValueError, "NUL", lambda c: c.publish("a\0b", 1)),
    "NUL in a filter": (ValueError, "NUL", lambda c: c.retry_jobs("mail", {"error": "\0"})),
    "NUL in a path": (ValueError, "NUL", lambda c: c.kv_get(["a", "\0"])),
    "NaN published": (ValueError, "not a JSON value", lambda c: c.publish("a", float("nan"))),
    "naive datetime in a filter": (
        ValueError,
        "no time zone",
        lambda c: c.retry_jobs("mail", {"failed_after": datetime(2026, 1, 1)}),
    ),
    "text for tags of a filter": (
        TypeError,
        "pass a list",
        lambda c: c.retry_jobs("mail", {"tags": "urgent"}),
    ),
    "NaN": (ValueError, "not a JSON value", lambda c: c.enqueue_job("mail", [float("nan")])),
    "Infinity": (ValueError, "not a JSON value", lambda c: c.enqueue_job("mail", float("inf"))),
    "NaN among payloads": (
        ValueError,
        "not a JSON value",
        lambda c: c.enqueue_batch("mail", [float("nan")]),
    ),
    "NaN among results": (
        ValueError,
        "not a JSON value",
        lambda c: c.complete_jobs([1], results=[float("nan")]),
    ),
    "half a surrogate pair": (ValueError, "surrogate", lambda c: c.enqueue_job("mail", "\ud800")),
    "half a pair in a key": (
        ValueError,
        "surrogate",
        lambda c: c.enqueue_job("orders", singleton_key="\udfff"),
    ),
    "naive datetime": (
        ValueError,
        "no time zone",
        lambda c: c.enqueue_job("mail", run_at=datetime(2126, 1, 1)),
    ),
    "naive datetime in a list": (
        ValueError,
        "no time zone",
        lambda c: c.enqueue_jobs("mail", [{"run_at": datetime(2126, 1, 1)}]),
    ),
}


@pytest.mark.parametrize(("error", "message", "call"), NOT_SENT.values(), ids=NOT_SENT)
def test_the_client_refuses_bad_input_before_sending_it(
    client: Client, error: type[Exception], message: str, call: Call
) -> None:
    with pytest.raises(error, match=message):
        call(client)
