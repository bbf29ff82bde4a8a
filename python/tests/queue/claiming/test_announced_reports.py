"""With lane_ids, report_and_claim reads only those lanes while notifications cover every job."""

import json

import pytest
from internals import sleeper_states

REPORT = """
    select id, lease_token, headers ? 'registered' from pgbaton.report_and_claim(
        %s, %s, '[{"queue": "q"}]', batch_size => 3, completed_ids => %s::bigint[],
        completed_tokens => %s::bigint[], max_wait => '30 s', filter_id => %s::bigint,
        lane_ids => %s::integer[]
    ) where kind in ('claimed', 'next')
"""
READINGS = "select coalesce(pg_stat_get_xact_function_calls('pgbaton._look_for_work'::regproc), 0)"


def report(session, jobs, lanes=(), worker="w", filter_id=1, outcomes=()):
    """The claimed jobs with their tokens, whether it may sleep, and whether it read all lanes."""
    session.begin()
    session.rows("set local track_functions = 'pl'")
    before = session.one(READINGS)
    *claimed, last = session.rows(
        REPORT, json.dumps(outcomes), worker, list(jobs), list(jobs.values()), filter_id,
        None if lanes is None else list(lanes),
    )  # fmt: skip
    has_read_all = session.one(READINGS) > before
    session.commit()
    return {job: token for job, token, _ in claimed}, bool(last[2]), has_read_all


@pytest.fixture(params=["standard", "fifo"])
def running(request, db, clock, sound):
    """Two jobs that the settled worker w has claimed from lane 1."""
    db.rows("alter sequence pgbaton.lane_id_seq restart")
    db.rows("select pgbaton.create_queue('q', %s)", request.param)
    db.take_keys_as_labels()
    for _ in range(2):
        report(db, {}, None)
    jobs = {}
    for key in "ab":
        db.enqueue("q", key)
        jobs |= report(db, {}, [1])[0]
    assert (len(jobs), sleeper_states(db.conn)) == (2, {"w": "settled"})
    yield jobs
    sound()


def states(db):
    return [row[0] for row in db.rows("select state::text from pgbaton.jobs order by id")]


def test_it_stores_outcomes_of_any_kind_and_stays_registered(db, running):
    (first, token), (second, second_token) = running.items()
    failure = {"job_id": second, "lease_token": second_token, "outcome": "failed"}
    outcomes = [failure | {"error_message": "no", "retryable": False}]
    assert report(db, {first: token}, outcomes=outcomes) == ({}, True, False)
    assert (states(db), sleeper_states(db.conn)) == (["completed", "failed"], {"w": "settled"})


def test_it_claims_from_the_named_lanes_only(db, running):
    job = db.enqueue("q", "c")
    assert report(db, running) == ({}, True, False)
    jobs, *rest = report(db, {}, [1])
    assert (list(jobs), rest) == ([job], [True, False])


@pytest.mark.parametrize("cause", ["no lanes", "woken", "another filter", "its sleep is over"])
def test_it_reads_all_lanes_unless_its_registration_stands(db, running, clock, cause):
    job = db.enqueue("q", "c")
    if cause == "woken":
        db.rows("select pgbaton.unregister_worker('w')")
    elif cause == "its sleep is over":
        clock.advance("30 seconds")
    lanes, filter_id = None if cause == "no lanes" else [], 2 if cause == "another filter" else 1
    jobs, _, has_read_all = report(db, running, lanes, filter_id=filter_id)
    assert (list(jobs), has_read_all) == ([job], True)


@pytest.mark.parametrize("count", [2, 3, 4])
def test_jobs_that_fill_its_slots_come_by_the_general_claim(db, running, count):
    added = [db.enqueue("q", f"new {n}") for n in range(count)]
    jobs, may_sleep, _ = report(db, running, [1])
    assert (list(jobs), may_sleep) == (added[:3], count < 3)


def test_it_claims_a_job_that_nobody_announced(db, running):
    db.begin()
    db.rows("set local pgbaton.notify = off")
    job = db.enqueue("q", "c")
    db.commit()
    assert list(report(db, running)[0]) == [job]


@pytest.mark.parametrize("notify", ["on", "off"])
@pytest.mark.parametrize("kind", ["successor", "child", "waiting for the slot"])
def test_a_job_that_its_outcome_lets_start_is_claimed_or_announced(db, running, notify, kind):
    if kind == "waiting for the slot":
        db.rows("select pgbaton.set_queue_limits('q', max_running => 2)")
    is_ordered = db.one("select policy = 'fifo' from pgbaton.list_queues()")
    job = db.one(
        "select pgbaton.enqueue_job('q', singleton_key => %s, after => %s::bigint[])",
        "a" if kind == "successor" else "c",
        list(running) if kind == "child" or (kind == "successor" and not is_ordered) else None,
    )
    for _ in range(2):
        assert report(db, {}, None)[0] == {}
    db.rows("select set_config('pgbaton.notify', %s, false)", notify)
    wake_ups = db.one("select pgbaton.wake_ups()")
    jobs, _, _ = report(db, running)
    if not jobs:
        assert db.one("select pgbaton.wake_ups()") > wake_ups
        jobs, _, _ = report(db, {}, [1])
    assert list(jobs) == [job]


@pytest.mark.parametrize(
    ("filter_id", "lanes", "sqlstate"),
    [(None, "{1}", "22004"), (1, "{1,null}", "22004"), (1, "{{1}}", "2202E")],
)
def test_bad_lanes_are_refused_and_nothing_is_stored(db, running, filter_id, lanes, sqlstate):
    arguments = "[]", "w", list(running), list(running.values()), filter_id, lanes
    assert db.refusal(REPORT, *arguments) == sqlstate
    assert states(db) == ["active", "active"]


@pytest.mark.parametrize("lanes", [3, 4])
def test_jobs_of_more_lanes_than_it_has_slots_come_in_order(db, running, lanes):
    added = [db.enqueue("q", f"new {n}", job_type=f"type {n}") for n in range(lanes)]
    assert list(report(db, running, None)[0]) == added[:3]
