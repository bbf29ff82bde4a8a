"""A worker whose calls an upgrade has removed exits, and says what to do."""

from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest
from workers import running, wait_until

from pgbaton import IncompatibleServer, Worker

CLAIMS = ("report_and_claim", "claim_announced")
WITHOUT_CLAIMS = ";".join(f"alter function pgbaton.{name} rename to old_{name}" for name in CLAIMS)
BROKEN_CLOCK = """
    create or replace function pgbaton._now() returns timestamptz language plpgsql
    as $$ begin return missing(); end $$
"""
ADVICE = "restart it with the package of the database's version"


@pytest.fixture
def dsn(own_dsn):
    return own_dsn


@pytest.mark.parametrize("change", [WITHOUT_CLAIMS, "alter schema pgbaton rename to elsewhere"])
def test_a_worker_exits_once_its_running_job_has_ended(dsn, client, conn, change):
    worker, has_started, may_end, ended = Worker(dsn), Event(), Event(), []

    @worker.handler("orders")
    def ship(job):
        has_started.set()
        ended.append(may_end.wait(30))

    client.enqueue_job("orders", singleton_key="k")
    with ThreadPoolExecutor(1) as threads:
        working = threads.submit(worker.run)
        try:
            assert has_started.wait(30)
            conn.execute(change)
            may_end.set()
            with pytest.raises(IncompatibleServer, match=ADVICE):
                working.result(30)
        finally:
            worker.stop()
    assert ended == [True]


def test_an_idle_worker_exits_and_leaves_the_next_job_alone(dsn, client, conn, caplog):
    worker = Worker(dsn)
    worker.handler("orders")(lambda job: None)
    first = client.enqueue_job("orders", singleton_key="k")
    with ThreadPoolExecutor(1) as threads:
        working = threads.submit(worker.run)
        try:
            wait_until(lambda: client.get_job(first).state == "completed")
            conn.execute(WITHOUT_CLAIMS)
            second = client.enqueue_job("orders", singleton_key="k")
            with pytest.raises(IncompatibleServer, match=ADVICE):
                working.result(30)
        finally:
            worker.stop()
    assert client.get_job(second).attempt == 0
    assert "queue error" not in [getattr(one, "pgbaton_event", "") for one in caplog.records]


@pytest.mark.slow
def test_a_function_that_is_missing_inside_a_call_does_not_end_the_worker(
    dsn, client, conn, caplog
):
    worker = Worker(dsn)
    worker.handler("orders")(lambda job: None)
    [(clock,)] = conn.execute("select pg_get_functiondef('pgbaton._now'::regproc)")
    first = client.enqueue_job("orders", singleton_key="k")
    with running(worker):
        wait_until(lambda: client.get_job(first).state == "completed")
        with conn.transaction():
            [(second,)] = conn.execute("select pgbaton.enqueue_job('orders', singleton_key => 'k')")
            conn.execute(BROKEN_CLOCK)
        wait_until(lambda: "missing()" in caplog.text)
        conn.execute(clock)
        wait_until(lambda: client.get_job(second).state == "completed")
