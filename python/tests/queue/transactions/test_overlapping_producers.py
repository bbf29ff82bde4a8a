"""What goes on without a moment in which no producer is open, since a busy queue has none."""

from __future__ import annotations

from datetime import timedelta
from uuid import uuid4

import pytest
from internals import inbox_rows, lanes_with_watermark, newest_watermark, pending_releases
from overlap import Relay
from polling import poll
from psycopg.types.json import Jsonb
from sessions import SECONDS, Session

LEVELS = pytest.mark.parametrize("level", ["read committed", "repeatable read"])
ACME = ["tenant:acme"]


@pytest.fixture
def q(db: Session) -> Session:
    db.rows("select pgbaton.create_queue('q')")
    db.never_waits()
    return db


def enqueue_jobs(session: Session, *jobs: dict) -> list[str]:
    query = "select outcome from pgbaton.enqueue_jobs('q', %s) order by ordinal"
    return [outcome for (outcome,) in session.rows(query, Jsonb(jobs))]


def wait_of(worker: Session) -> timedelta:
    return worker.one("select wait from pgbaton.wait_for_jobs('w', '{q}')")


# Parents


@LEVELS
def test_children_are_released_while_further_ones_are_added(q, open_session, sound, level):
    parent = q.enqueue("q")
    claimed = q.claim("q")
    relay = Relay(open_session, lambda one: one.enqueue("q", after=[parent]), level)
    first = relay.hand_over()
    assert q.complete(claimed) == ["ok"]
    assert list(q.claim("q")) == [first]
    for _ in range(3):
        child = relay.hand_over()
        assert list(q.claim("q")) == [child]
        assert pending_releases(q.conn) == 0
    relay.stop()
    sound()


@LEVELS
def test_a_late_completion_does_not_wait_for_the_producers_of_children(
    q, open_session, sound, level
):
    parent = q.enqueue("q")
    claimed = q.claim("q")
    q.rows("select pgbaton.mark_job_unknown_stopped(%s)", parent)
    relay = Relay(open_session, lambda one: one.enqueue("q", after=[parent]), level)
    first = relay.hand_over()
    assert q.claim("q") == {}
    assert q.complete(claimed) == ["ok"]
    second = relay.hand_over()
    assert sorted(q.claim("q")) == [first, second]
    relay.stop()
    sound()


def test_a_child_that_a_late_completion_missed_is_released(q, open_session, sound):
    parent = q.enqueue("q")
    claimed = q.claim("q")
    q.rows("select pgbaton.mark_job_unknown_stopped(%s)", parent)
    producer, finisher = open_session(), open_session()
    producer.begin()
    child = producer.enqueue("q", after=[parent])
    finisher.never_waits()
    finisher.begin()
    assert finisher.complete(claimed) == ["ok"]
    producer.commit()
    assert q.claim("q") == {}
    finisher.commit()
    assert list(q.claim("q")) == [child]
    sound()


# Deduplication


@LEVELS
@pytest.mark.parametrize("beside", [[], [{"dedup_id": "other", "on_duplicate": "replace"}]])
def test_duplicates_do_not_hold_the_job_that_they_repeat(q, open_session, level, beside):
    job = q.enqueue("q", dedup_id="once")
    relay = Relay(open_session, lambda one: enqueue_jobs(one, {"dedup_id": "once"}, *beside), level)
    assert relay.hand_over()[0] == "duplicate"
    assert job in q.claim("q")


@pytest.mark.parametrize("policy", ["short", "stately", "exclusive"])
def test_refused_jobs_do_not_hold_the_queued_job_of_their_key(db, open_session, policy):
    db.rows("select pgbaton.create_queue('q', %s)", policy)
    job = db.enqueue("q", "k")
    batch = {"singleton_key": "k"}, {"singleton_key": "other", "on_duplicate": "replace"}
    relay = Relay(open_session, lambda one: enqueue_jobs(one, *batch))
    assert relay.hand_over()[0].startswith("rejected")
    assert job in db.claim("q")


def test_refused_replacements_do_not_hold_a_retried_job(db, open_session):
    db.rows("select pgbaton.create_queue('q', 'exclusive', max_attempts => 1)")
    job = db.enqueue("q", "k")
    db.rows("select pgbaton.fail_job(%s, 'no', %s)", job, db.claim("q")[job])
    db.rows("select pgbaton.retry_job('q', %s)", job)
    request = {"singleton_key": "k", "on_duplicate": "replace"}
    relay = Relay(open_session, lambda one: enqueue_jobs(one, request))
    assert relay.hand_over()[0].startswith("rejected")
    assert list(db.claim("q")) == [job]


# Delays and limits


@LEVELS
def test_delayed_jobs_become_due_and_late_ones_expire(q, open_session, clock, level):
    def produce(one: Session) -> tuple[int, int]:
        late = one.enqueue("q", expires_in="500 milliseconds")
        return one.enqueue("q", delay="1 second"), late

    relay = Relay(open_session, produce, level)
    for _ in range(2):
        delayed, late = relay.hand_over()
        clock.advance("1 second")
        assert list(q.claim("q")) == [delayed]
        assert q.one("select state from pgbaton.get_job(%s)", late) == "unscheduled"


@LEVELS
@pytest.mark.parametrize(
    "hold",
    [
        "select pgbaton.set_queue_limits('q', rate_count => 1, rate_interval => '3 seconds')",
        "select pgbaton.set_tenant_limits('q', rate_count => 1, rate_interval => '3 seconds')",
    ],
)
def test_a_worker_returns_when_a_rate_refills(q, open_session, clock, sound, level, hold):
    q.rows("select pgbaton.set_tenant_mode('q')")
    q.rows(hold)
    relay = Relay(open_session, lambda one: one.enqueue("q", tags=ACME), level)
    jobs = [relay.hand_over() for _ in range(3)]
    for job in jobs:
        assert list(q.claim("q")) == [job]
        assert q.claim("q") == {}
        for _ in range(3):
            assert timedelta(0) < wait_of(q) <= timedelta(seconds=3)
        clock.advance("3001 milliseconds")
        relay.hand_over("rollback")
    relay.stop()
    sound()


@LEVELS
@pytest.mark.parametrize("limits", ["set_queue_limits", "set_tenant_limits"])
def test_a_freed_slot_goes_to_the_next_job(q, open_session, sound, level, limits):
    q.rows("select pgbaton.set_tenant_mode('q')")
    q.rows(f"select pgbaton.{limits}('q', max_running => 1)")

    def produce(one: Session) -> list[int]:
        return [one.enqueue("q", tags=ACME, job_type=kind) for kind in ("mail", "sms")]

    relay = Relay(open_session, produce, level)
    for _ in range(3):
        waiting = set(relay.hand_over())
        while waiting:
            claimed = q.claim("q")
            waiting.remove(*claimed)
            assert q.claim("q") == {}
            assert q.complete(claimed) == ["ok"]
    relay.stop()
    sound()


# Tenants


@LEVELS
def test_a_tenant_whose_lanes_are_always_in_use_gets_one_turn(q, open_session, sound, level):
    q.rows("select pgbaton.set_tenant_mode('q')")
    quiet = {q.enqueue("q", tags=["tenant:cafe"]) for _ in range(6)}

    def produce(one: Session) -> list[int]:
        return [one.enqueue("q", tags=ACME, job_type=kind) for kind in ("mail", "sms", "fax")]

    relay = Relay(open_session, produce, level)
    served = []
    for _ in range(12):
        relay.hand_over()
        served += q.claim("q", 1)
    assert quiet < set(served)
    relay.stop()
    sound()


@LEVELS
def test_a_turn_that_cannot_be_retired_keeps_no_worker_awake(q, open_session, clock, level):
    q.rows("select pgbaton.set_tenant_mode('q')")
    relay = Relay(open_session, lambda one: one.enqueue("q", tags=ACME), level)
    job = relay.hand_over()
    assert list(q.claim("q")) == [job]
    assert wait_of(q) > timedelta(0)
    job = relay.hand_over()
    q.rows("select pgbaton.pause_tenant('q', 'acme', '3 seconds')")
    assert q.claim("q") == {}
    for _ in range(3):
        assert timedelta(0) < wait_of(q) <= timedelta(seconds=3)
    clock.advance("3 seconds")
    assert list(q.claim("q")) == [job]


# Changes of a queue


@pytest.fixture
def operator(open_session) -> Session:
    session = open_session()
    session.rows("set deadlock_timeout = '10ms'")
    return session


@pytest.mark.parametrize(
    "change",
    [
        "pause_queue('q')",
        "update_queue('q', max_attempts => 9)",
        "set_queue_limits('q', rate_count => 5, rate_interval => '1 second')",
        "set_tenant_mode('q')",
        "grant_queue('pg_monitor', 'q', 'enqueue')",
    ],
)
def test_a_change_goes_before_later_producers_with_snapshots(q, open_session, operator, change):
    earlier, later = open_session(), open_session()
    earlier.begin("repeatable read")
    earlier.enqueue("q")
    changing = operator.start(f"select pgbaton.{change}").until_blocked(earlier)
    event = "select wait_event from pg_stat_activity where pid = %s"
    poll(lambda: q.one(event, operator.pid) == "advisory", SECONDS)
    later.begin("repeatable read")
    enqueue = later.start("select pgbaton.enqueue_job('q')").until_blocked(operator)
    q.enqueue("q")
    earlier.enqueue("q")
    earlier.commit()
    assert changing.refusal() is None
    assert enqueue.refusal() == "40001"


def test_a_worker_may_enqueue_while_a_change_waits_for_it(q, open_session, operator):
    q.enqueue("q")
    producer, worker = open_session(), open_session()
    worker.begin("repeatable read")
    assert worker.claim("q")
    producer.begin("repeatable read")
    producer.enqueue("q")
    changing = operator.start("select pgbaton.pause_queue('q')").until_blocked(producer)
    producer.commit()
    changing.until_blocked(worker)
    worker.enqueue("q")
    worker.commit()
    assert changing.refusal() is None


@pytest.mark.parametrize("call", ["enqueue_job('q')", "claim_job_batch('w', '{q}')"])
def test_a_change_keeps_to_the_callers_lock_timeout(q, open_session, operator, call):
    other = open_session()
    other.begin("repeatable read")
    other.rows(f"select pgbaton.{call}")
    operator.rows("set lock_timeout = '100ms'")
    assert operator.refusal("select pgbaton.pause_queue('q')") == "55P03"
    operator.rows("set lock_timeout = '25s'")
    operator.begin()
    changing = operator.start("select pgbaton.pause_queue('q')").until_blocked(other)
    other.commit()
    assert changing.refusal() is None
    assert operator.one("show lock_timeout") == "25s"


def test_a_change_of_policy_goes_before_later_producers(q, open_session):
    earlier, operator, later = open_session(), open_session(), open_session()
    operator.take_keys_as_labels()
    earlier.begin()
    earlier.enqueue("q", "k")
    change = operator.start("select pgbaton.set_fifo_mode('q', true)").until_blocked(earlier)
    later.begin()
    enqueue = later.start("select pgbaton.enqueue_job('q', singleton_key => 'l')").until_blocked(
        operator
    )
    earlier.commit()
    assert change.refusal() is None
    assert enqueue.refusal() is None


# Maintenance


def stage(session: Session) -> None:
    session.rows("select pgbaton.spark_stage('run', %s, 0, 1, 'q', '{1}')", uuid4())


@pytest.mark.parametrize("produce", [lambda one: one.enqueue("q"), stage], ids=["enqueue", "stage"])
def test_a_watermark_rises(q, open_session, clock, produce):
    q.enqueue("q")
    relay = Relay(open_session, produce, "repeatable read")
    for _ in range(5):
        q.enqueue_batch("q", 5000)
        relay.hand_over()
        clock.advance("1 second")
        while claimed := q.claim("q", 1000):
            q.complete(claimed)
    assert newest_watermark(q.conn, "lane") > 0
    assert lanes_with_watermark(q.conn) == 1


@LEVELS
def test_finished_jobs_are_deleted(q, open_session, clock, level):
    q.rows("select pgbaton.update_queue('q', retention => '1 hour')")
    q.enqueue("q", dedup_id="old")
    q.complete(q.claim("q"))
    clock.advance("2 hours")
    Relay(open_session, lambda one: one.enqueue("q", dedup_id="old", on_duplicate="skip"), level)
    assert q.one("select pgbaton.run_maintenance()")["jobs_expired"] == 1


def test_the_inbox_keeps_no_committed_row(q, open_session):
    insert = "insert into pgbaton.enqueue_inbox (queue) values ('q'), ('q')"
    relay = Relay(open_session, lambda one: one.rows(insert))
    relay.hand_over()
    assert not q.one("select pgbaton.run_maintenance()").get("failed")
    assert inbox_rows(q.conn) == 0
    relay.stop()
    assert len(q.claim("q")) == 4


def test_a_schedule_whose_key_stays_locked_is_reported_and_runs_later(db, open_session, clock):
    db.rows("select pgbaton.create_fifo_queue('q')")
    for name in ("busy", "own"):
        query = "select pgbaton.create_schedule(%s, 'q', '* * * * *', singleton_key => %s)"
        db.rows(query, name, name)
    relay = Relay(open_session, lambda one: one.enqueue("q", "busy"))
    clock.skip_to_next("minute")
    done = db.one("select pgbaton.run_maintenance()")
    assert done["scheduled"] == 1
    [failure] = done["failed"].values()
    assert "55P03" in failure
    relay.stop()
    assert db.one("select pgbaton.run_maintenance()")["scheduled"] == 1


def test_unused_lanes_are_deleted_in_an_hour_without_a_slow_producer(q, open_session, clock):
    q.rows("select pgbaton.update_queue('q', max_lanes => 2, retention => '1 hour')")
    q.enqueue("q")
    q.enqueue("q", job_type="old")
    q.complete(q.claim("q"))
    clock.advance("2 hours")
    new_lane = "select pgbaton.enqueue_job('q', job_type => 'new')"
    relay = Relay(open_session, lambda one: one.enqueue("q"))
    assert q.one("select pgbaton.run_maintenance()")["jobs_expired"] == 2
    assert q.refusal(new_lane) == "PB010"
    relay.stop()
    clock.advance("61 minutes")
    q.rows("select pgbaton.run_maintenance()")
    assert q.refusal(new_lane) is None
