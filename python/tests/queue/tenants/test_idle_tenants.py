"""Idle tenants leave no turns behind, and an idle worker's claim honours turns and limits."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest
from sessions import Clock, Session

pytestmark = pytest.mark.slow

Open = Callable[[], Session]
REGISTERED = {"wait_reason": "idle", "registered": "true"}


@pytest.fixture(autouse=True)
def queues(db: Session, sound: Callable[[], None]) -> Iterator[None]:
    for name in "qr":
        db.rows("select pgbaton.create_queue(%s, lease => '1 h')", name)
        db.rows("select pgbaton.set_tenant_mode(%s)", name)
        db.rows("select pgbaton.set_tenant_limits(%s, null, 1)", name)
    for job_type in "xyz":
        add(db, job_type)
        db.complete(db.claim("q"))
    db.never_waits()
    yield
    sound()


@pytest.fixture
def worker(open_session: Open) -> Session:
    session = open_session()
    session.never_waits()
    assert claim(session)[0] == []
    return session


def add(session: Session, job_type: str = "x", tenant: str = "a", queue: str = "q") -> int:
    return session.enqueue(queue, tags=[f"tenant:{tenant}"], job_type=job_type)


def claim(worker: Session) -> tuple[list[int], float, dict[str, str]]:
    *jobs, (_, wait, headers) = worker.rows(
        "select id, wait, headers from pgbaton.report_and_claim('[]', 'w', max_wait => '30 s')"
        " where kind in ('claimed', 'next')"
    )
    return [job for job, _, _ in jobs], wait.total_seconds(), headers or {}


def wait(worker: Session) -> float:
    query = "select wait from pgbaton.wait_for_jobs('w', take_turns => true)"
    return worker.one(query).total_seconds()


def test_an_idle_tenant_has_no_turn(db: Session) -> None:
    assert db.rows("select 1 from pgbaton.turn union all select 1 from pgbaton.joint_turn") == []


def test_a_claim_in_turn_registers(db: Session, worker: Session) -> None:
    jobs = [add(db), add(db, queue="r")]
    assert claim(worker) == (jobs, 0.2, REGISTERED)


@pytest.mark.parametrize("types", ["x", "xy", "xxyz", "n", "xn"])
@pytest.mark.parametrize("is_enqueue_open", [False, True])
def test_jobs_that_arrive_during_a_completion_keep_their_turn(
    db: Session, worker: Session, open_session: Open, types: str, is_enqueue_open: bool
) -> None:
    add(db)
    running, finisher = db.claim("q"), open_session()
    if is_enqueue_open:
        db.begin()
        jobs = [add(db, job_type) for job_type in types]
    finisher.begin()
    finisher.complete(running)
    if is_enqueue_open:
        db.commit()
    else:
        jobs = [add(db, job_type) for job_type in types]
    assert claim(worker)[0] == claim(worker)[0] == []
    assert [wait(worker) for _ in range(3)] == [0.2] * 3
    finisher.commit()
    assert wait(worker) == 0
    [job] = claim(worker)[0]
    assert job in jobs


def test_a_claim_that_takes_the_last_slot_keeps_the_turn(db: Session, open_session: Open) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', null, 3)")
    add(db)
    running, finisher = db.claim("q"), open_session()
    finisher.begin()
    finisher.complete(running)
    for job_type in "xyzxyz":
        add(db, job_type)
    assert [len(db.claim("q", 1)) for _ in range(4)] == [1, 1, 0, 0]
    finisher.commit()
    assert len(db.claim("q")) == 1


def test_the_end_of_a_pause_is_waited_for(db: Session, worker: Session, clock: Clock) -> None:
    db.rows("select pgbaton.pause_tenant('q', 'a', '3 s')")
    job = add(db)
    assert claim(worker)[0] == []
    assert [wait(worker) for _ in range(2)][-1] == 3
    clock.advance("3 seconds")
    assert claim(worker)[0] == [job]


def test_a_full_queue_does_not_hide_another(db: Session, worker: Session) -> None:
    db.rows("select pgbaton.set_queue_limits('q', max_running => 1)")
    first, _, other = add(db), add(db, tenant="b"), add(db, queue="r")
    assert claim(worker)[0] == [first, other]
    assert claim(worker)[0] == []


def test_a_job_that_is_being_claimed_is_not_chased(db: Session, worker: Session) -> None:
    taken = add(db)
    db.begin()
    assert list(db.claim("q")) == [taken]
    other = add(worker, tenant="b")
    assert claim(worker) == ([other], 0.2, REGISTERED)
    assert claim(worker) == ([], 0.05, {"wait_reason": "busy", "registered": "true"})
    db.rollback()
    assert claim(worker)[0] == [taken]


def test_two_idle_workers_stay_within_a_tenants_limit(db: Session, worker: Session) -> None:
    first = add(db, "x")
    worker.begin()
    assert claim(worker)[0] == [first]
    add(db, "y")
    query = """
        select id from pgbaton.report_and_claim('[]', 'v', '[{"job_type": "y"}]', max_wait => '9 s')
        where kind = 'claimed'
    """
    assert db.rows(query) == []
    worker.commit()
    assert db.rows(query) == []


@pytest.mark.parametrize(
    "hold", ["set_tenant_limits('r', null, null, 1, '3 s')", "pause_tenant('r', 'b', '3 s')"]
)
def test_the_rate_of_a_queue_does_not_hide_when_a_tenant_may_go_on(db, worker, clock, hold):
    db.rows("select pgbaton.set_queue_limits('r', rate_count => 1, rate_interval => '2 s')")
    db.rows(f"select pgbaton.{hold}")
    add(db, queue="r")
    db.complete(db.claim("r"))
    job = add(db, tenant="b" if "pause" in hold else "a", queue="r")
    for seconds in (2, 1):
        assert [wait(worker) for _ in range(2)][-1] == seconds
        clock.advance(f"{seconds} seconds")
    assert claim(worker)[0] == [job]


@pytest.mark.parametrize("scope", ["tenant", "queue"])
def test_a_standby_watches_a_slot_that_an_open_transaction_frees(db, worker, open_session, scope):
    if scope == "queue":
        db.rows("select pgbaton.set_tenant_limits('q', null, 9), pgbaton.set_queue_limits('q', 1)")
    add(db)
    running, finisher = db.claim("q"), open_session()
    db.rows("select pgbaton.wait_for_jobs('is woken', take_turns => true, max_wait => '1 h')")
    db.rows("select pgbaton.wait_for_jobs('is woken', take_turns => true, max_wait => '1 h')")
    assert [wait(worker) for _ in range(3)][-1] == 30
    finisher.begin()
    finisher.complete(running)
    add(db)
    assert [wait(worker) for _ in range(3)] == [0.2] * 3
    finisher.commit()
    assert wait(worker) == 0


def test_an_idle_claim_skips_a_tenant_that_another_claim_has_locked(db, worker):
    held, other = add(db), add(db, tenant="b")
    db.begin()
    assert db.one("select pgbaton._try_lock_tenant(id, 'a') from pgbaton.queue where name = 'q'")
    assert claim(worker)[0] == [other]
    db.commit()
    assert claim(worker)[0] == [held]


def test_an_idle_claim_skips_a_queue_whose_limits_are_being_changed(db, worker):
    held, other = add(db), add(db, queue="r")
    db.begin()
    db.rows("select pgbaton.set_tenant_limits('q', null, 2)")
    assert claim(worker)[0] == [other]
    db.commit()
    assert claim(worker)[0] == [held]


def test_an_idle_claim_starts_one_job_of_a_key_with_two_holders(db, worker):
    db.rows("select pgbaton.create_fifo_queue('f'), pgbaton.set_tenant_mode('f')")
    db.rows("select pgbaton.run_maintenance()")
    first, second = (db.enqueue("f", "k", tags=[f"tenant:{tenant}"]) for tenant in "ab")
    # No call gives a key two holders, so the second is written into the tables.
    db.rows(
        "with broken as (update pgbaton.span set state = 'pending', ready = true, held_key = 'k',"
        " slot = pgbaton._slot(null, 'pending', null, 0, 'k', lo) where lo = %s returning lane_id)"
        " select pgbaton._add_turns(array_agg(lane_id)) from broken",
        second,
    )
    assert claim(worker)[0] == [first]
    assert db.rows("select job_id from pgbaton.audit where action = 'set_aside'") == [(second,)]
