"""A job that has had an attempt and then misses its deadline reaches the log and a hook, once."""

import logging
import threading
from datetime import timedelta

import psycopg
import pytest
from handler_kinds import KINDS, refuses, register
from internals import expire_lease

from pgbaton import Client, JobReport, Retry, Snooze, Worker, task
from pgbaton.testing import run_jobs

HOUR = timedelta(hours=1)
LATE = {"expires_in": HOUR, "retry_delay": 2 * HOUR, "retry_backoff": False}


class Heard:
    def __init__(self, worker):
        self.errors, self.final, self.expired = [], [], []
        worker.on_error(self.errors.append)
        worker.on_failed_for_good(self.final.append)
        worker.on_retry_expired(self.expired.append)

    @property
    def counts(self):
        return len(self.errors), len(self.final), len(self.expired)


def errors(caplog):
    return [record for record in caplog.records if record.levelno == logging.ERROR]


def pass_deadline(dsn, client):
    """Moves the clock for one run of maintenance."""
    with psycopg.connect(dsn) as conn:
        [now] = conn.execute("select pg_get_functiondef('pgbaton._now()'::regprocedure)").fetchone()
        conn.execute(
            "create or replace function pgbaton._now() returns timestamptz language sql"
            " as $$ select clock_timestamp() + interval '61 minutes' $$"
        )
        Client(connection=conn).run_maintenance()
        conn.execute(now)


@pytest.mark.parametrize("expire_early", [False, True])
@pytest.mark.parametrize("kind", [*KINDS, "run_jobs"])
def test_the_last_possible_attempt_is_an_error(dsn, client, caplog, kind, expire_early):
    late = client.enqueue_job("orders", "ann", singleton_key="k", **LATE)
    behind = client.enqueue_job("orders", "bob", singleton_key="k", max_attempts=1)
    worker = Worker(dsn)
    register(worker, "orders", kind, refuses, expire_early=expire_early)
    heard = Heard(worker)
    if kind == "run_jobs":
        assert (late in run_jobs(client, worker, raise_errors=False).failed) == expire_early
    else:
        assert worker.run(burst=True).failed == 2 * expire_early
    [failure] = heard.expired
    deadline = client.get_job(late).expires_at
    assert (failure.job.id, failure.missed_deadline) == (late, deadline)
    assert "no address for ann" in failure.message
    assert not failure.is_final
    assert [one.job.id for one in heard.errors] == [late, behind][: 1 + expire_early]
    assert [one.job.id for one in heard.final] == [behind][:expire_early]
    assert client.get_job(late).resolution == ("expired" if expire_early else None)
    if kind != "run_jobs":
        [record] = [one for one in errors(caplog) if one.pgbaton_event == "expired"]
        assert record.job_id == late
        assert "no address for ann" in record.getMessage()


@pytest.mark.parametrize("is_rescheduled", [False, True])
def test_an_announced_job_is_not_reported_again_when_it_expires(dsn, client, is_rescheduled):
    job_id, worker = client.enqueue_job("mail", "ann", **LATE), Worker(dsn)
    worker.handler("mail")(refuses)
    heard = Heard(worker)
    worker.run(burst=True)
    if is_rescheduled:
        client.reschedule_job("mail", job_id)
    pass_deadline(dsn, client)
    worker.run(burst=True)
    assert client.get_job(job_id).resolution == "expired"
    assert heard.counts == (1, 0, 1)


def test_a_retry_that_is_due_in_time_raises_no_alarm(dsn, client, caplog):
    client.enqueue_job("mail", "ann", **LATE | {"retry_delay": HOUR / 2})
    worker = Worker(dsn)
    worker.handler("mail", expire_early=True)(refuses)
    heard = Heard(worker)
    assert worker.run(burst=True).retried == 1
    assert (heard.counts, errors(caplog)) == ((1, 0, 0), [])


def test_a_snooze_past_the_deadline_is_reported_but_is_no_failed_attempt(dsn, client, caplog):
    @task("mail", expires_in=HOUR, expire_early=True)
    def send():
        raise Snooze(2 * HOUR, message="status 429")

    job_id, worker = send.enqueue(client), Worker(dsn)
    worker.add(send)
    heard = Heard(worker)
    worker.run(burst=True)
    assert (heard.counts, heard.expired[0].message) == ((0, 0, 1), "status 429")
    assert [record.job_id for record in errors(caplog)] == [job_id]
    assert [cause.kind for cause in client.wait_causes(job_id)] == ["expired"]


@pytest.mark.parametrize("runner", ["worker", "run_jobs"])
@pytest.mark.parametrize("ending", ["failure", "late failure", "late report", "lost lease"])
def test_a_later_worker_reports_a_retry_that_did_not_start(
    dsn, client, conn, caplog, ending, runner
):
    job_id = client.enqueue_job("mail", {"n": 1}, expires_in=HOUR)
    [job] = client.claim_job_batch("other", ["mail"])
    client.enqueue_job("mail", expires_in=HOUR)  # it never starts, and is only counted
    if ending.endswith("failure"):
        delay = 2 * HOUR if ending == "late failure" else None
        client.fail_job(job.id, "the key is wrong", job.lease_token, retry_in=delay)
    elif ending == "late report":  # as by a worker that ignores missed_deadline
        late = {"error_message": "the key is wrong", "run_in": 2 * HOUR}
        client.report_and_claim([JobReport(job.id, job.lease_token, "failed", **late)])
    else:
        expire_lease(conn, job.id)
        client.run_maintenance()
    client.pause_queue("mail")
    pass_deadline(dsn, client)
    worker = Worker(dsn)
    worker.handler("mail")(refuses)
    heard = Heard(worker)
    for _ in range(2):
        worker.run(burst=True) if runner == "worker" else run_jobs(client, worker)
    assert heard.counts == (0, 0, 1)
    [failure] = heard.expired
    assert (failure.job.id, failure.job.payload, failure.job.attempt) == (job_id, {"n": 1}, 1)
    assert ("lease" if ending == "lost lease" else "the key is wrong") in failure.message
    assert [record.job_id for record in errors(caplog)] == [job_id][: runner == "worker"]


def test_the_hooks_for_many_expired_jobs_take_turns(dsn, client):
    ids = client.enqueue_batch("mail", range(120), expires_in=HOUR)
    for job in client.claim_job_batch("other", ["mail"], batch_size=120):
        client.fail_job(job.id, "down", job.lease_token)
    pass_deadline(dsn, client)
    worker, heard, inside = Worker(dsn, capacity=3), [], set()
    three = threading.Barrier(3, timeout=30)
    worker.handler("mail")(refuses)

    @worker.on_retry_expired
    def alert(failure):
        inside.add(failure.job.id)
        three.wait()
        heard.append((failure.job.id, len(inside) <= 3))
        inside.remove(failure.job.id)

    worker.run(burst=True)
    assert sorted(heard) == [(job_id, True) for job_id in ids]


def test_expiring_early_lets_the_replacement_run(dsn, client):
    sent = []

    @task("mail", expires_in=HOUR, dedup_id="ann", on_duplicate="replace", expire_early=True)
    def send(code: str) -> None:
        if code == "first":
            send.enqueue(client, "second")
            raise Retry("status 503", after=2 * HOUR)
        sent.append(code)

    send.enqueue(client, "first")
    worker = Worker(dsn)
    worker.add(send)
    worker.run(burst=True)
    assert sent == ["second"]


@pytest.mark.parametrize("ending", ["snooze", "lost lease"])
def test_a_job_that_a_stately_queue_cannot_take_back_is_reported(dsn, client, conn, ending):
    client.create_queue("syncs", policy="stately")
    for job_type, retryable in (("dead", False), ("sync", True)):
        client.enqueue_job("syncs", singleton_key="k", job_type=job_type)
        [job] = client.claim_job_batch("w", ["syncs"])
        client.fail_job(job.id, "no", job.lease_token, retryable, timedelta(0))
    [dead] = client.list_dead_jobs("syncs")
    worker = Worker(dsn)
    heard = Heard(worker)

    @worker.handler("syncs", "sync")
    def sync(job):
        client.retry_job("syncs", dead.id)
        raise Snooze(HOUR)

    if ending == "lost lease":
        client.claim_job_batch("crashed", ["syncs"])
        client.retry_job("syncs", dead.id)
        expire_lease(conn, job.id)
        client.run_maintenance()
    worker.run(burst=True)
    assert client.get_job(job.id).state == "failed"
    assert [failure.job.id for failure in heard.final] == [job.id]
