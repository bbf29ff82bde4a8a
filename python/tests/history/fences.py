"""Every call that takes a lease token, against every way in which held jobs are stored.

The fast paths each repeat the check of the token, and the pair of call and shape decides which of
them runs. fence_faults.py plants a fault in each check, and names the pair that must notice.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass

import psycopg

UNKNOWN_TOKEN = 999_999
ONE, ALL, TOKEN = "(%(jobs)s::bigint[])[1]", "%(jobs)s::bigint[]", "%(token)s::bigint"
# Not consecutive, which some fast paths treat apart.
SOME = f"array[{ONE}, ({ALL})[3]]"
IDS = f"completed_ids => {ALL}, completed_tokens => array_fill({TOKEN}, array[3])"


def report(arguments):
    return f"select verdict from pgbaton.report_and_claim({arguments}) where verdict is not null"


def outcomes(fields):
    return (
        f"(select jsonb_agg(jsonb_build_object('job_id', j, 'lease_token', {TOKEN}, {fields}))"
        f" from unnest({ALL}) as j)"
    )


# These still accept the token of a lease that expired, until the job is claimed again.
ENDINGS = {
    "complete_job": f"select pgbaton.complete_job({ONE}, null, {TOKEN})",
    "complete_job with a result": f"select pgbaton.complete_job({ONE}, '1', {TOKEN})",
    "complete_jobs": f"select verdict from pgbaton.complete_jobs({ALL}, {TOKEN})",
    "complete_jobs with a gap": f"select verdict from pgbaton.complete_jobs({SOME}, {TOKEN})",
    "completed_ids": report(IDS),
    "completed_ids and a claim": report(f"worker_id => 'w', {IDS}"),
    "results and a claim": report(outcomes("'result', 1") + ", 'w'"),
    "failed": report(outcomes("'outcome', 'failed', 'error_message', 'no'")),
    "progress": report(outcomes("'progress', 50")),
    "unstarted": report(outcomes("'outcome', 'unstarted'")),
    "fail_job": f"select pgbaton.fail_job({ONE}, 'no', {TOKEN})",
    "fail_jobs": f"select verdict from pgbaton.fail_jobs({ALL}, '{{a,b,c}}', {TOKEN})",
    "stop_job": f"select pgbaton.stop_job({ONE}, 'no', {TOKEN})",
    "mark_job_unknown_stopped": f"select pgbaton.mark_job_unknown_stopped({ONE}, '', {TOKEN})",
}
# These need a lease that has not been recovered.
HOLDINGS = {
    "released": report(outcomes("'outcome', 'released'")),
    "interrupted": report(outcomes("'outcome', 'interrupted', 'error_message', 'no'")),
    "deferred": report(outcomes("'outcome', 'deferred', 'run_in', '1 s'")),
    "cancelled": report(outcomes("'outcome', 'cancelled'")),
    "release_jobs": f"select verdict from pgbaton.release_jobs({ALL}, {TOKEN})",
    "start_jobs": f"select verdict from pgbaton.start_jobs({ALL}, {TOKEN})",
    "extend_leases": f"select verdict from pgbaton.extend_leases({ALL}, {TOKEN}, '1 hour')",
    "report_progress": f"select pgbaton.report_progress({ONE}, {TOKEN}, 50)",
    "last_progress": f"select 'ok' from pgbaton.last_progress({ONE}, {TOKEN})",
    "parent_outcomes": f"select 'ok' from pgbaton.parent_outcomes({ONE}, {TOKEN})",
    "stop_job_with_retry": f"select pgbaton.stop_job_with_retry({ONE}, 'no', {TOKEN})",
    "acknowledge_cancellation": f"select pgbaton.acknowledge_cancellation({ONE}, true, {TOKEN})",
}
# These give no verdict: they pass over the jobs of other leases.
SILENT = {
    "complete_claim": f"select 'ok' where pgbaton.complete_claim({TOKEN}) > 3",
    "complete_announced": "select 'ok'"
    f" from pgbaton.complete_announced({ONE}, {TOKEN}) where is_stored",
    "complete_announced with a result": "select 'ok'"
    f" from pgbaton.complete_announced({ONE}, {TOKEN}, '1') where is_stored",
    "claimed_jobs": f"select 'ok' from pgbaton.claimed_jobs({TOKEN}) where id = any ({ALL})",
    "adopt_max_attempts": "select 'ok'"
    f" from pgbaton.adopt_max_attempts({ALL}, {TOKEN}, 9) as m where m > 0",
    "isolate_jobs": f"select 'ok' where pgbaton.isolate_jobs({ALL}, {TOKEN}) > 0",
    "isolated_jobs": f"select 'ok' from pgbaton.isolated_jobs({TOKEN}) where job_id = any ({ALL})",
}
CALLS = ENDINGS | HOLDINGS | SILENT
LEASE_LOST, INVALID_STATE = ({"lease_lost"}, {"PB004"}), ({"invalid_state"}, {"PB003"})


@dataclass(frozen=True)
class Shape:
    """Three jobs under one lease. keys: a letter for each job. then: run after their claim."""

    policy: str
    keys: str | None
    key_batch_size: int = 1
    then: str | None = None


SHAPES = {
    "one span": Shape("standard", None),
    "a span each": Shape("standard", "abc"),
    "fifo": Shape("fifo", "abc"),
    "singleton": Shape("singleton", "abc"),
    "key batch": Shape("fifo", "aaa", key_batch_size=3),
    "limited": Shape("fifo", "abc", then="pgbaton.set_queue_limits('q', max_running => 9)"),
    "only limited": Shape("standard", None, then="pgbaton.set_queue_limits('q', max_running => 9)"),
    "isolated": Shape("standard", "abc", then=f"pgbaton.isolate_jobs({ALL}, {TOKEN})"),
    "cancelling": Shape("fifo", "abc", then=f"pgbaton.cancel_jobs(job_ids => {ALL})"),
    "given up": Shape(
        "fifo",
        "abc",
        then=f"pgbaton.mark_job_unknown_stopped(j, '', {TOKEN}) from unnest({ALL}) as j",
    ),
    "recovered": Shape("fifo", "abc"),
}
# Their jobs hold no key and no limit, so these calls may omit the token.
PLAIN_SHAPES = ("one span", "a span each", "isolated")
TOKEN_IS_OPTIONAL = (
    "complete_job",
    "complete_jobs",
    "fail_job",
    "fail_jobs",
    "stop_job",
    "stop_job_with_retry",
    "acknowledge_cancellation",
    "mark_job_unknown_stopped",
)


def claim(db, key_batch_size=1, lease="1 minute"):
    """The jobs of one claim, and its token."""
    rows = db.rows(
        "select id, lease_token from pgbaton.report_and_claim(worker_id => 'w',"
        " key_batch_size => %s, lease => %s) where kind = 'claimed' order by id",
        key_batch_size,
        lease,
    )
    return [job for job, _ in rows], rows[0][1] if rows else None


def hold(db, clock, name):
    """Returns the jobs of a shape, their token, and wrong tokens by kind."""
    shape = SHAPES[name]

    def enqueue(prefix):
        if shape.keys is None:
            return db.enqueue_batch("q", 3)
        if shape.policy == "standard":
            return [db.enqueue("q", prefix + key) for key in shape.keys]
        return db.enqueue_batch("q", 3, [prefix + key for key in shape.keys])

    db.rows("select pgbaton.create_queue('q', %s, max_attempts => 9)", shape.policy)
    db.take_keys_as_labels()
    jobs = enqueue("our ")
    _, stale = claim(db, shape.key_batch_size)
    db.rows(CALLS["unstarted"], jobs=jobs, token=stale)
    claimed, token = claim(db, shape.key_batch_size)
    assert claimed == jobs
    others = enqueue("their ")
    claimed, foreign = claim(db, shape.key_batch_size, "1 hour")
    assert claimed == others
    if shape.policy != "standard":
        enqueue("our ")  # successors, for the hand-over
    if shape.then:
        db.rows(f"select {shape.then}", jobs=jobs, token=token)
    if name in ("recovered", "given up"):
        db.rows("select pgbaton.pause_queue('q')")  # or the calls that claim would change jobs
    if name == "recovered":
        clock.advance("2 minutes")
        assert db.one("select pgbaton.recover_stale_jobs()") == 3
    return jobs, token, {"stale": stale, "foreign": foreign, "unknown": UNKNOWN_TOKEN}


def attempt(db, call, jobs, token):
    """Makes a call and undoes it. Returns its verdicts or SQLSTATE, and whether a job changed."""
    look = "select to_jsonb(j) from pgbaton.jobs as j where j.id = any (%s) order by j.id"
    before = db.rows(look, jobs)
    try:
        with db.conn.transaction(force_rollback=True):
            answer = {row[0] for row in db.rows(CALLS[call], jobs=jobs, token=token)}
            return answer, db.rows(look, jobs) != before
    except psycopg.Error as error:
        if error.sqlstate not in ("PB003", "PB004", "57014"):  # the last if it never ends
            raise
        return {error.sqlstate}, False


def check_fence(db, clock, shape, calls):
    """Each call refuses each wrong token and changes nothing, but does not refuse the right one."""
    jobs, token, wrong = hold(db, clock, shape)
    refusals = INVALID_STATE if shape == "given up" else LEASE_LOST
    for call in calls:
        tokens = dict(wrong)
        if shape == "recovered" and call in HOLDINGS:
            tokens["expired"] = token
        else:
            answer, _ = attempt(db, call, jobs, token)
            assert answer not in LEASE_LOST, f"{call} refused the right token"
        if shape not in PLAIN_SHAPES and call.split()[0] in TOKEN_IS_OPTIONAL:
            tokens["missing"] = None
        for kind, other in tokens.items():
            answer, has_changed = attempt(db, call, jobs, other)
            assert not has_changed, f"{call} changed a job under the {kind} token"
            assert answer in ((set(),) if call in SILENT else refusals), f"{call}, {kind} token"


def check_missing_token(db, clock, shape):
    """The calls that cannot omit the token change nothing if it is null."""
    jobs, _, _ = hold(db, clock, shape)
    for call in CALLS:
        if call.split()[0] not in TOKEN_IS_OPTIONAL:
            with suppress(psycopg.errors.NullValueNotAllowed, psycopg.errors.InvalidParameterValue):
                assert not attempt(db, call, jobs, None)[1], f"{call} changed a job"


def expire_a_key_batch(db, clock):
    """Returns its jobs and token. The reserved jobs keep that token after the recovery."""
    db.rows("select pgbaton.create_fifo_queue('q')")
    db.enqueue_batch("q", 3, ["k"] * 3)
    jobs, token = claim(db, key_batch_size=3)
    clock.advance("2 minutes")
    assert db.one("select pgbaton.recover_stale_jobs()") == 1
    return jobs, token


def check_lapsed_reservation(db, clock):
    jobs, token = expire_a_key_batch(db, clock)
    assert attempt(db, "report_progress", jobs[1:], token) == ({"PB004"}, False)
    assert claim(db)[0] == jobs[:1]
    for call in ("report_progress", "extend_leases", "complete_jobs"):
        answer, has_changed = attempt(db, call, jobs[1:], token)
        assert answer in LEASE_LOST
        assert not has_changed


def check_key_stays_with_its_batch(db, call):
    """Completing the first jobs of key batches leaves the reserved ones to the same lease."""
    db.rows("select pgbaton.create_fifo_queue('q')")
    first = [db.enqueue("q", key) for key in "abc"]
    reserved = [db.enqueue("q", key) for key in "abc"]
    _, token = claim(db, key_batch_size=2)
    db.rows(CALLS[call], jobs=first, token=token)
    assert claim(db)[0] == []
    held = db.rows("select id from pgbaton.claimed_jobs(%s)", token)
    assert set(reserved) <= {job for (job,) in held}


def check_claim_during_the_wait(db, other, clock, call):
    """The token is right when the call starts, and stale when it gets the lock."""
    if call == "complete_claim":
        db.rows("select pgbaton.create_fifo_queue('q')")
        db.enqueue("q", "k")
        jobs, token = claim(db)
        clock.advance("2 minutes")
        db.rows("select pgbaton.recover_stale_jobs()")
    else:
        jobs, token = expire_a_key_batch(db, clock)
    other.begin()
    claimed, new = claim(other, key_batch_size=len(jobs))
    assert claimed[0] == jobs[0]
    waiting = db.start(CALLS[call], jobs=jobs[:1], token=token).until_blocked(other)
    other.commit()
    assert waiting.rows() == ([] if call in SILENT else [("lease_lost",)])
    assert db.rows("select id from pgbaton.claimed_jobs(%s)", new) == [(job,) for job in claimed]
