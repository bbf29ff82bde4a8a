"""A delayed job becomes due in a call whose snapshot is older than set_fifo_mode."""

import pytest

MODE = "select pgbaton.set_fifo_mode('q', %s, true)"
MAKE_DUE = "select pgbaton._make_due('-infinity', pgbaton._now(), 100)"

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("enabled", [True, False]),
    pytest.mark.parametrize("key", ["k", None]),
]


@pytest.fixture
def jobs(db, clock, key, enabled):
    """Two jobs of the key whose delays have just ended."""
    db.rows("select pgbaton.create_queue('q'), pgbaton.create_queue('other')")
    db.take_keys_as_labels()
    delayed = db.enqueue("q", key, run_at=db.one("select pgbaton._now() + interval '1 minute'"))
    later = db.enqueue("q", key, run_at=db.one("select pgbaton._now() + interval '90 seconds'"))
    db.rows(MODE, not enabled)
    clock.advance("2 minutes")
    return [delayed, later]


@pytest.fixture
def due_gate(open_session):
    """While it is open, _make_due waits after it takes its snapshot and before it locks a span."""
    gate = open_session()
    source = gate.one("select pg_get_functiondef('pgbaton._make_due'::regproc)")
    assert source.count("limit max_spans") == 1
    wait = "(select length(pg_advisory_xact_lock_shared(17)::text))"
    gate.rows(source.replace("limit max_spans", f"limit max_spans + {wait}"))
    gate.begin()
    gate.rows("select pg_advisory_xact_lock(17)")
    yield gate
    gate.rollback()
    gate.rows(source)


def assert_all_run(db, jobs, is_ordered):
    db.rows("select pgbaton.run_maintenance()")
    claims = []
    while claimed := db.claim("q"):
        claims.append(sorted(claimed))
        db.complete(claimed)
    assert claims == ([[job] for job in jobs] if is_ordered else [jobs])


def test_read_committed(db, jobs, due_gate, open_session, sound, key, enabled):
    making_due = open_session().start(MAKE_DUE).until_blocked(due_gate)
    db.rows(MODE, enabled)
    due_gate.commit()
    making_due.rows()
    sound()
    assert_all_run(db, jobs, is_ordered=enabled and key)


def test_repeatable_read(db, jobs, open_session, sound, key, enabled):
    worker = open_session()
    worker.begin_with_snapshot("repeatable read")
    db.rows(MODE, enabled)
    refusal = worker.refusal("select pgbaton.claim_job_batch('w', '{other}')")
    worker.commit()
    sound()
    assert refusal == "40001"
    assert_all_run(db, jobs, is_ordered=enabled and key)
