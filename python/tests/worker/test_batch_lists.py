"""How the lists of batch handlers are filled and started."""

import logging
import threading
from collections import Counter
from datetime import timedelta

import pytest
from workers import running, wait_for_state, wait_until

from pgbaton import Counts, Worker
from pgbaton._runtime.execution.list_builder import ListBuilder
from pgbaton.testing import run_jobs

pytestmark = pytest.mark.slow


HOUR = timedelta(hours=1)


def recording(worker, queue="mail", job_type=None, **options):
    """The payloads of each call."""
    calls = []
    worker.batch_handler(queue, job_type, **options)(
        lambda jobs: calls.append([job.payload for job in jobs])
    )
    return calls


def active(conn):
    return conn.execute("select count(*) from pgbaton.jobs where state = 'active'").fetchone()[0]


@pytest.fixture
def long_slices(monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.KEY_BATCH_SLICE", 600.0)


@pytest.mark.parametrize(
    "settings",
    [{}, {"capacity": 200}, {"batch_size": 7}, {"queue_capacity": {"mail": 400}}],
    ids=str,
)
def test_lists_are_full_under_a_backlog(dsn, client, caplog, settings):
    calls = recording(worker := Worker(dsn, **settings), max_size=200)
    client.enqueue_batch("mail", range(1050))
    assert worker.run(burst=True) == Counts(completed=1050)
    assert Counter(map(len, calls)) == {200: 5, 50: 1}
    assert "max_size" not in caplog.text


def test_run_jobs_fills_lists_like_a_worker(client):
    calls = recording(worker := Worker(), max_size=40)
    client.enqueue_batch("mail", range(50))
    run_jobs(client, worker)
    assert list(map(len, calls)) == [40, 10]


@pytest.mark.parametrize("settings", [{}, {"capacity": 60}], ids=str)
def test_lists_share_the_worker_with_other_handlers(dsn, client, settings):
    worker, busy, most = Worker(dsn, **settings), set(), []
    lists = [recording(worker, job_type=kind, max_size=25) for kind in ("a", None)]

    @worker.handler("mail", "single")
    def single(job):
        busy.add(job.id)
        most.append(len(busy))
        threading.Event().wait(0.002)
        busy.remove(job.id)

    client.enqueue_jobs("mail", [{"job_type": ["a", "b", "single"][n % 3]} for n in range(300)])
    assert worker.run(burst=True) == Counts(completed=300)
    if not settings:  # an explicit capacity leaves a list only the slots that are free
        assert [list(map(len, calls)) for calls in lists] == [[25] * 4] * 2
    assert max(most) <= settings.get("capacity", 10)


def test_short_lists_do_not_keep_later_ones_short(dsn, client, conn, monkeypatch):
    # However busy the machine is, no call counts as slow.
    note_call = ListBuilder.note_call
    monkeypatch.setattr(
        ListBuilder, "note_call", lambda self, handler, _: note_call(self, handler, 600)
    )
    worker, sizes = Worker(dsn, capacity=6), []
    gates = [threading.Event() for _ in range(6)]

    @worker.batch_handler("mail", max_size=3)
    def handle(jobs):
        sizes.append(len(jobs))
        gates[jobs[0].payload].wait(60)

    with running(worker):
        singles = []
        for n in range(6):
            singles.append(client.enqueue_job("mail", n))
            wait_until(lambda: len(sizes) == len(singles))
        backlog = client.enqueue_batch("mail", [5] * 9)
        for gate, job_id in zip(gates, singles, strict=True):  # one slot at a time becomes free
            gate.set()
            wait_for_state(client, job_id, "completed")
            assert active(conn) <= 6
        wait_for_state(client, backlog[-1], "completed")
    assert sizes == [1] * 6 + [3] * 3


@pytest.mark.parametrize(("capacity", "sizes"), [(5, {4}), (10, {4, 5})])
def test_lists_do_not_wait_for_the_slot_of_another_handler(dsn, client, capacity, sizes):
    worker, release, seen = Worker(dsn, capacity=capacity), threading.Event(), []
    worker.handler("mail", "slow")(lambda job: release.wait(60))
    together = threading.Barrier(len(sizes), timeout=60)

    @worker.batch_handler("mail", "bulk", max_size=5)
    def handle(jobs):
        seen.append(len(jobs))
        together.wait()

    with running(worker):
        wait_for_state(client, client.enqueue_job("mail", job_type="slow"), "active")
        ids = client.enqueue_batch("mail", range(sum(sizes)), job_type="bulk")
        wait_for_state(client, ids[-1], "completed")
        release.set()
    assert set(seen) == sizes


def test_a_stuck_call_does_not_hold_up_the_backlog(dsn, client):
    worker, release = Worker(dsn, capacity=5), threading.Event()

    @worker.batch_handler("mail", max_size=5)
    def handle(jobs):
        if jobs[0].payload == "stuck":
            release.wait()

    with running(worker):
        wait_for_state(client, client.enqueue_job("mail", "stuck"), "active")
        wait_for_state(client, client.enqueue_batch("mail", range(20))[-1], "completed")
        release.set()


@pytest.mark.parametrize(
    ("settings", "limits", "named"),
    [
        ({"capacity": 10}, {}, "capacity allows 10"),
        ({"queue_capacity": {"mail": 20}}, {}, "queue_capacity allows 20"),
        ({"max_jobs": 30}, {}, "max_jobs allows 30"),
        ({}, {"max_running": 40}, "max_running allows 40"),
        ({}, {"rate_count": 45, "rate_interval": HOUR}, "rate_count allows 45"),
    ],
)
def test_a_setting_that_keeps_lists_short_is_reported(dsn, client, caplog, settings, limits, named):
    calls = recording(worker := Worker(dsn, **settings), max_size=50)
    client.set_queue_limits("mail", **limits, reset=["all"])
    client.enqueue_batch("mail", range(50))
    worker.run(burst=True)
    [warning] = [r.getMessage() for r in caplog.records if r.levelno == logging.WARNING]
    assert f"max_size of 50: {named} jobs" in warning
    assert max(map(len, calls)) == int(named.split()[-1])


@pytest.mark.parametrize(
    ("tenant", "limits", "named"),
    [
        (None, {"max_running": 40}, "the max_running of each tenant allows 40"),
        ("b", {"max_running": 30}, "the max_running of tenant 'b' allows 30"),
        ("b", {"rate_count": 45, "rate_interval": HOUR}, "the rate_count of tenant 'b' allows 45"),
        (None, {"max_running": 50}, None),
    ],
)
def test_a_limit_of_tenants_is_reported_too(
    dsn, client, caplog, monkeypatch, tenant, limits, named
):
    monkeypatch.setattr("pgbaton._runtime.claiming.queues.TENANT_PAGE", 1)
    calls = recording(worker := Worker(dsn), max_size=50)
    client.set_tenant_mode("mail")
    client.set_tenant_limits("mail", "a", max_running=100)
    client.set_tenant_limits("mail", tenant, **limits)
    client.enqueue_batch("mail", range(50), tenant="b")
    worker.run(burst=True)
    warnings = [r.getMessage() for r in caplog.records if r.levelno == logging.WARNING]
    assert [f"max_size of 50: {named} jobs" in one for one in warnings] == [True] * bool(named)
    assert max(map(len, calls)) == (int(named.split()[-1]) if named else 50)


@pytest.mark.parametrize(("listed", "single"), [("a", "b"), ("a", None), (None, "b")])
def test_a_list_fills_in_the_queue_while_other_jobs_run(dsn, client, listed, single):
    calls = recording(worker := Worker(dsn, capacity=3), "mail", listed, max_size=3, max_wait=HOUR)
    worker.handler("mail", single)(lambda job: None)
    with running(worker):
        for n in range(2):
            waiting = client.enqueue_job("mail", n, job_type="a")
            wait_for_state(client, client.enqueue_job("mail", job_type="b"), "completed")
            assert client.get_job(waiting).state == "pending"
        wait_for_state(client, client.enqueue_job("mail", 2, job_type="a"), "completed")
    assert calls == [[0, 1, 2]]


@pytest.mark.parametrize("key_batch_size", [1, 3])
def test_a_list_does_not_wait_with_jobs_behind_its_keys(dsn, client, key_batch_size):
    worker = Worker(dsn, key_batch_size=key_batch_size)
    recording(worker, "orders", max_size=50, max_wait=HOUR, key_batches=key_batch_size > 1)
    with running(worker):
        ids = client.enqueue_batch("orders", range(20), list("ab") * 10)
        wait_for_state(client, ids[-1 - 2 * key_batch_size], "completed")


@pytest.mark.parametrize("burst", [False, True])
def test_a_list_that_stays_short_starts_after_max_wait_or_in_a_burst(dsn, client, burst):
    wait = HOUR if burst else timedelta(seconds=0.3)
    calls = recording(worker := Worker(dsn), max_size=3, max_wait=wait)
    job_id = client.enqueue_job("mail", 0)
    if burst:
        worker.run(burst=True)
    else:
        with running(worker):
            wait_for_state(client, job_id, "completed")
        job = client.get_job(job_id)
        assert job.claimed_at - job.created_at >= wait
    assert calls == [[0]]


def test_a_job_that_waits_for_its_list_heeds_a_pause_and_a_cancellation(dsn, client):
    calls = recording(worker := Worker(dsn), "orders", max_size=4, max_wait=HOUR)
    worker.handler("mail")(lambda job: None)
    with running(worker):
        ids = client.enqueue_batch("orders", list("abc"), list("abc"))
        wait_for_state(client, client.enqueue_job("mail"), "completed")
        client.cancel_jobs(job_ids=ids[:1])
        client.pause_key("orders", "b")
        wait_for_state(
            client, client.enqueue_batch("orders", list("def"), list("def"))[0], "completed"
        )
    assert calls == [list("cdef")]


@pytest.mark.usefixtures("long_slices")
def test_a_list_has_consecutive_jobs_of_a_key_if_asked(dsn, client):
    worker = Worker(dsn, key_batch_size=10)
    calls = recording(worker, "orders", max_size=4, key_batches=True)
    client.enqueue_batch("orders", range(10), ["a"] * 10)
    assert worker.run(burst=True) == Counts(completed=10)
    assert calls == [[0, 1, 2, 3], [4, 5, 6, 7], [8, 9]]


@pytest.mark.usefixtures("long_slices")
def test_the_jobs_of_a_key_behind_a_failure_run_again_and_count_against_its_rate(dsn, client):
    worker, calls = Worker(dsn, key_batch_size=3), []

    @worker.batch_handler("orders", max_size=6, key_batches=True)
    def handle(jobs):
        calls.append([job.payload for job in jobs])
        return {job.id: ValueError() for job in jobs if (job.payload, job.attempt) == (1, 1)}

    client.set_queue_limits("orders", key_rate_count=4, key_rate_interval=HOUR)
    ids = client.enqueue_batch("orders", range(6), list("aaabbb"))
    assert worker.run(burst=True) == Counts(completed=5, retried=1)
    assert calls == [[0, 1, 2, 3, 4, 5], [1]]
    assert (client.get_job(ids[2]).state, client.get_job(ids[2]).attempt) == ("pending", 0)


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"key_batches": True}, ValueError),
        ({"key_batches": None}, TypeError),
        ({"max_wait": 5}, TypeError),
        ({"max_wait": -HOUR}, ValueError),
    ],
)
def test_bad_options_are_refused(options, error):
    with pytest.raises(error, match=next(iter(options))):
        Worker().batch_handler("mail", **options)
