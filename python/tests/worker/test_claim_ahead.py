"""Jobs that wait in a worker for a slot. The server's rules are tested in pgTAP."""

from __future__ import annotations

import asyncio
import subprocess
import sys
import threading
import time
from collections import Counter, deque
from datetime import timedelta

import pytest
from invariants import assert_sound
from workers import consumer_of, running, wait_for_state, wait_until

from pgbaton import Client, JobReport, Worker, current_job, task
from pgbaton._runtime.execution.pace import Pace
from pgbaton._runtime.jobs.registry import Registry
from pgbaton._runtime.jobs.run import FIELDS, Handler, Run, RunningJob
from pgbaton._runtime.jobs.slots import Slot
from pgbaton.models import ReportedJob

pytestmark = pytest.mark.slow


def states(conn) -> Counter:
    return Counter(conn.execute("select state::text, attempt from pgbaton.jobs").fetchall())


@pytest.fixture
def eager(monkeypatch):
    """Handlers count as fast however busy the machine is."""
    monkeypatch.setattr("pgbaton._runtime.timing.AHEAD_HORIZON", 10.0)


@pytest.fixture
def patient(monkeypatch, eager):
    monkeypatch.setattr("pgbaton._runtime.timing.AHEAD_HOLD", 60.0)


def test_the_client_reads_leases_and_refusals(client: Client) -> None:
    client.enqueue_batch("mail", range(100))
    claim = client.report_and_claim((), "w", batch_size=2, claim_ahead=20)
    assert (len(claim.jobs), claim.full_leases) == (22, {"mail": timedelta(minutes=5)})
    first, second = claim.jobs[:2]
    answer = client.report_and_claim(
        completed_ids=[first.id, second.id], completed_tokens=[first.lease_token, 0]
    )
    assert answer.refused == {(second.id, 0): ReportedJob(second.id, "lease_lost", "active")}


class Gate:
    """A handler that is fast for 500 jobs, and then waits."""

    def __init__(self, worker: Worker, client: Client, jobs: int = 3000, **options) -> None:
        self.worker, self.started, self.open = worker, [], threading.Event()
        self.ids = client.enqueue_batch("mail", range(jobs))
        worker.handler("mail", **options)(self.handle)

    def handle(self, job) -> None:
        self.started.append(job.id)
        while job.payload >= 500 and not self.open.wait(0.01):
            job.raise_if_cancelled()

    def waiting(self) -> list[int]:
        wait_until(lambda: len(self.started) == 510)
        slots = consumer_of(self.worker).context.slots
        return [slot.runs[0].job.id for slot in wait_until(slots.waiting.copy)]


@pytest.mark.usefixtures("eager")
def test_jobs_go_back_when_handlers_turn_slow(dsn: str, client: Client, conn) -> None:
    gate = Gate(worker := Worker(dsn, maintenance=False), client)
    with running(worker):
        wanted = {("completed", 1): 500, ("active", 1): 10, ("pending", 0): 2490}
        wait_until(lambda: states(conn) == wanted)
        gate.open.set()
        wait_until(lambda: states(conn) == {("completed", 1): 3000})
    assert sorted(gate.started) == gate.ids


@pytest.mark.usefixtures("patient")
def test_a_stop_releases_held_jobs_before_handlers_end(dsn: str, client: Client, conn) -> None:
    gate = Gate(worker := Worker(dsn, maintenance=False), client)
    with running(worker) as it:
        assert gate.waiting()
        it.stop()
        wanted = {("completed", 1): 500, ("active", 1): 10, ("pending", 0): 2490}
        wait_until(lambda: states(conn) == wanted)
        gate.open.set()
    assert len(gate.started) == 510


@pytest.mark.usefixtures("patient")
def test_held_jobs_have_the_full_lease(dsn: str, client: Client, conn) -> None:
    def long_leases():
        ask = "select id from pgbaton.live_jobs where lease_until > now() + '1 min' order by id"
        return [job_id for (job_id,) in conn.execute(ask)]

    gate = Gate(worker := Worker(dsn, maintenance=False), client)
    with running(worker):
        assert {*gate.waiting(), *gate.ids[500:510]} <= set(long_leases())
        gate.open.set()


@pytest.mark.usefixtures("patient")
def test_held_jobs_leave_most_of_max_running_to_others(dsn: str, client: Client, conn) -> None:
    client.set_queue_limits("mail", max_running=1000)
    gate = Gate(worker := Worker(dsn, maintenance=False), client)
    with running(worker):
        assert gate.waiting()
        assert len(client.claim_job_batch("other", ["mail"], batch_size=600)) == 600
        gate.open.set()


@pytest.mark.usefixtures("patient")
def test_claim_ahead_0_claims_only_for_free_slots(dsn: str, client: Client, conn) -> None:
    gate = Gate(worker := Worker(dsn, maintenance=False, claim_ahead=0), client)
    with running(worker):
        wanted = {("completed", 1): 500, ("active", 1): 10, ("pending", 0): 2490}
        wait_until(lambda: states(conn) == wanted)
        gate.open.set()


@pytest.mark.usefixtures("patient")
def test_an_urgent_job_passes_those_that_wait(dsn: str, client: Client) -> None:
    worker, started = Worker(dsn, capacity=1, maintenance=False, claim_ahead=40), []
    client.enqueue_batch("mail", range(1000))

    @worker.handler("mail")
    def handle(job) -> None:
        started.append(job.payload)
        if job.payload == 300:
            client.enqueue_job("mail", "urgent", priority=200)

    worker.run(burst=True)
    assert 300 < started.index("urgent") <= 300 + 2 * 40


def enqueue_retries(client: Client, queue: str, jobs: int, **options) -> list[int]:
    """Jobs with a key each, whose first attempt has failed."""
    ids = client.enqueue_batch(queue, [{}] * jobs, [str(n) for n in range(jobs)], **options)
    claimed = client.claim_job_batch("w", [queue], batch_size=jobs)
    failure = {"error_message": "no", "run_in": timedelta(0)}
    client.report_and_claim([JobReport(j.id, j.lease_token, "failed", **failure) for j in claimed])
    return ids


@pytest.fixture
def asks_for_ten(monkeypatch, patient):
    monkeypatch.setattr(Pace, "wanted", lambda pace, free: 10 * (free >= 0))


CRASHING_WORKER = """
import os, sys
from pgbaton import Worker
from pgbaton._runtime.execution.pace import Pace

Pace.wanted = lambda pace, free: 10 * (free >= 0)
worker = Worker(sys.argv[1], worker_id="doomed", capacity=1)
worker.handler("orders")(lambda job: os._exit(9))
worker.run()
"""


def test_crashes_cost_a_held_retry_one_attempt_in_all(dsn: str, client: Client, conn) -> None:
    client.update_queue("orders", max_attempts=9)
    enqueue_retries(client, "orders", 100)
    for lost in [{2: 11}, {2: 10, 3: 1}, {2: 10, 4: 1}]:
        assert subprocess.run([sys.executable, "-c", CRASHING_WORKER, dsn]).returncode == 9
        client.mark_worker_unresponsive("doomed")
        wanted = {("unknown_retry", attempt): jobs for attempt, jobs in lost.items()}
        assert states(conn) == {("retry", 1): 89, **wanted}


@pytest.mark.usefixtures("asks_for_ten")
def test_a_retry_that_waited_is_logged(dsn: str, client: Client, caplog) -> None:
    client.update_queue("orders", max_attempts=4)
    ids, tokens = enqueue_retries(client, "orders", 60), Counter()
    worker = Worker(dsn, capacity=1)
    worker.handler("orders")(lambda job: tokens.update([job.lease_token]))
    assert worker.run(burst=True).completed == 60
    assert max(tokens.values()) > 1
    assert [r.job_id for r in caplog.records if "on retry 1/3" in r.message] == ids


@pytest.mark.usefixtures("asks_for_ten")
@pytest.mark.parametrize(("max_attempts", "waits"), [(3, False), (4, True)])
def test_a_retry_waits_only_if_its_task_allows_two_more(dsn, client, max_attempts, waits) -> None:
    client.update_queue("orders", max_attempts=20)
    enqueue_retries(client, "orders", 60, job_type="pay")
    worker, tokens = Worker(dsn, capacity=1), Counter()

    @task("orders", "pay", max_attempts=max_attempts, key=lambda: "k")
    def pay() -> None:
        tokens[current_job().lease_token] += 1

    worker.add(pay)
    assert worker.run(burst=True).completed == 60
    assert (max(tokens.values()) > 1) == waits


@pytest.mark.usefixtures("patient")
def test_a_worker_asks_ahead_only_after_jobs_that_may_wait(dsn, client, monkeypatch) -> None:
    asked, note_claim = [], Pace.note_claim

    def record(pace: Pace, free: int, wanted: int, jobs: int) -> None:
        asked.extend([wanted] * jobs)
        note_claim(pace, free, wanted, jobs)

    monkeypatch.setattr(Pace, "note_claim", record)
    client.enqueue_jobs("mail", [{"max_attempts": 1}] * 200 + [{}] * 200)
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: None)
    assert worker.run(burst=True).completed == 400
    assert not any(asked[:200])
    assert any(asked[200:230])


@pytest.mark.parametrize(("seconds", "window"), [(0.0001, 200), (0.02, 10), (0.05, 0)])
def test_the_window_follows_the_speed_of_handlers(seconds: float, window: int) -> None:
    pace = Pace(Worker()._settings, True)
    for wave in range(1, 20):
        pace.note_ended(10, wave * seconds)
    assert pace.window == window


def test_a_stale_claim_that_is_admitted_late_does_not_displace_the_valid_one(client) -> None:
    def slot_of(job):
        run = Run(RunningJob(*FIELDS(job)), Handler(print, "thread"))
        return Slot(deque([run]), ("key",), True, job.claimed_at)

    client.enqueue_job("orders", singleton_key="a")
    [stale] = client.claim_job_batch("first", ["orders"])
    client.mark_worker_unresponsive("first")
    [valid] = client.claim_job_batch("second", ["orders"])
    for first, second, is_lost in [(valid, stale, False), (stale, valid, True)]:
        registry, slot = Registry(), slot_of(first)
        assert registry.enter(slot)
        assert not registry.enter(slot_of(second))
        assert slot.runs[0].is_lost is is_lost


@pytest.mark.usefixtures("patient")
def test_a_cancelled_held_job_does_not_start(dsn: str, client: Client) -> None:
    gate = Gate(worker := Worker(dsn, maintenance=False), client)
    with running(worker):
        job_id = gate.waiting()[-1]
        client.cancel_jobs(job_ids=[job_id])
        slots = consumer_of(worker).context.slots
        wait_until(lambda: any(slot.runs[0].cancel_reason for slot in slots.waiting.copy()))
        gate.open.set()
        wait_for_state(client, job_id, "stopped")
    assert job_id not in gate.started


@pytest.mark.usefixtures("eager")
def test_a_job_that_waited_has_its_timeout(dsn: str, client: Client) -> None:
    gate = Gate(worker := Worker(dsn, maintenance=False), client, timeout=timedelta(seconds=1))
    with running(worker):
        wait_until(lambda: all(client.get_job(i).error_message for i in gate.ids[500:510]))
        gate.open.set()


@pytest.mark.usefixtures("eager")
@pytest.mark.parametrize("capacity", [1, 10])
def test_capacity_and_order_hold_with_mixed_handlers(dsn, client, conn, capacity: int) -> None:
    worker = Worker(dsn, capacity=capacity, maintenance=False)
    busy, most, order = set(), [], {}

    def enter(job) -> None:
        assert job.singleton_key not in busy
        busy.add(job.singleton_key)
        most.append(len(busy))
        order.setdefault(job.singleton_key, []).append(job.payload)

    @worker.handler("orders", "a")
    async def in_loop(job) -> None:
        enter(job)
        await asyncio.sleep(0.001 * (job.id % 7 == 0))
        busy.remove(job.singleton_key)

    @worker.handler("orders", "t")
    def in_thread(job) -> None:
        enter(job)
        time.sleep(0.001 * (job.id % 7 == 0))
        busy.remove(job.singleton_key)

    jobs = [
        {"payload": n, "singleton_key": str(n % 301), "job_type": "aat"[n % 3]} for n in range(2000)
    ]
    client.enqueue_jobs("orders", jobs)
    counts = worker.run(burst=True)
    assert (counts.completed, counts.retried, counts.given_back) == (2000, 0, 0)
    assert max(most) <= capacity
    assert all(ran == list(range(int(key), 2000, 301)) for key, ran in order.items())
    assert_sound(conn)


@pytest.mark.usefixtures("eager")
def test_max_jobs_is_exact_though_jobs_go_back(dsn: str, client: Client, conn) -> None:
    worker = Worker(dsn, maintenance=False, max_jobs=777)
    worker.handler("mail")(lambda job: time.sleep(0.3 * (600 <= job.payload < 610)))
    client.enqueue_batch("mail", range(3000))
    assert worker.run().completed == 777
    assert states(conn) == {("completed", 1): 777, ("pending", 0): 2223}


@pytest.mark.usefixtures("patient")
def test_a_handler_that_stops_the_worker_is_the_last(dsn: str, client: Client) -> None:
    worker = Worker(dsn, capacity=1, maintenance=False)
    worker.handler("mail")(lambda job: worker.stop() if job.payload == 500 else None)
    client.enqueue_batch("mail", range(3000))
    assert worker.run().completed == 501
