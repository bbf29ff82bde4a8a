"""Every way to run handlers gives the same results, and workers the same concurrency."""

import threading
from datetime import timedelta

import pytest
from internals import age_schedules
from workers import PATIENCE, running, wait_until

from pgbaton import Fail, Snooze, Worker
from pgbaton.testing import run_jobs

pytestmark = pytest.mark.slow


HOUR = timedelta(hours=1)
AT_ONCE = {"retry_delay": timedelta(0), "retry_backoff": False}
# Polling is so slow here that only the server's answers can keep a worker going.
MODES = {
    "listening": {},
    "polling": {"listen": False, "poll_every": HOUR},
    "burst": {},
    "key batches": {"key_batch_size": 3},
    "run_jobs": {},
}


def drain(mode, worker, client, expected):
    def states():
        return {job_id: client.get_job(job_id).state for job_id in expected}

    if mode == "run_jobs":
        run_jobs(client, worker, raise_errors=False)
    elif mode in ("burst", "key batches"):
        worker.run(burst=True)
    else:
        with running(worker):
            wait_until(lambda: states() == expected)
    assert states() == expected


class Script:
    """Jobs that do what their payloads say, with the states and attempts expected of them."""

    def __init__(self, client):
        self.client = client
        self.states, self.attempts, self.ran = {}, [], []

    def job(self, action, state, attempts=1, queue="q", **options):
        job_id = self.client.enqueue_job(queue, action, **{"job_type": "known", **options})
        self.states[job_id] = state
        self.attempts += [job_id] * attempts
        return job_id

    def handle(self, job):
        self.ran.append(job.id)
        match job.payload:
            case "fail":
                raise Fail
            case "snooze":
                raise Snooze(HOUR)
            case "bad delay":
                raise Snooze("a while")
            case "complete itself":
                self.client.complete_job(job.id, lease_token=job.lease_token)
                return
            case "cancel itself":
                self.client.cancel_jobs(job_ids=[job.id])
            case {"max_attempts": number}:
                self.client.update_queue("q", max_attempts=number)
        if job.payload != "ok" and job.attempt == 1:
            raise ValueError


def key_order(script):
    script.client.create_fifo_queue("q", **AT_ONCE)
    script.job("complete itself", "completed", singleton_key="a")
    script.job("flaky", "completed", 2, singleton_key="a")
    script.job("cancel itself", "stopped", singleton_key="a")
    script.job("ok", "completed", singleton_key="a")
    script.job("fail", "failed", singleton_key="a")
    script.job("ok", "waiting", 0, singleton_key="a")


def priorities_delays_and_filters(script):
    script.client.create_queue("q")
    script.job("ok", "completed", priority=1)
    script.job("snooze", "retry", priority=100)
    script.job("bad delay", "failed", priority=200, max_attempts=1)
    script.attempts.reverse()
    script.job("ok", "pending", 0, delay=HOUR)
    script.job("ok", "pending", 0, job_type="unknown")


def attempts_changed_meanwhile(script):
    script.client.create_fifo_queue("q", max_attempts=1, **AT_ONCE)
    script.job({"max_attempts": 5}, "completed", 2, singleton_key="a")
    script.job({"max_attempts": 1}, "failed", singleton_key="a")


def refused_retry(script):
    script.client.create_queue("q", policy="stately", retry_delay=HOUR)
    script.job("ok", "retry", 0, singleton_key="a")
    [job] = script.client.claim_job_batch("other", ["q"])
    script.client.fail_job(job.id, "no", job.lease_token)
    script.job("flaky", "failed", singleton_key="a")


def saga(script):
    script.client.create_queue("q")
    steps = [script.job("fail", "failed")]
    for _ in range(8):
        steps.append(script.job("ok", "unscheduled", 0, after=steps[-1:], on_failed="cancel"))
    script.job("ok", "completed", queue="any type", after=steps, on_failed="run")


def rate_limit(script):
    script.client.create_queue("q")
    script.client.set_queue_limits("q", rate_count=2, rate_interval=HOUR)
    script.job("ok", "completed")
    script.job("ok", "completed")
    script.job("ok", "pending", 0)


def pause_and_expired_lease(script):
    script.client.create_queue("q", **AT_ONCE)
    script.job("ok", "completed")
    script.client.claim_job_batch("crashed", ["q"], lease="1 microsecond")
    script.job("ok", "pending", 0, queue="any type")
    script.client.pause_queue("any type")


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize(
    "feature",
    [
        key_order,
        priorities_delays_and_filters,
        attempts_changed_meanwhile,
        refused_retry,
        saga,
        rate_limit,
        pause_and_expired_lease,
    ],
)
def test_every_mode_gives_the_same_results(dsn, client, mode, feature):
    client.create_queue("any type")
    feature(script := Script(client))
    worker, final = Worker(dsn, capacity=1, **MODES[mode]), []
    worker.handler("q", "known")(script.handle)
    worker.handler("any type")(script.handle)
    worker.on_failed_for_good(lambda failure: final.append(failure.job.id))
    drain(mode, worker, client, script.states)
    assert script.ran == script.attempts
    assert final == [job_id for job_id, state in script.states.items() if state == "failed"]


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize(
    ("policy", "limits", "keys", "expected"),
    [
        ("standard", {}, 1, 6),
        ("standard", {"max_running": 3}, 1, 3),
        ("singleton", {"key_limit": 4}, 1, 4),
        ("singleton", {}, 2, 2),
        ("fifo", {}, 3, 3),
    ],
)
def test_every_mode_has_the_same_concurrency(dsn, client, mode, policy, limits, keys, expected):
    """run_jobs has one connection, so it shows its concurrency only in batches."""
    client.create_queue("q", policy=policy)
    if policy == "standard":
        client.set_fifo_mode("q", False)
    if limits:
        client.set_queue_limits("q", **limits)
    ids = client.enqueue_batch("q", range(12), [str(n % keys) for n in range(12)])
    worker, held = Worker(dsn, capacity=6, **MODES[mode]), []
    together, inside = threading.Barrier(expected), set()

    def handle(job):
        inside.add(job.id)
        held.append(len(inside))
        together.wait(PATIENCE)
        inside.remove(job.id)

    if mode == "run_jobs":
        worker.batch_handler("q")(lambda jobs: held.append(len(jobs)))
    else:
        worker.handler("q")(handle)
    drain(mode, worker, client, dict.fromkeys(ids, "completed"))
    assert max(held) == expected
    assert {client.get_job(job_id).attempt for job_id in ids} == {1}


def test_a_burst_runs_due_schedules(dsn, client, conn):
    client.create_schedule("nightly", "mail", "0 3 * * *")
    age_schedules(conn, "1 day")
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: None)
    assert worker.run(burst=True).completed == 1
