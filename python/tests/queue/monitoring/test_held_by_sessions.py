"""When another session makes claims skip a job, every observer says so and names the session."""

from __future__ import annotations

import re

import pytest
from sessions import Clock, Session

pytestmark = pytest.mark.slow

QUEUE_LIMIT = "set_queue_limits('q', max_running => 1)"
TENANT_LIMIT = "set_tenant_limits('q', max_running => 5)"
CLAIM = "claim_job_batch('other', '{q}', batch_size => 1)"


@pytest.fixture
def clock(db: Session):
    with Clock(db.conn) as clock:
        yield clock


@pytest.fixture
def jobs(db: Session, clock: Clock) -> list[int]:
    """Two jobs that have waited long enough to be an alarm."""
    db.rows("select pgbaton.create_queue('q'), pgbaton.set_tenant_mode('q')")
    db.take_keys_as_labels()
    jobs = [db.enqueue("q", key, tags=["tenant:a"]) for key in "ab"]
    clock.advance("1 hour")
    return jobs


def holds(db: Session, job: int) -> tuple[str, list[str]]:
    return db.rows("select status, holds from pgbaton.job_statuses(%s)", [job])[0]


def sessions_in(text: str) -> list[int]:
    return [int(pid) for pid in re.findall(r"session (\d+)", text)]


def named(db: Session, job: int) -> dict[str, list[int]]:
    """The sessions that the causes of a job name, by kind."""
    causes = db.rows("select kind, concat(advice) from pgbaton.wait_causes(%s)", job)
    return {kind: sessions_in(advice) for kind, advice in causes}


def findings(db: Session) -> dict[str, list[int]]:
    """The sessions that the findings name, by kind."""
    found = db.rows("select kind, concat(cause, advice) from pgbaton.findings('q')")
    return {kind: sessions_in(words) for kind, words in found}


@pytest.mark.parametrize(
    "change", ["drop_queue('q', true)", "set_fifo_mode('q', true)", QUEUE_LIMIT, TENANT_LIMIT]
)
def test_a_change_that_waits_for_an_open_claim(db: Session, open_session, jobs, change):
    db.rows("select pgbaton.set_queue_limits('q', max_running => 9)")
    worker, operator = open_session(), open_session()
    worker.begin()
    worker.claim("q", 1)
    assert holds(db, jobs[1]) == ("ready", ["no worker"])
    operator.begin()
    call = operator.start(f"select pgbaton.{change}").until_blocked(worker)

    assert db.claim("q") == {}
    assert holds(db, jobs[1]) == ("ready", ["queue change"])
    both = [operator.pid, worker.pid]
    assert named(db, jobs[1]) == {"queue change": both}
    assert findings(db)["backlog"] == findings(db)["queue change"] == both

    worker.rollback()
    call.rows()
    assert named(db, jobs[1]) == {"queue change": [operator.pid]}
    operator.rollback()
    assert (holds(db, jobs[1]), [*findings(db)]) == (("ready", ["no worker"]), ["no worker"])


def test_a_change_that_stops_no_claim_is_no_hold(db: Session, open_session, jobs):
    operator = open_session()
    operator.begin()
    operator.rows("select pgbaton.set_queue_limits('q', rate_count => 1, rate_interval => '1 s')")
    assert holds(db, jobs[0]) == ("ready", ["no worker"])
    assert list(db.claim("q")) == jobs


@pytest.mark.parametrize(
    ("setup", "call"),
    [
        (None, "claim_job_batch('other')"),
        (None, "report_and_claim('[]', 'other')"),  # claims in a subtransaction
        (None, "set_fifo_mode('q', true)"),
        ("set_fifo_mode('q', true)", "claim_job_batch('other')"),
        (QUEUE_LIMIT, CLAIM),
        (TENANT_LIMIT, CLAIM),
    ],
)
def test_an_open_transaction_that_claims_skip(db: Session, open_session, jobs, setup, call):
    if setup:
        db.rows(f"select pgbaton.{setup}")
    other = open_session()
    other.begin()
    other.rows(f"select pgbaton.{call}")

    assert db.claim("q") == {}
    assert holds(db, jobs[1]) == ("ready", ["open transaction"])
    assert named(db, jobs[1]) == {"open transaction": [other.pid]}
    assert findings(db)["backlog"] == [other.pid]
    other.rollback()
    assert holds(db, jobs[1]) == ("ready", ["no worker"])


def test_an_open_producer_is_no_hold(db: Session, open_session, jobs):
    db.rows(f"select pgbaton.{TENANT_LIMIT}")
    producer = open_session()
    producer.begin()
    producer.enqueue("q", "c", tags=["tenant:a"], after=jobs)
    assert holds(db, jobs[0]) == ("ready", ["no worker"])
    assert list(db.claim("q")) == jobs


def test_an_open_completion_keeps_an_expired_lease(db: Session, open_session, jobs, clock):
    worker = open_session()
    claimed = worker.claim("q")
    worker.begin()
    worker.complete(claimed)
    assert holds(db, jobs[0]) == ("running", ["running"])
    clock.advance("1 hour")
    assert db.claim("q") == {}
    assert holds(db, jobs[0]) == ("running", ["running", "open transaction"])
    assert named(db, jobs[0])["open transaction"] == [worker.pid]
