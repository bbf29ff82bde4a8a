"""Claiming ahead, completed_ids and refunds against concurrent transactions."""

import json

import pytest

pytestmark = pytest.mark.slow

CLAIM = """
    select id, lease_token
    from pgbaton.report_and_claim('[]', 'w', batch_size => %s, claim_ahead => %s)
    where kind = 'claimed'
"""
BATCH = CLAIM.replace("claim_ahead", "key_batch_size")
COMPLETE = """
    select count(*)
    from pgbaton.report_and_claim(completed_ids => %s::bigint[], completed_tokens => %s::bigint[])
"""
REPORT = "select state::text from pgbaton.report_and_claim(%s)"
CANCEL = "select cancelled_job_ids from pgbaton.cancel_jobs(job_ids => %s::bigint[])"


@pytest.fixture(autouse=True)
def queue(db, sound):
    db.rows("select pgbaton.create_fifo_queue('q')")
    yield
    sound()


def test_two_claims_ahead_share_no_job_and_do_not_wait(db, open_session):
    ids = db.enqueue_batch("q", 100, [str(n) for n in range(100)])
    other = open_session()
    other.begin()
    first = dict(other.rows(CLAIM, 2, 20))
    db.never_waits()
    second = dict(db.rows(CLAIM, 2, 20))
    other.commit()
    assert [*first, *second] == ids[:44]


def test_open_claims_ahead_stay_within_max_running(db, open_session):
    """Each sees all places as free."""
    db.rows("select pgbaton.set_queue_limits('q', max_running => 32)")
    db.enqueue_batch("q", 100, [str(n) for n in range(100)])
    sessions, claimed = [open_session() for _ in range(4)], []
    for session in sessions:
        session.never_waits()
        session.begin()
        claimed.append(len(session.rows(CLAIM, 2, 20)))
    for session in sessions:
        session.commit()
    assert claimed == [12, 12, 8, 0]


def test_a_claim_that_is_cut_short_leaves_no_job_locked(db, open_session):
    ids = db.enqueue_batch("q", 5, list("abcde"))
    once = db.enqueue("q", "once", max_attempts=1)
    db.enqueue_batch("q", 100, [str(n) for n in range(100)])
    other = open_session()
    other.begin()
    assert list(dict(other.rows(CLAIM, 2, 20))) == ids
    assert list(dict(db.rows(CLAIM, 1, 0))) == [once]
    other.commit()


def test_completions_that_waited_pass_over_a_successor_that_was_cancelled_meanwhile(
    db, open_session
):
    first, second, third = (db.enqueue("q", "a") for _ in range(3))
    other = db.enqueue("q", "b")
    held = dict(db.rows(CLAIM, 2, 0))
    operator = open_session()
    operator.begin()
    operator.rows(CANCEL, [first, second])
    completing = db.start(COMPLETE, [first, other], [held[first], held[other]])
    completing.until_blocked(operator)
    operator.commit()
    assert completing.one() == 0
    assert list(dict(db.rows(CLAIM, 9, 0))) == [third]


@pytest.mark.parametrize("commits_first", [False, True])
def test_completions_that_waited_do_not_strand_a_job_enqueued_meanwhile(
    db, open_session, commits_first
):
    db.enqueue_batch("q", 2, ["a", "b"])
    held = dict(db.rows(CLAIM, 2, 0))
    operator, producer = open_session(), open_session()
    operator.begin()
    operator.rows(CANCEL, [min(held)])
    completing = db.start(COMPLETE, list(held), list(held.values())).until_blocked(operator)
    producer.begin()
    late = producer.enqueue("q", "b")
    if commits_first:
        producer.commit()
    operator.commit()
    assert completing.one() == 0
    if not commits_first:
        producer.commit()
    assert list(dict(db.rows(CLAIM, 9, 0))) == [late]


def test_a_refund_counts_only_once_it_has_committed(db, open_session):
    db.rows("select pgbaton.set_queue_limits('q', rate_count => 3, rate_interval => '1 h')")
    db.enqueue_batch("q", 3, ["a"] * 3)
    job, token = db.rows(BATCH, 1, 3)[0]
    others = db.enqueue_batch("q", 3, list("bcd"))
    worker = open_session()
    worker.begin()
    failure = {"job_id": job, "lease_token": token, "outcome": "failed", "error_message": "no"}
    worker.rows(REPORT, json.dumps([failure | {"run_in": "1 day"}]))
    db.never_waits()
    assert db.rows(CLAIM, 9, 0) == []
    worker.commit()
    assert list(dict(db.rows(CLAIM, 9, 0))) == others[:2]


def test_a_refund_does_not_wait_for_a_change_of_the_limits(db, open_session):
    """The starts then stay counted, which only makes the limit stricter."""
    db.rows("select pgbaton.set_queue_limits('q', rate_count => 3, rate_interval => '1 h')")
    db.enqueue_batch("q", 3, ["a"] * 3)
    job, token = db.rows(BATCH, 1, 3)[0]
    operator = open_session()
    operator.begin()
    operator.rows(
        "select pg_advisory_xact_lock(pgbaton._advisory_class('queue limits'), id)"
        " from pgbaton.queue"
    )
    db.never_waits()
    released = {"job_id": job, "lease_token": token, "outcome": "released"}
    assert db.rows(REPORT, json.dumps([released])) == [("retry",)]
    operator.commit()
    assert db.rows(CLAIM, 9, 0) == []


def test_completions_hold_no_later_job_while_they_wait_for_an_earlier_one(db, open_session):
    earlier, later = db.enqueue("q", "a"), db.enqueue("q", "b")
    held = dict(db.rows(CLAIM, 2, 0))
    operator = open_session()
    operator.begin()
    operator.rows(CANCEL, [earlier])
    reporting = db.start(
        "select from pgbaton.report_and_claim("
        "%s, completed_ids => %s::bigint[], completed_tokens => %s::bigint[])",
        json.dumps([{"job_id": earlier, "lease_token": held[earlier]}]),
        [later],
        [held[later]],
    ).until_blocked(operator)
    operator.rows(CANCEL, [later])
    operator.commit()
    assert reporting.refusal() is None
    assert db.rows("select state::text from pgbaton.jobs") == [("completed",), ("completed",)]


@pytest.mark.parametrize("ending", ["commit", "rollback"])
@pytest.mark.parametrize("second", [[0, 1], [1, 3], [0, 4]])
def test_completions_of_parts_of_one_batch_each_count_once(db, open_session, ending, second):
    db.rows("select pgbaton.create_queue('plain')")
    ids = db.enqueue_batch("plain", 5)
    held = dict(db.rows(CLAIM, 5, 0))

    def part(places):
        return [ids[n] for n in places], [held[ids[n]] for n in places]

    other = open_session()
    other.begin()
    assert other.one(COMPLETE, *part([0, 2])) == 0
    reporting = db.start(COMPLETE, *part(second)).until_blocked(other)
    other.end(ending)
    first = {0, 2} if ending == "commit" else set()
    assert reporting.one() == len(first & set(second))  # refused as already completed
    assert db.rows("select state::text from pgbaton.jobs order by id") == [
        ("completed" if n in first or n in second else "active",) for n in range(5)
    ]
