"""Black holes, blocked loops, hung threads and broken queues."""

import asyncio
import threading
from contextlib import closing
from datetime import timedelta

import psycopg
import pytest
from internals import allow_claims, lock_idle_workers, refuse_claims
from outages import BlackHole, outage
from workers import PATIENCE, running, terminate_all, wait_for_state, wait_until

from pgbaton import Client, UnknownQueue, Worker
from pgbaton._runtime.background.health import answer

pytestmark = pytest.mark.slow


SECOND = timedelta(seconds=1)


@pytest.fixture
def proxy(dsn):
    with closing(BlackHole(dsn)) as proxy:
        yield proxy


def probes(worker):
    health = asyncio.run(wait_until(lambda: worker._supervisor)._check())
    return [int(answer(b"GET " + path, health).split()[1]) for path in (b"/healthz", b"/readyz")]


@pytest.mark.parametrize("noticed_by", ["a second connection", "call_timeout"])
def test_an_unresponsive_connection_is_replaced(client, proxy, monkeypatch, caplog, noticed_by):
    options = {"call_timeout": 2 * SECOND} if noticed_by == "call_timeout" else {}
    monkeypatch.setattr("pgbaton._connection.policy.STALL", 600 if options else 5)
    worker = Worker(proxy.dsn, **options)

    @worker.handler("mail")
    def handle(job):
        if not options:  # only now: a slow claim that is given up would take the job along
            monkeypatch.setattr("pgbaton._connection.policy.STALL", 0.5)
        proxy.swallow()

    job_id = client.enqueue_job("mail")
    with running(worker):
        wait_for_state(client, job_id, "completed")
    assert client.get_job(job_id).attempt == 1
    assert "a call got no response" in caplog.text


def test_a_waiting_call_is_left_alone_but_shows_in_readiness(
    dsn, client, conn, monkeypatch, caplog
):
    monkeypatch.setattr("pgbaton._runtime.timing.SLOW_CALL", 1)
    worker = Worker(dsn, poll_every=SECOND / 10)
    worker.handler("mail")(lambda job: None)
    with running(worker):
        wait_until(lambda: probes(worker) == [200, 200])
        with conn.transaction():
            lock_idle_workers(conn)
            wait_until(lambda: probes(worker) == [200, 503])
        wait_until(lambda: probes(worker) == [200, 200])
    assert "no response" not in caplog.text


def test_an_attempt_ends_with_its_lease_without_the_database(client, proxy):
    worker, interrupted = Worker(proxy.dsn, lease=2 * SECOND), threading.Event()

    @worker.handler("mail")
    async def handle(job):
        proxy.swallow(new_too=True)
        try:
            await asyncio.Event().wait()
        finally:
            interrupted.set()

    client.enqueue_job("mail", max_attempts=1)
    with running(worker):
        assert interrupted.wait(PATIENCE)
        proxy.swallow()


@pytest.mark.parametrize(
    "trouble", ["blocked loop", pytest.param("silent connection", marks=pytest.mark.slow)]
)
def test_leases_are_renewed_despite_stalls(client, proxy, trouble, request):
    if trouble == "blocked loop":
        request.getfixturevalue("early_renewals")
    worker = Worker(proxy.dsn, lease=(60 if trouble == "blocked loop" else 6) * SECOND)

    @worker.handler("mail")
    async def handle(job):
        first = client.get_job(job.id).lease_until
        if trouble == "silent connection":
            proxy.swallow()
        wait_until(lambda: client.get_job(job.id).lease_until > first)
        job.raise_if_cancelled()

    client.enqueue_job("mail", max_attempts=1)
    assert worker.run(burst=True).completed == 1


def test_hung_threads_are_replaced_up_to_a_bound(dsn, client, monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.HUNG_AFTER", 0.05)
    worker, release = Worker(dsn, capacity=1), threading.Event()
    worker.handler("mail", "hang", timeout=SECOND / 2)(lambda job: release.wait(PATIENCE))
    worker.handler("mail")(lambda job: None)
    with running(worker):
        wait_for_state(client, client.enqueue_job("mail", job_type="hang"), "active")
        wait_for_state(client, client.enqueue_job("mail"), "completed")
        assert probes(worker) == [200, 200]
        client.enqueue_job("mail", job_type="hang")
        wait_until(lambda: probes(worker) == [503, 503])
        release.set()
        wait_until(lambda: probes(worker) == [200, 200])


@pytest.mark.usefixtures("early_renewals")
def test_a_key_that_a_hung_thread_blocks_fails_liveness(dsn, client, monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.STUCK_AFTER", 0)
    worker, release = Worker(dsn), threading.Event()
    begun = threading.Event()
    worker.handler("orders")(lambda job: begun.set() or release.wait(PATIENCE))
    client.enqueue_job("orders", singleton_key="a")
    with running(worker):
        assert begun.wait(PATIENCE)
        client.mark_worker_unresponsive(worker.worker_id)
        wait_until(lambda: probes(worker)[0] == 503)
        release.set()


@pytest.mark.parametrize("own", [None, {"bad": 1}])
def test_an_error_of_one_queue_spares_the_others(own_dsn, monkeypatch, caplog, own):
    monkeypatch.setattr("pgbaton._runtime.timing.QUEUE_SUSPENSION", 0.2)
    worker = Worker(own_dsn, queue_capacity=own)
    with psycopg.connect(own_dsn, autocommit=True) as conn:
        client = Client(connection=conn)
        for queue in ("bad", "good"):
            client.create_queue(queue)
            worker.handler(queue)(lambda job: None)
        bad = client.enqueue_job("bad")
        refuse_claims(conn, bad)
        with running(worker):
            wait_until(lambda: "is temporarily skipping queue bad" in caplog.text)
            wait_for_state(client, client.enqueue_job("good"), "completed")
            with outage(own_dsn):  # no claim may deadlock with the statement
                allow_claims(conn)
            wait_for_state(client, bad, "completed")
    assert caplog.text.count("is temporarily skipping queue") == 1


def test_a_burst_does_the_other_queues_before_it_raises(dsn, client):
    worker = Worker(dsn, capacity=1)
    for queue in ("missing", "mail"):
        worker.handler(queue)(lambda job: None)
    ids = client.enqueue_batch("mail", range(3))
    with pytest.raises(UnknownQueue):
        worker.run(burst=True)
    assert client.get_job(ids[-1]).state == "completed"


def test_a_wrong_option_ends_the_worker(dsn, client):
    worker = Worker(dsn, lease="a while", queue_capacity={"mail": 1})
    for queue in ("mail", "orders"):
        worker.handler(queue)(lambda job: None)
    with pytest.raises(psycopg.DataError):
        worker.run()


def test_a_worker_outlives_a_failing_dsn_function(dsn, client, caplog):
    secrets = [dsn]
    worker = Worker(lambda: secrets[0])
    worker.handler("mail")(lambda job: None)
    with running(worker):
        wait_for_state(client, client.enqueue_job("mail"), "completed")
        secrets.clear()
        terminate_all(dsn)
        wait_until(lambda: "the dsn function failed" in caplog.text)
        secrets.append(dsn)
        wait_for_state(client, client.enqueue_job("mail"), "completed")
