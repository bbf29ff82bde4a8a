"""A claim that registers its worker loses no job and no wake-up."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from sessions import Clock, Session
from workers import wait_until

pytestmark = pytest.mark.slow

Open = Callable[[], Session]
SUBSCRIPTIONS = json.dumps([{"queue": q, "job_type": t} for q in "qr" for t in ("", "a", "b")])


def claim(worker: Session) -> tuple[list[int], float, dict[str, str]]:
    *jobs, (_, wait, headers) = worker.rows(
        "select id, wait, headers from pgbaton.report_and_claim('[]', 'w', %s, max_wait => '30 s')"
        " where kind in ('claimed', 'next')",
        SUBSCRIPTIONS,
    )
    return [job for job, _, _ in jobs], wait.total_seconds(), headers or {}


def wait(worker: Session) -> float:
    query = "select wait from pgbaton.wait_for_subscriptions('w', %s, take_turns => true)"
    return worker.one(query, SUBSCRIPTIONS).total_seconds()


@pytest.fixture
def clock(db: Session) -> Iterator[Clock]:
    with Clock(db.conn) as clock:
        yield clock


@pytest.fixture(params=["standard", "fifo"])
def worker(db: Session, open_session: Open, clock: Clock, request) -> Session:
    """Idle, on queues whose first lane exists."""
    for name in "qr":
        db.rows("select pgbaton.create_queue(%s, %s::pgbaton.queue_policy)", name, request.param)
        db.take_keys_as_labels()
    db.enqueue("q", "first")
    db.complete(db.claim("q"))
    session = open_session()
    session.never_waits()
    assert claim(session)[0] == []
    return session


def test_a_claim_registers_and_one_wait_settles(db: Session, worker: Session) -> None:
    job = db.enqueue("q", "k")
    assert claim(worker) == ([job], 0.2, {"wait_reason": "idle", "registered": "true"})
    assert wait(worker) == 30
    before = db.one("select pgbaton.wake_ups()")
    db.enqueue("r", "k", job_type="a")
    assert db.one("select pgbaton.wake_ups()") == before + 1


def test_the_next_claim_settles_too(db: Session, worker: Session) -> None:
    assert claim(worker) == ([], 30, {"wait_reason": "idle", "registered": "true"})


def test_a_settled_worker_finds_a_job_that_nobody_announced(db: Session, worker: Session) -> None:
    assert wait(worker) == 30
    db.begin()
    db.rows("set local pgbaton.notify = off")
    job = db.enqueue("q", "k")
    db.commit()
    assert claim(worker)[:2] == ([job], 0.2)


def test_a_queue_that_is_being_changed_is_not_slept_on(db: Session, worker: Session) -> None:
    """Claims skip it, and a rollback of the change notifies nobody."""
    job = db.enqueue("q", "k")
    db.begin()
    db.rows(
        "select pg_advisory_xact_lock(pgbaton._advisory_class('queue drain'), id)"
        " from pgbaton.queue"
    )
    assert [claim(worker)[:2] for _ in range(3)] == [([], 0.2)] * 3
    db.rollback()
    assert claim(worker)[0] == [job]


@pytest.mark.parametrize("shape", ["fan-out", "cascade"])
def test_a_child_is_not_slept_on_while_other_queues_children_are_released(
    db: Session, worker: Session, clock: Clock, shape: str
) -> None:
    db.rows("select pgbaton.create_queue('unserved')")
    db.take_keys_as_labels()
    last = parent = db.enqueue("q", "parent")
    token = db.claim("q")[parent]
    add = "select pgbaton.enqueue_job(%s, singleton_key => 'k', after => %s, on_failed => %s)"
    if shape == "fan-out":
        db.rows(f"{add} from generate_series(1, 1200)", "unserved", [parent], "run")
    else:
        for _ in range(6):
            last = db.one(add, "unserved", [last], "cancel")
    child = db.one(add, "q", [last], "run")
    if shape == "fan-out":
        db.complete({parent: token})
    else:
        db.rows("select pgbaton.fail_job(%s, 'no', %s, false)", parent, token)
    for _ in range(20):
        clock.advance("0.2 seconds")
        jobs, seconds, headers = claim(worker)
        if jobs:
            break
        assert (seconds if "registered" in headers else wait(worker)) <= 0.2
    assert jobs == [child]


def test_an_old_snapshot_does_not_register(worker: Session) -> None:
    worker.begin("repeatable read")
    assert claim(worker)[2] == {"wait_reason": "idle"}
    worker.rollback()


def test_a_producer_that_missed_the_claim_is_waited_for(db: Session, worker: Session) -> None:
    db.begin()
    job = db.enqueue("q", "k")
    assert claim(worker)[:2] == ([], 0.2)
    assert [wait(worker), wait(worker)] == [0.2, 0.2]
    db.commit()
    assert wait(worker) == 0
    assert claim(worker)[0] == [job]


def test_a_locked_job_is_neither_waited_for_nor_slept_on(db: Session, worker: Session) -> None:
    job = db.enqueue("q", "k")
    db.begin()
    assert list(db.claim("q")) == [job]
    assert claim(worker) == ([], 0.05, {"wait_reason": "busy", "registered": "true"})
    db.rollback()
    assert claim(worker)[0] == [job]


def test_a_due_job_of_high_priority_goes_first(db: Session, worker: Session, clock: Clock) -> None:
    urgent = db.enqueue("r", "k", priority=200, delay="0.3 seconds")
    job = db.enqueue("q", "k")
    clock.advance("0.4 seconds")
    assert claim(worker)[0] == [urgent, job]


def test_a_released_job_is_found_behind_the_watermark(
    db: Session, worker: Session, clock: Clock
) -> None:
    db.enqueue("q", "held")
    [(job, token)] = db.claim("q").items()
    for key in "abc":
        db.rows("select nextval('pgbaton.position_seq') from generate_series(1, 300)")
        clock.advance("6 seconds")
        assert [db.enqueue("q", key)] == claim(worker)[0]
    assert db.one("select bool_or(has_watermark) from pgbaton.lane")
    db.rows("select pgbaton.release_jobs(array[%s::bigint], %s)", job, token)
    assert wait(worker) == 0
    assert claim(worker)[0] == [job]


def test_a_first_limit_and_a_pause_hold(db: Session, worker: Session) -> None:
    db.rows("select pgbaton.set_queue_limits('q', max_running => 1), pgbaton.pause_queue('r')")
    assert [db.enqueue("q", "a")] == claim(worker)[0]
    db.enqueue("q", "b")
    db.enqueue("r", "b")
    assert claim(worker)[0] == []


def test_a_queue_that_was_created_again_keeps_its_job_types(db: Session, worker: Session) -> None:
    pairs = json.dumps([{"queue": q, "job_type": t} for q, t in ("qa", "qb", "rc")])
    query = "select id from pgbaton.report_and_claim('[]', 'w', %s) where kind = 'claimed'"
    assert worker.rows(query, pairs) == []
    db.rows("select pgbaton.drop_queue('r'), pgbaton.create_queue('r')")
    db.enqueue("r", job_type="a")
    job = db.enqueue("r", job_type="c")
    assert worker.rows(query, pairs) == [(job,)]


def test_an_operators_cancellation_wakes_a_worker_for_the_end_of_the_chain(db, worker, clock):
    db.rows("select pgbaton.create_queue('unserved')")
    db.take_keys_as_labels()
    add = "select pgbaton.enqueue_job(%s, singleton_key => 'k', after => %s, on_failed => %s)"
    first = db.enqueue("unserved")
    last = db.one(add, "q", [db.one(add, "unserved", [first], "cancel")], "run")
    assert [wait(worker) for _ in range(3)][-1] == 30
    before = db.one("select pgbaton.wake_ups()")
    db.rows("select pgbaton.cancel_jobs(job_ids => %s::bigint[])", [first])
    assert db.one("select pgbaton.wake_ups()") == before + 1
    assert claim(worker)[0] + claim(worker)[0] == [last]


def test_a_job_that_arrives_during_the_only_workers_claim_is_not_slept_on(db, worker, open_session):
    job, claimer = db.enqueue("q", "k"), open_session()
    db.begin()
    db.rows("alter sequence pgbaton.lease_token_seq increment 1")  # holds up the lease
    with ThreadPoolExecutor(1) as threads:
        claiming = threads.submit(claim, claimer)
        blockers = "select pg_blocking_pids(%s)"
        wait_until(lambda: worker.one(blockers, claimer.pid), "the claim to wait")
        db.enqueue("r", "k")
        db.commit()
        assert claiming.result()[:2] == ([job], 0.002)


def test_a_claim_that_is_blocked_elsewhere_announces_the_slot_that_it_freed(db, worker):
    db.rows("select pgbaton.set_queue_limits('q', max_running => 1)")
    db.enqueue("q", "k")
    [(job, token)] = db.claim("q").items()
    db.enqueue("q", "waiting", job_type="foreign")
    db.rows("select pgbaton.wait_for_jobs('other', '{q}', '{foreign}')")
    db.enqueue("r", "k")
    db.begin()
    assert db.claim("r")
    before = worker.one("select pgbaton.wake_ups()")
    worker.rows(
        "select pgbaton.report_and_claim(%s, 'w', %s, max_wait => '30 s')",
        json.dumps([{"job_id": job, "lease_token": token}]),
        SUBSCRIPTIONS,
    )
    assert worker.one("select pgbaton.wake_ups()") == before + 1
    db.rollback()


@pytest.mark.parametrize("commits", ["before the report", "after the report"])
def test_a_report_sleeps_only_briefly_on_a_dead_workers_job(db, worker, clock, commits):
    """The producer is open during the claim, so it does not see the row that the claim writes."""
    clock.advance("1 millisecond")
    register = "select pgbaton.wait_for_subscriptions(%s, %s, take_turns => true)"
    for name in ("dead", "dead too"):
        db.rows(register, name, SUBSCRIPTIONS)
    first = db.enqueue("q", "first job")
    db.begin()
    job = db.enqueue("r", "k", job_type="a")
    assert claim(worker)[0] == [first]
    if commits == "before the report":
        db.commit()
    [(seconds, headers)] = worker.rows(
        "select wait, headers from pgbaton.report_and_claim('[]', 'w', %s, max_wait => '30 s',"
        " completed_ids => array[%s::bigint],"
        " completed_tokens => array[(pgbaton.get_job(%s)).lease_token])",
        SUBSCRIPTIONS, first, first,
    )  # fmt: skip
    assert (seconds.total_seconds(), headers["wait_reason"]) == (0.2, "busy")
    if commits == "after the report":
        db.commit()
    clock.advance("0.2 seconds")
    assert wait(worker) == 0
    assert claim(worker)[0] == [job]
