"""An open transaction that has locked a key is named, with the sessions that wait for it."""

from __future__ import annotations

import pytest
from sessions import Clock, Session
from workers import wait_until

pytestmark = pytest.mark.slow

ENQUEUE = "select pgbaton.enqueue_job('q', singleton_key => 'k')"


@pytest.fixture(autouse=True)
def queues(db: Session) -> None:
    db.rows("select pgbaton.create_fifo_queue('q'), pgbaton.create_fifo_queue('other')")


def why(db: Session, queue: str = "q", key: str = "k") -> str:
    return db.one("select why_locked from pgbaton.get_key(%s, %s)", queue, key)


@pytest.mark.parametrize("key", ["known", "new", "newer than the snapshot"])
def test_the_holder_and_all_who_wait_are_named(db: Session, open_session, key):
    holder, waiters = open_session(), [open_session(), open_session()]
    db.enqueue("q", "free")
    holder.rows("select set_config('application_name', 'import', false)")
    holder.begin("repeatable read" if "snapshot" in key else "read committed")
    holder.rows("select 1")
    if key != "new":
        db.rows(ENQUEUE)
    holder.rows(ENQUEUE)
    has = "may have" if key == "new" else "has"
    locked = f'(session {holder.pid} of "import") {has} locked this key.'
    assert locked in why(db)
    assert "No session waits" in why(db)

    calls = [waiter.start(ENQUEUE).until_blocked() for waiter in waiters]
    assert locked in why(db)
    assert "2 sessions have waited for it" in why(db)
    assert all(f"session {waiter.pid}" in why(db) for waiter in waiters)
    assert why(db, key="free") is None
    assert why(db, queue="other") is None

    holder.commit()
    for call in calls:
        call.rows()
    assert why(db) is None


def test_health_says_who_waits(db: Session, open_session):
    holder, waiters = open_session(), [open_session(), open_session()]
    snapshot = "select detail from pgbaton.health() where check_name = 'oldest snapshot'"
    notes = (
        "select queue, action, arguments, detail from pgbaton.findings()"
        " where kind = 'open transaction'"
    )
    db.rows(ENQUEUE)
    with Clock(db.conn) as clock:
        holder.begin()
        holder.rows(ENQUEUE)
        clock.advance("10 minutes")
        assert db.rows(notes) == []

        calls = [waiter.start(ENQUEUE).until_blocked() for waiter in waiters]
        [(*found, note)] = db.rows(notes)
        assert found == ["q", "pg_terminate_backend", {"pid": holder.pid}]
        for text in (note, db.one(snapshot)):
            assert all(f"session {waiter.pid}" in text for waiter in waiters)

        clock.advance("-10 minutes")
        assert db.rows(notes) == [], "a brief wait is normal"
        holder.commit()
        for call in calls:
            call.rows()


def why_without_statistics(db: Session, key: str = "k") -> str:
    """As on a server where the owner may not see what the sessions of other roles do."""
    role = f"blind_{db.pid}"
    db.begin()
    try:
        db.rows(f"create role {role} in role pg_read_all_data")
        db.rows(f"grant execute on all functions in schema pgbaton to {role}")
        db.rows(f"alter function pgbaton.get_key owner to {role}")
        return why(db, key=key)
    finally:
        db.rollback()


@pytest.mark.parametrize("is_known", [True, False])
def test_an_open_transaction_is_named_without_statistics(db: Session, open_session, is_known):
    holder = open_session()
    if is_known:
        db.rows(ENQUEUE)
    holder.begin()
    holder.rows(ENQUEUE)
    assert f"session {holder.pid}" in why_without_statistics(db)


def test_a_call_at_work_is_named_only_once_another_waits(db: Session, open_session):
    holder, waiter = open_session(), open_session()
    call = holder.start(ENQUEUE + ", pg_sleep(60)")  # it is at work until it is cancelled
    is_at_work = "select wait_event = 'PgSleep' from pg_stat_activity where pid = %s"
    wait_until(lambda: db.one(is_at_work, holder.pid))
    assert why_without_statistics(db, "unused") is None
    waiting = waiter.start(ENQUEUE).until_blocked()
    assert f"(session {holder.pid}" in why_without_statistics(db)
    db.rows("select pg_cancel_backend(%s)", holder.pid)
    assert call.refusal() == "57014"
    waiting.rows()
