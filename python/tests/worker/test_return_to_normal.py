"""What a stall, a peak or an outage sets ends by itself."""

import asyncio
import threading
import time
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from itertools import count
from types import SimpleNamespace as Stub

import psycopg
import pytest
from internals import block_schedules
from workers import PATIENCE, consumer_of, running, wait_for_state, wait_until

from pgbaton import Fail, Worker, task
from pgbaton._connection import listener as listener_module
from pgbaton._connection.policy import AsyncWatchedConnection
from pgbaton._runtime import timing
from pgbaton._runtime.background import timer_connections
from pgbaton._runtime.background.timer_connections import Detour
from pgbaton._runtime.execution.handover import Handover
from pgbaton._runtime.handlers.threads import Threads

pytestmark = pytest.mark.slow

SECOND = timedelta(seconds=1)


def test_a_detour_lasts_until_the_slow_timer_is_quick_again():
    detour = Detour()
    assert not detour.is_on(0)
    detour.note_slow("a", 0, 3)
    detour.note_quick("b")
    assert detour.is_on(1000)
    detour.note_quick("a")
    assert detour.is_on(3 + timing.TIMER_DETOUR / 2)
    assert not detour.is_on(3 + timing.TIMER_DETOUR)


def test_a_timer_that_is_slow_now_and_then_stops_delaying_claims_and_is_forgiven():
    detour, delays = Detour(), 0
    for now in range(0, 6000, 60):
        delays += not detour.is_on(now)
        detour.note_slow("a", now, now + 1)
        detour.note_quick("a")
    assert delays <= 4
    assert not detour.is_on(now + 1 + timing.LONGEST_TIMER_DETOUR)
    detour.note_slow("a", 9000, 9001)
    detour.note_quick("a")
    assert not detour.is_on(9001 + timing.TIMER_DETOUR)


@pytest.fixture
def slow_moment(conn, monkeypatch):
    """Blocks declarations. The timers' clock runs only there, so no other call counts as slow."""
    now = [0.0]
    monkeypatch.setattr(timer_connections, "monotonic", lambda: now[0])
    monkeypatch.setattr(timing, "TIMER_DETOUR", 0)
    waiting = "select from pg_locks where pg_backend_pid() = any(pg_blocking_pids(pid))"

    @contextmanager
    def block():
        with conn.transaction():
            block_schedules(conn)
            wait_until(lambda: conn.execute(waiting).rowcount)
            now[0] += 1
            yield

    return block


def periodic_worker(dsn):
    worker, runs = Worker(dsn, maintenance=False), []
    for name in "abc":
        worker.add(task("mail", name, schedule=SECOND)(lambda: runs.append(1)))
    worker.handler("mail", "plain")(lambda job: None)
    return worker, runs


def wait_for_more(runs, number):
    wanted = len(runs) + number
    wait_until(lambda: len(runs) >= wanted)


def test_timers_leave_claims_alone_while_slow_and_then_return(
    dsn, client, slow_moment, monkeypatch
):
    worker, runs = periodic_worker(dsn)
    note_quick = Detour.note_quick
    logins, connect = [], AsyncWatchedConnection.open.__func__

    async def counted(cls, *arguments):
        logins.append(1)
        return await connect(cls, *arguments)

    with running(worker):
        wait_for_more(runs, 3)
        wait_until(lambda: consumer_of(worker).waiter.listener.is_up)
        monkeypatch.setattr(AsyncWatchedConnection, "open", classmethod(counted))
        spare = consumer_of(worker).context.timer_database
        with slow_moment():
            monkeypatch.setattr(Detour, "note_quick", lambda *_: None)
        wait_until(lambda: spare.is_open)
        with slow_moment():
            wait_for_state(client, client.enqueue_job("mail", job_type="plain"), "completed")
            monkeypatch.setattr(Detour, "note_quick", note_quick)
        wait_until(lambda: not spare.is_open)
        wait_for_more(runs, 6)
    assert len(logins) == 1


def test_timers_run_although_the_server_refuses_another_connection(
    dsn, client, slow_moment, monkeypatch
):
    worker, runs = periodic_worker(dsn)
    refusals = []

    async def refuse():
        refusals.append(1)
        raise psycopg.OperationalError("too many clients already")

    with running(worker):
        wait_for_more(runs, 1)
        monkeypatch.setattr(consumer_of(worker).context.timer_database, "_open", refuse)
        with slow_moment():
            pass
        wait_for_more(runs, 9)
    assert refusals


def test_the_spare_connection_of_renewals_is_closed_again(dsn, client, early_renewals):
    worker = Worker(dsn)

    @worker.handler("mail")
    def handle(job):
        spare = consumer_of(worker).renewer.spare
        asyncio.run_coroutine_threadsafe(spare.open(), worker._supervisor.loop).result()
        wait_until(lambda: not spare.is_open)

    client.enqueue_job("mail", max_attempts=1)
    assert worker.run(burst=True).completed == 1


def test_the_threads_of_a_peak_of_failure_hooks_end(dsn, client):
    worker, peak = Worker(dsn, capacity=2), threading.Barrier(21, timeout=PATIENCE)
    threads = []

    @worker.handler("mail")
    def handle(job):
        if job.payload != "fine":
            raise Fail("no")

    @worker.on_error
    def report(failure):
        threads.append(threading.current_thread())
        peak.wait()

    client.enqueue_batch("mail", range(20))
    with running(worker):
        peak.wait()
        wait_until(lambda: sum(thread.is_alive() for thread in threads) <= 4)
        wait_for_state(client, client.enqueue_job("mail", "fine"), "completed")


def test_a_pooler_that_was_only_slow_is_listened_to_again(dsn, monkeypatch, caplog):
    identify, execute, tests = AsyncWatchedConnection.identify, listener_module.execute, count(1)

    async def as_if_pooled(connection):
        await identify(connection)
        connection.session = replace(connection.session, is_direct=False)

    async def lose_two_notifications(connection, statement, channel):
        if statement != "notify {}" or next(tests) > 2:
            await execute(connection, statement, channel)

    monkeypatch.setattr(AsyncWatchedConnection, "identify", as_if_pooled)
    monkeypatch.setattr(listener_module, "execute", lose_two_notifications)
    for name in ("RECHECK", "LAST_RECHECK", "PROXY_DELAY"):
        monkeypatch.setattr(listener_module, name, 0.05)

    async def story():
        listener, event = listener_module.Listener(dsn), asyncio.Event()
        async with asyncio.timeout(PATIENCE):
            await listener.listen("news", event)
            assert listener.is_pooled
            while not listener.is_up:
                await asyncio.sleep(0.01)
            assert not listener.is_pooled
            event.clear()
            async with await psycopg.AsyncConnection.connect(dsn, autocommit=True) as other:
                await other.execute("notify news")
            await event.wait()
        await listener.close()

    asyncio.run(story())
    assert caplog.text.count("do not pass this connection pooler") == 1


@pytest.mark.parametrize(("interval", "warnings"), [(3600, 1), (0, 2)])
def test_warnings_of_a_blocked_loop_and_of_scarce_threads_recur(
    monkeypatch, caplog, interval, warnings
):
    monkeypatch.setattr(timing, "WARNING_INTERVAL", interval)
    said, release = [], threading.Event()

    def refuse(thread):
        raise RuntimeError("can't start new thread")

    async def story():
        log = Stub(worker=lambda *record: said.append(record))
        app = Stub(loop=asyncio.get_running_loop())
        handover = Handover(Stub(log=log, app=app, wake=asyncio.Event()), lambda slots: None)
        threads = Threads()
        threads.run(lambda: release.wait(PATIENCE) and time.time)
        with monkeypatch.context() as patch:
            patch.setattr(threading.Thread, "start", refuse)
            for _ in range(2):
                threads.run(lambda: time.time)
                handover.offer("run", ["slot"])
                assert handover.withdraw("slot")
                while handover.is_blocked:
                    await asyncio.sleep(0)
        release.set()
        threads.close()

    asyncio.run(story())
    assert len(said) == caplog.text.count("jobs are waiting for one of") == warnings
