"""Turns, pauses and limits of tenants against open transactions and old snapshots."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from datetime import timedelta

import pytest
from psycopg.errors import SerializationFailure
from psycopg.types.json import Jsonb
from sessions import Session

pytestmark = pytest.mark.slow

Open = Callable[[], Session]
LEVELS = ["read committed", "repeatable read", "serializable"]
CLAIM = "select id from pgbaton.claim_job_batch('w', '{q}')"


@pytest.fixture(autouse=True)
def queue(db: Session, sound: Callable[[], None]) -> Iterator[None]:
    db.rows("select pgbaton.create_queue('q', lease => '1 h'), pgbaton.set_tenant_mode('q')")
    db.never_waits()
    yield
    sound()


@pytest.fixture
def other(open_session: Open) -> Session:
    return open_session()


def add(session: Session, tenant: str = "a", job_type: str = "") -> int:
    return session.enqueue("q", tags=[f"tenant:{tenant}"], job_type=job_type)


def turns(db: Session) -> int:
    return db.one("select count(*) from pgbaton.turn")


def idle_wait(db: Session) -> timedelta:
    return db.one("select wait from pgbaton.report_and_claim('[]', 'w') where kind = 'next'")


@pytest.mark.parametrize("level", LEVELS)
def test_an_open_producer_keeps_its_turn_and_lets_workers_sleep(
    db: Session, other: Session, level: str
) -> None:
    first = add(db)
    other.begin(level)
    second = add(other)
    assert list(db.claim("q")) == [first]
    assert idle_wait(db) == timedelta(seconds=30)
    other.commit()
    assert list(db.claim("q")) == [second]
    assert turns(db) == 0


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_producer_does_not_wait_for_a_claim_that_retires_its_lane(
    db: Session, other: Session, end: str
) -> None:
    add(db)
    other.begin()
    assert other.claim("q")
    job = add(db)
    other.end(end)
    assert job in db.claim("q")


def test_serializable_producers_add_one_turn_each_and_do_not_conflict(
    db: Session, open_session: Open
) -> None:
    add(db)
    producers = [open_session(), open_session()]
    for producer in producers:
        producer.begin("serializable")
    for producer in producers * 3:
        add(producer)
    for producer in producers:
        producer.commit()
    assert turns(db) == 3
    assert len(db.claim("q")) == 7
    assert turns(db) == 0


def test_maintenance_merges_the_turns_of_a_lane_without_workers(db: Session) -> None:
    for _ in range(9):
        db.begin("repeatable read")
        add(db)
        db.commit()
    db.rows("select pgbaton.run_maintenance()")
    assert turns(db) == 3
    assert len(db.claim("q")) == 9


def test_claims_with_old_snapshots_retire_a_lane_without_losing_a_job(
    db: Session, other: Session
) -> None:
    first = add(db)
    other.begin_with_snapshot("repeatable read")
    unseen = add(db)
    assert list(other.claim("q")) == [first]
    assert not other.claim("q")
    other.commit()
    other.begin("repeatable read")
    assert list(other.claim("q")) == [unseen]
    other.commit()
    assert turns(db) == 0


@pytest.mark.parametrize("span", [1, 3])
def test_an_open_claim_of_many_turns_locks_only_what_it_takes(
    db: Session, other: Session, span: int
) -> None:
    batch = "select * from pgbaton.enqueue_batch('q', array_fill(jsonb '{}', %s), tags => %s)"
    jobs = [
        [job for _ in range(6 // span) for (job,) in db.rows(batch, [span], [f"tenant:{n}"])]
        for n in range(5)
    ]
    other.begin()
    assert list(other.claim("q", 9)) == [job for own in jobs for job in own[:2]][:9]
    # The rest of a span that was cut stays locked.
    free = {job for own in jobs for job in own[max(span, 2) :]} | (
        {jobs[4][1]} if span == 1 else set()
    )
    assert set(db.claim("q", 100)) == free


def test_a_claim_of_many_turns_skips_those_of_an_open_claim(db: Session, other: Session) -> None:
    jobs = [add(db, str(n % 10)) for n in range(20)]
    other.begin()
    assert list(other.claim("q", 3)) == jobs[:3]
    assert list(db.claim("q", 7)) == jobs[3:10]


@pytest.mark.parametrize(("spans", "taken"), [([1, 1, 4, 4], [2, 3]), ([4, 1, 1, 1], [4, 5])])
def test_a_share_is_exact_behind_locked_spans(
    db: Session, other: Session, spans: list[int], taken: list[int]
) -> None:
    batch = "select * from pgbaton.enqueue_batch('q', array_fill(jsonb '{}', %s), tags => %s)"
    jobs = [job for span in spans for (job,) in db.rows(batch, [span], ["tenant:a"])]
    others = [add(db, tenant) for tenant in "bbccdd"]
    other.begin()
    other.rows("select pgbaton.cancel_jobs(job_ids => %s::bigint[])", jobs[: taken[0]])
    assert list(db.claim("q", 8)) == [jobs[n] for n in taken] + others


def test_two_claims_serve_one_tenant(db: Session, other: Session) -> None:
    jobs = [add(db), add(db)]
    other.begin()
    assert [*other.claim("q", 1), *db.claim("q", 1)] == jobs
    other.commit()


@pytest.mark.parametrize("limit", ["1", "null, 1, '1 h'"])
def test_an_open_claim_counts_against_a_limit(db: Session, other: Session, limit: str) -> None:
    db.rows(f"select pgbaton.set_tenant_limits('q', null, {limit})")
    add(db)
    other.begin()
    assert other.claim("q")
    add(db, job_type="new lane")
    free = add(db, "b")
    assert list(db.claim("q")) == [free]
    other.commit()
    assert not db.claim("q")


@pytest.mark.parametrize("has_run", [False, True])
def test_an_old_snapshot_cannot_exceed_a_limit(db: Session, other: Session, has_run: bool) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', max_running => 1)")
    if has_run:
        add(db)
        db.complete(db.claim("q"))
    add(db, job_type="x")
    add(db, job_type="y")
    of_type = "select id from pgbaton.claim_job_batch('w', '{q}', array[%s])"
    other.begin_with_snapshot("repeatable read")
    assert db.rows(of_type, "x")
    assert other.refusal(of_type, "y") == "40001"
    other.rollback()


@pytest.mark.parametrize("job_type", ["", "a lane that the worker did not see"])
@pytest.mark.parametrize("level", LEVELS[:2])
def test_a_slot_that_is_about_to_be_freed_is_not_lost(
    db: Session, other: Session, level: str, job_type: str
) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', max_running => 1)")
    add(db)
    running = db.claim("q")
    other.begin(level)
    other.complete(running)
    job = add(db, job_type=job_type)
    assert not db.claim("q")
    other.commit()
    assert list(db.claim("q")) == [job]


def test_a_first_limit_counts_an_open_claim(db: Session, other: Session) -> None:
    add(db)
    add(db)
    db.begin()
    assert db.claim("q", 1)
    limiting = other.start("select pgbaton.set_tenant_limits('q', null, 1)").until_blocked(db)
    db.commit()
    limiting.rows()
    assert not db.claim("q")


def test_a_lane_that_appears_during_a_resume_is_not_deferred(db: Session, other: Session) -> None:
    db.rows("select pgbaton.pause_tenant('q', 'a', '1 day')")
    other.begin()
    other.rows("select pgbaton.resume_tenant('q', 'a')")
    job = add(db)
    assert not db.claim("q")
    other.commit()
    assert list(db.claim("q")) == [job]


def test_a_resume_at_repeatable_read_says_if_nothing_was_paused(db):
    db.begin_with_snapshot("repeatable read")
    assert db.one("select pgbaton.resume_tenant('q', 'a')") is False
    db.commit()


def test_a_resume_with_an_old_snapshot_is_refused(db: Session, other: Session) -> None:
    other.begin_with_snapshot("repeatable read")
    db.rows("select pgbaton.pause_tenant('q', 'a', '1 day')")
    assert other.refusal("select pgbaton.resume_tenant('q', 'a')") == "40001"
    other.rollback()


@pytest.mark.parametrize("has_enqueued", [False, True])
def test_a_pause_of_the_queue_and_a_producer_do_not_disturb_each_other(
    db: Session, other: Session, has_enqueued: bool
) -> None:
    add(db)
    [(job, token)] = db.claim("q").items()
    other.begin_with_snapshot("repeatable read")
    if has_enqueued:
        add(other, "b")
    pause = {"outcome": "deferred", "run_in": "1 h", "pause": "queue"}
    outcomes = Jsonb([{"job_id": job, "lease_token": token, **pause}])
    db.rows("select from pgbaton.report_and_claim(%s)", outcomes)
    add(other, "b")
    other.commit()
    assert not db.rows(CLAIM)


@pytest.mark.parametrize("has_ring", [False, True])
def test_concurrent_first_producers_give_a_tenant_one_turn(
    db: Session, open_session: Open, has_ring: bool
) -> None:
    small = [add(db, "b")] if has_ring else []
    producers = [open_session() for _ in range(3)]
    for producer in producers:
        producer.begin()
    for producer in producers * 5:
        add(producer)
    for producer in producers:
        producer.commit()
    small += [add(db, "b") for _ in range(5 - len(small))]
    assert sum(job in small for _ in range(8) for job in db.claim("q", 1)) == 4
    assert len(db.claim("q", 100)) == 12


def test_resuming_a_tenant_without_a_pause_stops_no_claim(db: Session, other: Session) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', max_running => 1)")
    add(db)
    other.begin()
    other.rows("select pgbaton.resume_tenant('q', 'b')")
    assert db.claim("q")
    other.commit()


def test_a_clock_repair_that_skips_a_start_keeps_the_rate_exact(
    db: Session, other: Session
) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', 'a', null, 3, '1 h')")
    for _ in range(3):
        add(db)
        assert db.claim("q")
    add(db)
    db.rows(
        "update pgbaton.tenant_start set started_at = started_at + '1 day',"
        " expires_at = expires_at + '1 day' returning 1"
    )
    other.begin()
    other.rows("select from pgbaton.tenant_start where total = 2 for update")
    db.rows("select pgbaton._repair_future_pauses_and_starts(null)")
    other.commit()
    assert db.one("select array_agg(total) from pgbaton.tenant_start where started_at < now()") == [
        1
    ]
    assert not db.claim("q")


def test_duplicate_lanes_share_the_limit_of_their_tenant(db: Session, open_session: Open) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', 'a', 3)")
    add(db, "b")
    assert db.claim("q")
    producers = [open_session() for _ in range(3)]
    for producer in producers:
        producer.begin()
    for producer in producers * 5:
        add(producer)
    for producer in producers:
        producer.commit()
    add(db, "b")
    assert len(db.claim("q", 100)) == 4
    assert not db.claim("q")


def test_two_first_claims_that_see_different_lanes_cannot_exceed_a_limit(
    db: Session, other: Session
) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', max_running => 1)")
    for session in (db, other):
        session.begin()
        add(session)
    assert db.claim("q")
    second = other.start(CLAIM).until_blocked(db)
    db.commit()
    with pytest.raises(SerializationFailure):
        second.rows()
    other.rollback()


@pytest.mark.parametrize("is_on_again", [False, True])
def test_a_pause_that_commits_after_tenants_are_turned_off_holds_nothing(
    db: Session, other: Session, is_on_again: bool
) -> None:
    job = add(db)
    other.begin()
    other.rows("select pgbaton.pause_tenant('q', 'a', '1 day')")
    db.rows("select pgbaton.set_tenant_mode('q', false)")
    other.commit()
    db.rows("select pgbaton.set_tenant_mode('q', %s)", is_on_again)
    assert list(db.claim("q")) == [job]
