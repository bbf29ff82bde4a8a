"""Retention, schedules and health while other sessions are at work."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from load import wait_until
from sessions import Clock, Session

pytestmark = pytest.mark.slow

Open = Callable[[], Session]
Sound = Callable[[], None]


def maintain(session: Session) -> dict[str, int]:
    return session.one("select pgbaton.run_maintenance()")


def run_all(worker: Session) -> list[int]:
    ran: list[int] = []
    while claimed := worker.claim("q", 1):
        assert worker.complete(claimed) == ["ok"]
        ran += claimed
    return ran


def test_retention_blocks_no_producer_or_worker(open_session, db, clock, sound):
    db.rows("select pgbaton.create_fifo_queue('q', retention => '1 day')")
    db.enqueue("q", "k")
    run_all(db)
    clock.advance("2 days")
    keeper = open_session()
    keeper.begin()
    done = keeper.one("select pgbaton._maintain_delete_finished_jobs(pgbaton._now())")
    assert done["jobs_expired"] == 1
    db.never_waits()
    job = db.enqueue("q", "k")
    assert run_all(db) == [job]
    keeper.commit()
    sound()


def test_a_parent_stays_for_a_child_that_is_not_committed_yet(open_session, db, clock, sound):
    db.rows("select pgbaton.create_queue('q', retention => '1 day')")
    parent = db.enqueue("q")
    run_all(db)
    clock.advance("2 days")
    producer = open_session()
    producer.begin()
    child = producer.one("select pgbaton.enqueue_job('q', after => array[%s::bigint])", parent)
    assert maintain(db)["jobs_expired"] == 0
    producer.commit()
    assert maintain(db)["jobs_expired"] == 0
    assert run_all(db) == [child]
    assert maintain(db)["jobs_expired"] == 1
    sound()


USES_A_LANE = {
    "producer": "select pgbaton.enqueue_job('q', job_type => 'rare')",
    "Spark task": "select pgbaton.spark_stage('run', gen_random_uuid(), 0, 0, 'q', '{1}',"
    " job_types => '{rare}')",
}


@pytest.fixture
def idle_lane(db, clock):
    db.rows("select pgbaton.create_queue('q', retention => '1 day')")
    db.rows("select pgbaton.enqueue_job('q'), pgbaton.enqueue_job('q', job_type => 'rare')")
    run_all(db)
    clock.advance("2 days")


@pytest.mark.parametrize("who", USES_A_LANE)
def test_a_lane_stays_for_a_job_that_is_not_committed_yet(open_session, db, clock, idle_lane, who):
    other = open_session()
    other.begin()
    other.rows(USES_A_LANE[who])
    assert maintain(db)["jobs_expired"] == 2
    other.commit()
    clock.advance("2 hours")
    maintain(db)
    assert db.rows(
        "select l.job_type from pgbaton.job as j inner join pgbaton.lane as l on l.id = j.lane_id"
    ) == [("rare",)]


@pytest.mark.parametrize("who", USES_A_LANE)
def test_an_older_snapshot_does_not_use_a_deleted_lane(open_session, db, idle_lane, who):
    other = open_session()
    other.begin_with_snapshot("repeatable read")
    maintain(db)
    assert db.one("select count(*) from pgbaton.lane") == 1
    assert other.refusal(USES_A_LANE[who]) == "40001"
    other.rollback()


def test_a_step_that_reaches_the_timeout_stops_no_schedule(db, clock):
    db.rows("select pgbaton.create_queue('q', retention => '1 day')")
    db.enqueue("q")
    run_all(db)
    db.rows("select pgbaton.create_schedule('s', 'q', '* * * * *')")
    clock.advance("2 days")
    db.begin()
    # What a timeout raises and shows, without a race against a real one.
    db.rows("""
        create or replace function pgbaton._has_timed_out() returns boolean language sql
        as 'select true';
        create function public.slow() returns trigger language plpgsql
        as 'begin raise query_canceled; end';
        create trigger slow before delete on pgbaton.job for each row execute function public.slow()
    """)
    done = maintain(db)
    db.rollback()
    assert (done["scheduled"], list(done["failed"])) == (1, ["delete_finished_jobs"])


def test_retention_stops_at_its_deadline_and_continues_in_the_next_call(db, clock):
    db.rows("select pgbaton.create_queue('q', retention => '1 day')")
    db.enqueue_batch("q", 2000)
    db.complete(db.claim("q", 2000))
    clock.advance("2 days")
    db.begin()
    db.rows(
        "create or replace function pgbaton._is_past(deadline timestamptz) returns boolean"
        " language sql as 'select true'"
    )
    expired = [maintain(db)["jobs_expired"] for _ in range(4)]
    db.rollback()
    assert 0 < expired[0] <= 16 * 64
    assert sum(expired) == 2000


def test_budgets_end_well_before_the_statement_timeout(db):
    db.rows("set statement_timeout = '30s'")
    assert db.rows(
        "select pgbaton._deadline('1 hour') - interval '7.5 seconds'"
        " between statement_timestamp() and clock_timestamp(),"
        " pgbaton._has_timed_out()"
    ) == [(True, False)]


def test_maintenance_on_an_older_snapshot_keeps_a_late_completion(
    open_session: Open, db: Session, clock: Clock, sound: Sound
) -> None:
    db.rows("select pgbaton.create_queue('q', retention => '1 day', lease => '30 days')")
    jobs = db.enqueue_batch("q", 20)
    db.complete(db.claim("q", 19))
    (late,) = db.claim("q").items()
    clock.advance("3 days")
    other = open_session()
    other.begin_with_snapshot("repeatable read")
    db.complete(dict([late]))
    maintain(other)
    other.commit()
    sound()
    assert db.rows("select id from pgbaton.finished_jobs where id = %s", late[0]) == [(jobs[19],)]


def test_two_sessions_run_a_schedule_once(open_session: Open, db: Session, clock: Clock) -> None:
    db.rows("select pgbaton.create_queue('q')")
    db.rows("select pgbaton.create_schedule('s', 'q', '* * * * *')")
    clock.advance("1 minute")
    first, second = open_session(), open_session()
    first.begin()
    assert maintain(first)["scheduled"] == 1
    assert "skipped" in maintain(second)
    first.commit()
    assert maintain(second)["scheduled"] == 0
    assert len(db.claim("q")) == 1


def test_health_sees_an_old_snapshot(open_session: Open, db: Session, clock: Clock) -> None:
    def snapshot() -> tuple[str, str]:
        (found,) = db.rows(
            "select status, detail from pgbaton.health() where check_name = 'oldest snapshot'"
        )
        return found

    reader = open_session()
    reader.begin_with_snapshot("repeatable read")
    assert snapshot()[0] == "ok"
    clock.advance("6 minutes")
    assert snapshot()[0] == "warn"
    # An autovacuum that began before the reader is older for as long as it runs.
    named = "select arguments from pgbaton.findings() where action = 'pg_terminate_backend'"
    wait_until(lambda: db.rows(named) == [({"pid": reader.pid},)], "the reader is named")
    clock.advance("1 hour")
    assert snapshot()[0] == "bad"
    reader.commit()
    # An autovacuum has a snapshot as well, and is an hour old by the clock of the test.
    status, detail = snapshot()
    assert status == "ok" or f"session {reader.pid} " not in detail


def test_the_inbox_is_left_alone_while_somebody_writes(
    open_session: Open, db: Session, clock: Clock, sound: Sound
) -> None:
    db.rows("select pgbaton.create_queue('q')")
    writer = open_session()
    writer.begin()
    writer.rows("insert into pgbaton.enqueue_inbox (queue) values ('q')")
    db.never_waits()
    db.rows("select pgbaton._maintain_empty_inbox(now())")
    assert db.one("select pg_relation_size('pgbaton.inbox_row')") > 0
    writer.commit()
    db.rows("select pgbaton._maintain_empty_inbox(now())")
    assert db.one("select pg_relation_size('pgbaton.inbox_row')") == 0
    assert len(db.claim("q")) == 1
    sound()
