"""Waiting for outcomes while other sessions finish the jobs."""

from __future__ import annotations

import threading
from collections.abc import Callable
from datetime import timedelta
from time import monotonic

import pytest
from sessions import SECONDS, Session

from pgbaton import Client, JobState

pytestmark = pytest.mark.slow

Open = Callable[[], Session]
WAIT = "select job_id, state from pgbaton.wait_for_outcomes(array[%s], '30 s')"


def until_asleep(db: Session, waiter: Session) -> None:
    give_up = monotonic() + SECONDS
    while monotonic() < give_up:
        if db.rows(
            "select 1 from pg_stat_activity where pid = %s and wait_event = 'PgSleep'", waiter.pid
        ):
            return
    raise AssertionError("it was never seen to wait")


@pytest.fixture
def job(db: Session) -> tuple[int, int]:
    """A job that runs, and its token."""
    db.rows("select pgbaton.create_queue('q')")
    db.enqueue("q")
    [(job, token)] = db.claim("q", 1).items()
    return job, token


@pytest.mark.parametrize(
    ("call", "state"),
    [
        ("complete_job(%s, lease_token => %s)", "completed"),
        ("fail_job(%s, 'no', %s, false)", "failed"),
        ("stop_job(%s, 'no', %s)", "stopped"),
        ("complete_jobs(array[%s], %s)", "completed"),
    ],
)
def test_a_wait_ends_with_the_commit_that_ends_the_job(
    db: Session, open_session: Open, job: tuple[int, int], call: str, state: str
) -> None:
    waiter, worker = open_session(), open_session()
    waiting = waiter.start(WAIT, job[0])
    until_asleep(db, waiter)
    worker.begin()
    worker.conn.execute(f"select pgbaton.{call}".encode(), job)
    until_asleep(db, waiter)
    worker.commit()
    assert waiting.rows() == [(job[0], state)]


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
def test_an_old_snapshot_cannot_wait(db: Session, open_session: Open, level: str) -> None:
    db.rows("select pgbaton.create_queue('q')")
    job = db.enqueue("q")
    waiter = open_session()
    waiter.begin_with_snapshot(level)
    assert waiter.refusal(WAIT, job) == "55000"
    waiter.rollback()
    db.rows("select pgbaton.delete_job('q', %s)", job)
    waiter.begin(level)
    assert waiter.rows(WAIT, job) == [(job, "unscheduled")]


def test_a_client_waits(races_dsn: str, job: tuple[int, int]) -> None:
    with Client(races_dsn) as client, Client(races_dsn) as worker:
        assert client.wait_for_outcomes([job[0]], timedelta(0)) == []
        timer = threading.Timer(0.05, worker.complete_job, (job[0], {"n": 1}, job[1]))
        timer.start()
        [outcome] = client.wait_for_outcomes([job[0]])
        timer.join()
        assert (outcome.job_id, outcome.state) == (job[0], JobState.COMPLETED)
        assert outcome.result == {"n": 1}
        with pytest.raises(ValueError, match="at most one day"):
            client.wait_for_outcomes([job[0]], timedelta(days=2))
        with pytest.raises(TypeError, match="timedelta"):
            client.wait_for_outcomes([job[0]], 5)  # type: ignore[arg-type]


def test_a_worker_that_always_reports_still_records_horizons(db, clock):
    db.rows("select pgbaton.create_queue('busy')")
    db.enqueue("busy")
    [(job, token)] = db.claim("busy").items()
    db.enqueue("busy")
    horizon = "select max(value) from pgbaton.watermark where kind = 'horizon' and lane_id = 0"
    before = db.one(horizon) or 0
    clock.advance("1 second")
    db.rows(
        "select pgbaton.report_and_claim("
        "jsonb_build_array(jsonb_build_object('job_id', %s, 'lease_token', %s)), 'w')",
        job,
        token,
    )
    assert db.one(horizon) > before
