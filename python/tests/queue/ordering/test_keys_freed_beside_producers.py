"""However a key becomes free, its first committed job starts while a later producer is open."""

from __future__ import annotations

import pytest
from internals import pending_releases
from overlap import Relay

LEVELS = pytest.mark.parametrize("level", ["read committed", "repeatable read"])
RUNNING = {
    "skipped": [
        "fail_job(%(job)s, 'no', %(token)s)",
        "skip_job('q', %(job)s)",
    ],
    "failed before a switch to continue": [
        "fail_job(%(job)s, 'no', %(token)s)",
        "update_queue('q', on_exhausted => 'continue')",
    ],
    "cancelled": [
        "release_jobs(array[%(job)s::bigint], %(token)s)",
        "cancel_jobs(job_ids => array[%(job)s::bigint])",
    ],
    "unknown": ["mark_job_unknown_stopped(%(job)s, '', %(token)s)"],
}


def relay_on(open_session, *keys: str, level: str = "read committed", **options) -> Relay:
    return Relay(open_session, lambda one: [one.enqueue("q", k, **options) for k in keys], level)


@pytest.mark.parametrize("end", RUNNING)
def test_after_an_operator_has_ended_the_holder(db, open_session, sound, end):
    db.rows("select pgbaton.create_fifo_queue('q', max_attempts => 1)")
    db.never_waits()
    job = db.enqueue("q", "k")
    token = db.claim("q")[job]
    relay = relay_on(open_session, "k")
    for call in RUNNING[end]:
        db.rows(f"select pgbaton.{call}", job=job, token=token)
    committed = relay.hand_over()
    assert list(db.claim("q")) == committed
    relay.stop()
    sound()


@LEVELS
def test_after_the_key_is_resumed(db, open_session, sound, level):
    db.rows("select pgbaton.create_fifo_queue('q')")
    db.never_waits()
    db.rows("select pgbaton.pause_key('q', 'k')")
    job = db.enqueue("q", "k")
    assert db.claim("q") == {}
    relay = relay_on(open_session, "k", level=level)
    assert db.claim("q") == {}
    db.rows("select pgbaton.resume_key('q', 'k')")
    relay.hand_over()
    assert list(db.claim("q")) == [job]
    relay.stop()
    sound()


@pytest.mark.parametrize("policy", ["fifo", "singleton"])
def test_after_the_last_lease_or_the_deadline_has_passed(db, open_session, clock, sound, policy):
    db.rows("select pgbaton.create_queue('q', %s, 'continue', max_attempts => 1)", policy)
    db.enqueue("q", "lost")
    assert db.claim("q", lease="1 second")
    db.enqueue("q", "late", expires_in="1 second")
    relay = relay_on(open_session, "late", "lost")
    clock.advance("5 seconds")
    assert db.claim("q") == {}
    committed = relay.hand_over()
    assert sorted(db.claim("q")) == committed
    relay.stop()
    sound()


def test_a_delayed_singleton_job_takes_its_key(db, open_session, clock, sound):
    db.rows("select pgbaton.create_queue('q', 'singleton')")
    db.enqueue("q", "k")
    running = db.claim("q")
    delayed = db.enqueue("q", "k", delay="1 second")
    relay = relay_on(open_session, "k")
    assert db.complete(running) == ["ok"]
    clock.advance("1 second")
    assert list(db.claim("q")) == [delayed]
    relay.stop()
    sound()


@LEVELS
def test_a_key_at_its_limit_or_its_rate_goes_on(db, open_session, clock, sound, level):
    db.rows("select pgbaton.create_queue('q', 'singleton')")
    db.rows(
        "select pgbaton.set_queue_limits("
        "'q', key_limit => 2, key_rate_count => 2, key_rate_interval => '1 second')"
    )
    db.enqueue_batch("q", 2, ["k", "k"])
    running = [db.claim("q", 1), db.claim("q", 1)]
    relay = relay_on(open_session, "k", level=level)
    for _ in range(3):
        assert db.complete(running.pop(0)) == ["ok"]
        assert db.claim("q") == {}
        committed = relay.hand_over()
        clock.advance("1001 milliseconds")
        running.append(db.claim("q"))
        assert list(running[-1]) == committed
    relay.stop()
    sound()


@pytest.mark.parametrize("claiming", ["read committed", "repeatable read"])
def test_keys_whose_events_were_deferred_go_on(db, open_session, sound, claiming):
    db.rows("select pgbaton.create_fifo_queue('q')")
    db.rows(f"set default_transaction_isolation = '{claiming}'")
    keys = [f"k{n:02}" for n in range(20)]
    db.enqueue_batch("q", len(keys), keys)
    running = db.claim("q", 100)
    relay = relay_on(open_session, *keys)
    for _ in range(3):
        assert set(db.complete(running)) == {"ok"}
        assert db.claim("q") == {}
        relay.hand_over("rollback")
        assert db.claim("q") == {}
        committed = relay.hand_over()
        running = db.claim("q", 100)
        assert sorted(running) == committed
    relay.stop()
    sound()


def test_keys_go_on_once_their_first_jobs_are_unlocked(db, open_session, sound):
    """So many events are deferred. They wait for the operator, not for the producer."""
    db.rows("select pgbaton.create_fifo_queue('q')")
    keys = [f"k{n:02}" for n in range(20)]
    db.enqueue_batch("q", len(keys), keys)
    running = db.claim("q", 100)
    second = db.enqueue_batch("q", len(keys), keys)
    relay, operator = relay_on(open_session, *keys), open_session()
    operator.begin()
    operator.rows("select pgbaton.cancel_jobs(job_ids => %s::bigint[])", second)
    assert set(db.complete(running)) == {"ok"}
    assert db.claim("q") == {}
    operator.rollback()
    assert sorted(db.claim("q", 100)) == second
    relay.stop()
    sound()


def test_no_event_stays_while_its_key_has_a_holder(db, open_session):
    """It would hold back the watermark of events, and keep every claim off its fast path."""
    db.rows("select pgbaton.create_fifo_queue('q')")
    db.enqueue("q", "k")
    running = db.claim("q")
    relay = relay_on(open_session, "k")
    db.complete(running)
    committed = relay.hand_over()
    assert list(db.claim("q")) == committed
    assert pending_releases(db.conn) == 0
