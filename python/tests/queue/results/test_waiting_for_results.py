"""Waiting for jobs to finish. gateway/test_http_outcomes.py does the same over HTTP."""

from __future__ import annotations

import asyncio
import gc
import threading
from collections.abc import Callable
from datetime import datetime, timedelta
from time import monotonic
from typing import Any

import psycopg
import pytest
from calls import fail, run_all
from internals import idle_workers
from polling import poll
from psycopg.conninfo import make_conninfo
from sessions import SECONDS, Clock, Session, Waiting

from pgbaton import AsyncClient, Client

pytestmark = pytest.mark.slow


Open = Callable[[], Session]
WAIT = "select job_id, state, resolution from pgbaton.wait_for_outcomes(array[%s::bigint], '30 s')"


@pytest.fixture
def q(db: Session) -> Session:
    """The session that arranges and looks, with a queue q of three attempts."""
    db.rows("select pgbaton.create_queue('q', max_attempts => 3)")
    return db


def seen_waiting(db: Session, waiter: Session) -> Waiting:
    """Starts to wait for the last job, and returns when the wait is seen."""
    job = db.one("select max(id) from pgbaton.jobs")
    waiting = waiter.start(WAIT, job)
    give_up = monotonic() + SECONDS
    while monotonic() < give_up:
        if db.rows(
            "select 1 from pg_stat_activity where pid = %s and wait_event = 'PgSleep'", waiter.pid
        ):
            return waiting
    raise AssertionError("it was never seen to wait")


def complete(worker: Session) -> None:
    assert worker.complete(worker.claim("q", 1)) == ["ok"]


@pytest.mark.parametrize(
    ("removal", "outcome"),
    [
        ("delete_job('q', %s)", ("unscheduled", "deleted")),
        ("delete_jobs(job_ids => array[%s::bigint])", (None, None)),
    ],
)
@pytest.mark.parametrize("is_early", [True, False], ids=["gone before", "goes meanwhile"])
def test_a_removed_job_ends_the_wait(
    q: Session, open_session: Open, removal: str, outcome: tuple[Any, ...], is_early: bool
) -> None:
    """Gone is an outcome, too: a state of null."""
    job = q.enqueue("q")
    waiting = None if is_early else seen_waiting(q, open_session())
    with q.conn.transaction():
        if outcome[0] is None:
            q.conn.execute("select pgbaton.cancel_jobs(job_ids => array[%s::bigint])", [job])
        q.conn.execute(f"select pgbaton.{removal}".encode(), [job])
    found = q.rows(WAIT, job) if waiting is None else waiting.rows()
    assert found == [(job, *outcome)]


def test_a_result_is_kept_for_the_queues_retention(q: Session, clock: Clock) -> None:
    clock.skip_midnight()
    q.rows("select pgbaton.update_queue('q', retention => '2 days')")
    job = q.enqueue("q")
    complete(q)
    for _ in range(2):
        clock.advance("1 day")
        q.rows("select pgbaton.run_maintenance()")
        assert q.rows(WAIT, job) == [(job, "completed", None)]
    for _ in range(3):
        clock.advance("1 day")
        q.rows("select pgbaton.run_maintenance()")
    assert q.rows(WAIT, job) == [(job, None, None)]


def test_a_lost_connection_ends_the_wait(q: Session, races_dsn: str) -> None:
    """The wait ends with an error, never hangs, and the next one connects again and looks."""
    job = q.enqueue("q")
    errors: list[str | None] = []
    name = f"waiter {job}"
    with Client(make_conninfo(races_dsn, application_name=name)) as client:
        client.job_outcomes([])

        def wait() -> None:
            try:
                client.wait_for_outcomes([job])
            except psycopg.OperationalError as error:
                errors.append(error.sqlstate)

        waiting = threading.Thread(target=wait)
        # In the middle of a call: a connection that is lost between two is replaced silently.
        pid = q.one("select pid from pg_stat_activity where application_name = %s", name)
        with q.conn.transaction():
            q.rows("lock table pgbaton.span")
            waiting.start()
            poll(lambda: q.one("select pg_blocking_pids(%s)", pid), SECONDS)
            assert q.one("select pg_terminate_backend(%s, 30000)", pid)
        complete(q)
        waiting.join(SECONDS)
        assert (waiting.is_alive(), len(errors)) == (False, 1)
        assert [one.state for one in client.wait_for_outcomes([job])] == ["completed"]


@pytest.mark.parametrize("waits", [1000, pytest.param(10_000, marks=pytest.mark.proof)])
def test_a_wait_leaks_nothing(q: Session, races_dsn: str, waits: int) -> None:
    open_job = q.enqueue("q")
    ended = q.enqueue("q", run_at=datetime(2001, 1, 1).astimezone())
    q.rows("select pgbaton.delete_job('q', %s)", ended)
    name = f"waiter {open_job}"
    server = "select count(*), count(*) filter (where query ilike 'listen%%') from pg_stat_activity"

    async def wait_for_many() -> list[tuple[int, int]]:
        sizes = []
        async with AsyncClient(make_conninfo(races_dsn, application_name=name)) as client:
            for _ in range(3):
                for job in (open_job, ended):
                    await asyncio.gather(
                        *(
                            client.wait_for_outcomes([job], timedelta(milliseconds=n % 3))
                            for n in range(waits // 6)
                        )
                    )
                gc.collect()
                sizes.append((len(gc.get_objects()), len(asyncio.all_tasks())))
            assert q.rows(f"{server} where application_name = %s", name) == [(1, 0)]
        return sizes

    _, after_two, after_three = asyncio.run(wait_for_many())
    assert after_three[1] == after_two[1] == 1
    assert after_three[0] < after_two[0] + waits // 6, "an object for each wait"
    assert idle_workers(q.conn) == 0


def test_many_waits_share_one_connection(q: Session, races_dsn: str) -> None:
    """Who waits for a job that never ends holds up nobody: between two looks nothing is held."""
    never, *jobs = q.enqueue_batch("q", 50)
    tokens = q.claim("q", 50)

    async def all_of_them() -> tuple[set[asyncio.Task[Any]], asyncio.Task[Any]]:
        async with AsyncClient(races_dsn) as client:
            endless = asyncio.create_task(client.wait_for_outcomes([never]))
            waiters = [asyncio.create_task(client.wait_for_outcomes([job])) for job in jobs]
            await asyncio.sleep(0)
            await asyncio.to_thread(q.complete, {job: tokens[job] for job in jobs})
            done, late = await asyncio.wait(waiters, timeout=SECONDS / 3)
            assert not late
            assert not endless.done()
            endless.cancel()
            return done, endless

    done, _ = asyncio.run(all_of_them())
    assert sorted(task.result()[0].job_id for task in done) == jobs


def test_a_parent_that_blocks_its_own_child_times_out_and_is_explained(
    q: Session, races_dsn: str
) -> None:
    """By one worker, or in a queue that lets one run: explained, and the time ends it."""
    q.rows("select pgbaton.set_queue_limits('q', max_running => 1)")
    parent = q.enqueue("q")
    held = q.claim("q")
    child = q.enqueue("q")
    with Client(races_dsn) as client:
        assert client.wait_for_outcomes([child], timedelta(milliseconds=20)) == []
    assert q.claim("q") == {}
    [(kind, advice)] = q.rows("select kind, advice from pgbaton.wait_causes(%s)", child)
    assert (kind, f"Job {parent} " in advice) == ("queue concurrency", True)
    q.complete(held)
    assert run_all(q) == [child]


@pytest.mark.parametrize("is_early", [True, False], ids=["before", "meanwhile"])
def test_a_replacement_ends_the_wait(q: Session, open_session: Open, is_early: bool) -> None:
    replacing = (
        "select job_id from pgbaton.enqueue_jobs('q',"
        """ '[{"dedup_id": "d", "on_duplicate": "replace"}]')"""
    )
    first = q.one(replacing)
    waiting = None if is_early else seen_waiting(q, open_session())
    second = q.one(replacing)
    found = q.rows(WAIT, first) if waiting is None else waiting.rows()
    assert found == [(first, "unscheduled", "replaced")]
    by = q.one(
        "select (result ->> 'replaced_by')::bigint from pgbaton.job_outcomes(array[%s::bigint])",
        first,
    )
    assert by == second
    complete(q)
    assert q.rows(WAIT, by) == [(second, "completed", None)]


def test_a_wait_follows_retries(q: Session, open_session: Open) -> None:
    """A retry is no end: the wait goes on for the same job."""
    job = q.enqueue("q")
    waiting = seen_waiting(q, open_session())
    for _ in range(2):
        assert fail(q, q.claim("q"), retry_in="0") == "retry"
        assert q.one("select count(*) from pgbaton.job_outcomes(array[%s::bigint])", job) == 0
    assert not waiting.future.done()
    complete(q)
    assert waiting.rows() == [(job, "completed", None)]
