"""A retried parent must not wait for a key that its own descendant holds."""

import pytest

pytestmark = pytest.mark.slow


def drain(db):
    ran = []
    while held := db.claim("q") or db.claim("side"):
        ran += held
        db.complete(held)
    return ran


@pytest.mark.parametrize("is_concurrent", [False, True])
@pytest.mark.parametrize("is_direct", [False, True])
def test_a_retried_parent_runs_before_its_descendant(
    db, open_session, sound, is_direct, is_concurrent
):
    db.rows("select pgbaton.create_fifo_queue('q', 'continue', max_attempts => 1)")
    db.rows("select pgbaton.create_queue('side')")
    chain = [db.enqueue("q", "k")]
    db.enqueue("q", "k")
    if not is_direct:
        chain.append(db.enqueue("side", after=chain[-1:]))
    chain.append(db.enqueue("q", "k", after=chain[-1:]))
    db.rows("select pgbaton.fail_job(id, 'no', lease_token) from pgbaton.claim_job_batch('w')")
    between = db.claim("q")

    worker = open_session()
    worker.begin()
    worker.complete(between)  # passes the key to the descendant
    if not is_concurrent:
        worker.commit()
    db.never_waits()
    db.rows("select pgbaton.retry_job('q', %s)", chain[0])
    if is_concurrent:
        worker.commit()
        db.rows("select pgbaton.run_maintenance()")

    assert drain(db) == chain
    sound()
