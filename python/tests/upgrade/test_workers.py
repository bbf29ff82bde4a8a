"""The worker of this checkout with an older database, and during an upgrade."""

import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
from invariants import assert_sound
from load import wait_until
from routes import TO_NEXT, routes

from pgbaton import Client, IncompatibleServer, Worker, install


@routes("0.2.0 plain")
def test_a_worker_asks_for_the_upgrade_that_it_needs(route):
    dsn = route.install(route.old, "older")
    with psycopg.connect(dsn) as conn:
        conn.execute("select pgbaton.create_queue('mail'), pgbaton.enqueue_job('mail')")
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: None)
    with pytest.raises(IncompatibleServer, match=r"has pgbaton 0\.2\.0.*`pgbaton upgrade`"):
        worker.run(burst=True)
    route.upgrade(dsn)
    assert worker.run(burst=True).completed == 1


@routes(*TO_NEXT)
def test_jobs_claimed_ahead_stay_in_order_during_an_upgrade(route, monkeypatch):
    monkeypatch.setattr(install, "version", lambda: route.old)  # the package before the upgrade
    monkeypatch.setattr("pgbaton._runtime.timing.AHEAD_HORIZON", 10.0)
    dsn, keys = route.install(route.old, "ahead"), 300
    worker, client, is_over = Worker(dsn), Client(dsn), threading.Event()
    written, ahead, total, claims = [], [], 0, Counter()

    @worker.handler("orders")
    async def write(job):
        written.append(job.payload)
        claims[job.lease_token] += 1
        if claims[job.lease_token] > 10:  # more than the worker has slots
            ahead.append(job.id)

    def produce():
        nonlocal total
        while not is_over.wait(0.05):
            if total - len(written) < 4 * keys:
                numbers = range(total, total + 2 * keys)
                client.enqueue_batch("orders", numbers, [str(n % keys) for n in numbers])
                total += len(numbers)

    client.create_fifo_queue("orders")
    with client, ThreadPoolExecutor(2) as threads:
        working, producing = threads.submit(worker.run), threads.submit(produce)
        try:
            wait_until(lambda: ahead, "jobs to be claimed ahead")
            route.upgrade(dsn)
            before = len(ahead)
            wait_until(lambda: len(ahead) > before + keys, "the worker to go on")
            is_over.set()
            producing.result()
            wait_until(lambda: len(written) >= total, "the backlog to drain")
        finally:
            is_over.set()
            worker.stop()
    assert working.result().completed == total
    assert sorted(written, key=lambda n: n % keys) == sorted(range(total), key=lambda n: n % keys)
    with psycopg.connect(dsn, autocommit=True) as conn:
        assert_sound(conn)
