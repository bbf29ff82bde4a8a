"""Jobs of a key run one at a time and in commit order, whatever happens to them.

`run_spec` runs the interleavings of an isolation spec in specs/.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest
from calls import fail, run_all, state
from cost import Cost, measure
from internals import pending_releases, stored_jobs
from sessions import Clock, Session

pytestmark = pytest.mark.slow


Open = Callable[[], Session]
RunSpec = Callable[[str], None]
Sound = Callable[[], None]


def test_claims_never_hit_the_unique_index(run_spec: RunSpec) -> None:
    run_spec("f01")


def test_a_broken_key_is_set_aside(fifo: Session, sound: Sound) -> None:
    """Whatever broke the table by hand: the claim hands out the others, and health says so."""
    holder, second = fifo.enqueue("q", "k"), fifo.enqueue("q", "k")
    assert list(fifo.claim("q")) == [holder]
    fifo.rows(
        "update pgbaton.span set state = 'pending', ready = true, held_key = 'k' where lo = %s",
        second,
    )
    other = fifo.enqueue("q", "another key")
    assert list(fifo.claim("q")) == [other]
    assert (
        fifo.one("select status from pgbaton.health() where check_name = 'broken keys'") == "warn"
    )
    assert fifo.rows("select job_id from pgbaton.audit where action = 'set_aside'") == [(second,)]
    sound()


def test_a_claim_skips_the_whole_key_if_its_head_is_locked(run_spec: RunSpec) -> None:
    run_spec("f02")


def test_concurrent_claims_get_one_job_per_key(run_spec: RunSpec) -> None:
    run_spec("f03")


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize("keyed", [True, False])
def test_jobs_of_one_transaction_run_in_the_given_order(fifo: Session, keyed: bool) -> None:
    """All of one transaction and one instant."""
    queue, key = ("q", "k") if keyed else ("plain", None)
    fifo.rows("select pgbaton.create_queue('plain')")
    fifo.begin()
    jobs = [fifo.enqueue(queue, key) for _ in range(10)]
    jobs += fifo.enqueue_batch(queue, 20, [key] * 20 if keyed else None)
    listed = fifo.rows(
        "select job_id, ordinal from pgbaton.enqueue_jobs(%s, (select jsonb_agg("
        "jsonb_build_object('payload', n, 'singleton_key', %s::text) order by n)"
        " from generate_series(1, 20) as n)) order by ordinal",
        queue,
        key,
    )
    jobs += [row[0] for row in listed]
    jobs += [fifo.enqueue(queue, key)]
    fifo.commit()
    assert fifo.one("select count(distinct created_at) from pgbaton.live_jobs") == 1
    assert run_all(fifo, queue) == jobs
    last = "select payload from pgbaton.finished_jobs where id = any (%s) order by id"
    assert [row[0] for row in fifo.rows(last, jobs[30:50])] == list(range(1, 21))


def test_jobs_of_a_key_run_in_commit_order(run_spec: RunSpec) -> None:
    run_spec("f07")


def test_retention_keeps_a_job_that_holds_a_key(db: Session, clock: Clock, sound: Sound) -> None:
    db.rows(
        "select pgbaton.create_fifo_queue('q', max_attempts => 1, retention => '0',"
        " dead_letter_retention => '1 day')"
    )
    failed, sibling = db.enqueue("q", "k"), db.enqueue("q", "k")
    assert fail(db, db.claim("q")) == "failed"
    for _ in range(3):
        clock.advance("20 days")
        db.rows("select pgbaton.run_maintenance()")
        db.rows("select pgbaton.cleanup_expired_jobs('1 day')")
        assert db.one("select pgbaton.purge_dead_jobs('q')") == 0
        assert db.claim("q") == {}
    sound()
    assert state(db, failed) == "failed"
    db.rows("select pgbaton.retry_job('q', %s)", failed)
    assert run_all(db) == [failed, sibling]


def test_retry_keeps_the_position_and_requeue_goes_last(fifo: Session, sound: Sound) -> None:
    jobs = [fifo.enqueue("q", "k") for _ in range(3)]
    assert fail(fifo, fifo.claim("q"), retryable=False) == "failed"
    jobs += [fifo.enqueue("q", "k")]
    fifo.rows("select pgbaton.retry_job('q', %s)", jobs[0])
    assert run_all(fifo) == jobs

    # To the tail only by the call that says so, and as a new job.
    jobs = [fifo.enqueue("q", "k") for _ in range(3)]
    assert fail(fifo, fifo.claim("q"), retryable=False) == "failed"
    anew = fifo.one("select pgbaton.requeue_dead_job(%s)", jobs[0])
    assert anew not in jobs
    assert run_all(fifo) == [*jobs[1:], anew]
    sound()


def test_a_key_stays_closed_during_recovery(run_spec: RunSpec) -> None:
    run_spec("f16")


def claim_cost(db: Session) -> Cost:
    """Of a claim of ten jobs of queue q, which is undone."""
    # What other tests left behind: planning reads it, once a session.
    db.rows("vacuum pgbaton.span")
    db.begin()
    cost = measure(db, "select from pgbaton.claim_job_batch('w', array['q'])")
    assert cost.rows == 10
    db.rollback()
    return cost


def test_a_blocked_backlog_does_not_slow_claims(fifo: Session) -> None:
    others = [f"other {n}" for n in range(10)]
    fifo.enqueue_batch("q", 100, ["hot"] * 100)
    assert fail(fifo, fifo.claim("q"), retryable=False) == "failed"
    fifo.enqueue_batch("q", 10, others)
    small = claim_cost(fifo)
    fifo.rows("select pgbaton.delete_job('q', lo) from pgbaton.span where singleton_key <> 'hot'")
    fifo.enqueue_batch("q", 20_000, ["hot"] * 20_000)
    fifo.enqueue_batch("q", 10, others)
    large = claim_cost(fifo)
    assert large.buffers < 2 * small.buffers  # an index grows by a level
    assert max(large.reads.values()) < 100


def test_claim_cost_does_not_grow_with_keys(fifo: Session) -> None:
    fifo.enqueue_batch("q", 200, [f"key {n % 100}" for n in range(200)])
    small = claim_cost(fifo)
    fifo.enqueue_batch("q", 10_000, [f"key {n % 5_000}" for n in range(10_000)])
    large = claim_cost(fifo)
    assert large.buffers < 2 * small.buffers
    assert max(large.reads.values()) < 100
    assert "span" not in large.scanned_whole


def test_a_claim_locks_only_the_jobs_it_returns(fifo: Session, open_session: Open) -> None:
    keys = [f"key {n}" for n in range(500)]
    fifo.enqueue_batch("q", 500, keys)
    worker, other, producer = open_session(), open_session(), open_session()
    worker.begin()
    assert len(worker.claim("q", 1)) == 1
    held = "select count(*) from pg_locks where locktype = 'advisory' and pid = %s"
    assert fifo.one(held, worker.pid) == 0
    producer.never_waits()
    assert len(producer.enqueue_batch("q", 500, keys)) == 500
    other.never_waits()
    assert len(other.claim("q", 1000)) == 499
    worker.rollback()


def test_a_job_enqueued_while_its_key_is_released_is_claimed(run_spec: RunSpec) -> None:
    run_spec("f21")


def test_maintenance_heals_a_key_that_nobody_holds(fifo: Session, sound: Sound) -> None:
    """Should a promotion ever be lost all the same."""
    jobs = [fifo.enqueue("q", "k") for _ in range(3)]
    fifo.rows("delete from pgbaton.span where lo = %s", jobs[0])
    fifo.rows("delete from pgbaton.job where id = %s", jobs[0])
    assert fifo.claim("q") == {}
    assert fifo.one("select (pgbaton.run_maintenance() ->> 'keys_healed')::integer") == 1
    assert run_all(fifo) == jobs[1:]
    sound()


def test_concurrent_calls_release_a_key_once(run_spec: RunSpec) -> None:
    run_spec("f22")


def test_two_releases_of_a_key_promote_one_job(
    fifo: Session, open_session: Open, sound: Sound
) -> None:
    """Two claims at once each work off one of them; the baton is passed on once."""
    fifo.enqueue("q", "k")
    claimed = fifo.claim("q")
    producer, one, two = open_session(), open_session(), open_session()
    producer.begin()
    jobs = [producer.enqueue("q", "k"), producer.enqueue("q", "k")]
    assert fifo.complete(claimed) == ["ok"]
    fifo.rows("select pgbaton.reset_fifo_key('q', 'k', 'a second release')")
    assert pending_releases(fifo.conn) == 2
    producer.commit()
    fifo.begin()
    fifo.rows("select from pgbaton.baton_release order by id limit 1 for update")
    assert list(one.claim("q")) == jobs[:1]
    fifo.rollback()
    assert two.claim("q") == {}
    sound()


def test_jobs_without_a_key_are_unordered_and_refused_by_fifo(
    db: Session, open_session: Open
) -> None:
    db.rows("select pgbaton.create_queue('plain')")
    jobs = [db.enqueue("plain") for _ in range(3)]
    worker = open_session()
    worker.begin()
    assert list(worker.claim("plain", 1)) == jobs[:1]
    assert fail(db, db.claim("plain", 1), retryable=False) == "failed"
    assert list(db.claim("plain", 1)) == jobs[2:]
    worker.rollback()
    # Where order is promised a job without a key is an error, not a member of some common key.
    db.rows("select pgbaton.create_fifo_queue('q')")
    assert db.refusal("select pgbaton.enqueue_job('q')") == "PB005"
    assert db.refusal("select pgbaton.enqueue_batch('q', '{1,2}', '{a,null}')") == "PB005"
    assert db.refusal("""select pgbaton.enqueue_jobs('q', '[{"payload": 1}]')""") == "PB005"


@contextmanager
def stripes(db: Session, body: str) -> Iterator[None]:
    """Another way to spread keys over stripes."""
    original = db.one("select pg_get_functiondef('pgbaton._key_stripe'::regproc)")
    db.conn.execute(
        "create or replace function pgbaton._key_stripe(singleton_key text)"
        f" returns integer language sql immutable as $$ select {body} $$"
    )
    yield
    db.conn.execute(original)


def test_keys_with_the_same_hash_are_independent(
    fifo: Session, open_session: Open, sound: Sound
) -> None:
    """Two keys of one stripe: neither delays the other."""
    with stripes(fifo, "0"):
        jobs = [fifo.enqueue("q", key) for key in ("a", "b", "a", "b")]
        producer = open_session()
        producer.begin()
        producer.enqueue("q", "a")
        fifo.never_waits()
        claimed = fifo.claim("q")
        assert list(claimed) == jobs[:2]
        assert fifo.complete({jobs[1]: claimed[jobs[1]]}) == ["ok"]
        assert list(fifo.claim("q")) == jobs[3:]
        producer.rollback()
        assert fail(fifo, {jobs[0]: claimed[jobs[0]]}, retryable=False) == "failed"
        assert fifo.claim("q") == {}
        assert fifo.rows("select get_blocked_keys from pgbaton.get_blocked_keys('q')") == [("a",)]
        sound()


def test_the_number_of_stripes_can_change(fifo: Session, sound: Sound) -> None:
    keys = ["a", "b", "c"] * 2
    jobs = fifo.enqueue_batch("q", 6, keys)
    claimed = fifo.claim("q", 2)
    for body in ("length($1) % 2", "abs(hashtext($1)) % 7"):
        with stripes(fifo, body):
            jobs += fifo.enqueue_batch("q", 6, keys)
            assert fifo.complete(claimed) == ["ok"] * len(claimed)
            claimed = fifo.claim("q", 3)
            sound()
    assert fifo.complete(claimed) == ["ok"] * 3
    run_all(fifo)
    for key in range(3):
        of_key = fifo.rows(
            "select id from pgbaton.finished_jobs where singleton_key = %s order by claimed_at",
            keys[key],
        )
        assert [row[0] for row in of_key] == jobs[key::3]


def test_deleted_and_rolled_back_jobs_leave_no_gap(fifo: Session, sound: Sound) -> None:
    jobs = [fifo.enqueue("q", "k") for _ in range(3)]
    fifo.begin()
    fifo.enqueue("q", "k")
    fifo.rollback()
    jobs += [fifo.enqueue("q", "k") for _ in range(3)]
    gone = [jobs[1], jobs[4], jobs[0]]
    for job in gone:
        fifo.rows("select pgbaton.delete_job('q', %s)", job)
    assert run_all(fifo) == [job for job in jobs if job not in gone]
    sound()


def test_a_job_keeps_its_key_through_retry_and_requeue(
    fifo: Session, clock: Clock, sound: Sound
) -> None:
    """Retry, dead letter, requeue, history, and a day that is rewritten around its survivors."""
    fifo.rows("select pgbaton.update_queue('q', max_attempts => 3, retention => '0')")
    jobs = fifo.enqueue_batch("q", 30, [f"key {n}" for n in range(28)] + ["k", "k"])
    *others, first, second = jobs
    claimed = fifo.claim("q", 30)
    failing = {first: claimed.pop(first)}
    assert fifo.complete(claimed) == ["ok"] * 28

    def key(job: int) -> str:
        return fifo.one("select singleton_key from pgbaton.jobs where id = %s", job)

    def place() -> int:
        return fifo.one("select key_position from pgbaton.span where lo = %s", first)

    was = place()
    assert fail(fifo, failing) == "retry"
    assert (key(first), place()) == ("k", was)
    clock.advance("11 seconds")
    assert list(fifo.claim("q", lease="1 minute")) == [first]
    clock.advance("61 seconds")
    assert fifo.one("select pgbaton.recover_stale_jobs()") == 1
    assert (key(first), place()) == ("k", was)
    assert fail(fifo, fifo.claim("q")) == "failed"
    assert (key(first), place()) == ("k", was)
    dead = "select singleton_key from pgbaton.list_dead_jobs('q') where id = %s"
    assert fifo.one(dead, first) == "k"

    clock.advance("3 days")
    fifo.rows("select pgbaton.run_maintenance()")
    assert len(stored_jobs(fifo.conn)) == 2
    assert (key(first), key(second), place()) == ("k", "k", was)
    anew = fifo.one("select pgbaton.requeue_dead_job(%s)", first)
    assert run_all(fifo) == [second, anew]
    assert {key(job) for job in (first, second, anew)} == {"k"}
    assert others
    sound()


def test_edits_change_neither_key_nor_position(fifo: Session) -> None:
    """Enqueueing a job again changes neither its key nor its priority nor its run_at."""
    enqueue = (
        "select pgbaton.enqueue_job('q', singleton_key => %s, priority => %s, delay => %s,"
        " dedup_id => 'x', on_duplicate => 'skip')"
    )
    first = fifo.enqueue("q", "k")
    second = fifo.one(enqueue, "k", 100, None)
    third = fifo.enqueue("q", "k")
    before = fifo.rows("select * from pgbaton.live_jobs order by id")
    assert fifo.one(enqueue, "other", 999, "1 hour") == second
    assert fifo.rows("select * from pgbaton.live_jobs order by id") == before
    assert run_all(fifo) == [first, second, third]


@pytest.mark.parametrize("role", ["producer", "worker", "operator", "monitor"])
def test_no_role_writes_the_tables(fifo: Session, role: str) -> None:
    fifo.rows(f"set role pgbaton_{role}")
    for change in (
        "update pgbaton.job set singleton_key = 'other'",
        "update pgbaton.span set singleton_key = 'other'",
        "update pgbaton.span set lane_id = 1",
        "update pgbaton.span set run_at = null",
    ):
        assert fifo.refusal(change) == "42501"
    fifo.rows("reset role")


def test_concurrent_deletes_and_skips_promote_at_most_one_job(run_spec: RunSpec) -> None:
    run_spec("f30")
