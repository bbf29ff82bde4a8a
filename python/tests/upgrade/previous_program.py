"""Programs that test_previous_client.py runs with an earlier package: SCENARIO DSN.

They may use only what release 0.1.0 has.
"""

import asyncio
import inspect
import sys
from contextlib import asynccontextmanager
from datetime import date, timedelta

import psycopg

import pgbaton
from pgbaton import AsyncClient, Client, Fail, Snooze, Worker, install, task


async def until(condition):
    async with asyncio.timeout(30):
        while not condition():
            await asyncio.sleep(0.02)


async def reaches(client, state, *ids):
    await until(lambda: all(client.get_job(job).state == state for job in ids))


@asynccontextmanager
async def running(worker):
    async with asyncio.TaskGroup() as group:
        group.create_task(worker.run_async())
        yield
        worker.stop()


async def calls(client, dsn):
    client.create_queue("mail", max_attempts=2, retry_delay="0")
    client.create_fifo_queue("orders", max_attempts=1)
    ids = client.enqueue_batch("orders", [1, 2, 3], ["a", "a", "b"])
    client.enqueue_jobs("mail", [{"payload": 1, "dedup_id": "x", "on_duplicate": "skip"}] * 2)
    client.enqueue_job("mail", {"n": 1}, priority=150, tags=["t"], job_type="letter")
    jobs = client.claim_job_batch("w", ["orders", "mail"], batch_size=10)
    token = jobs[0].lease_token
    client.start_jobs([job.id for job in jobs], token)
    client.report_progress(ids[0], token, 50, "half")
    client.extend_leases([ids[0]], token, "1 hour")
    client.fail_job(ids[0], "no", token)
    assert [b.job_id for b in client.blocked_keys("orders")] == [ids[0]]
    client.complete_jobs([ids[2]], token)
    client.complete_claim(token)
    client.why_not_running(ids[1])
    client.skip_job("orders", ids[0], "enough")
    [job] = client.claim_job_batch("w", ["orders"])
    client.complete_job(job.id, {"done": True}, job.lease_token)
    assert client.get_job(job.id).state == "completed"
    assert client.queue_stats("orders")[0].total == 0
    client.worker_heartbeat("w")
    client.run_maintenance()
    client.health()


async def parameters(client, dsn):
    """The schema has every parameter that the client can send."""
    with psycopg.connect(dsn) as conn:
        rows = conn.execute(
            "select proname, proargnames[:pronargs] from pg_proc"
            " where pronamespace = 'pgbaton'::regnamespace"
        )
        known = dict(rows.fetchall())
    methods = [name for name in dir(Client) if name[0] != "_" and name != "close"]
    assert "enqueue_job" in methods
    for name in methods:
        sent = set(inspect.signature(getattr(client, name)).parameters)
        if name in ("enqueue_job", "enqueue_batch", "publish"):
            sent.discard("tenant")  # it is sent as one of the tags
        assert sent <= set(known[name] or []), name


async def keys(client, dsn):
    """Two workers run each key in order, one job at a time."""
    client.create_fifo_queue("orders")
    ids = client.enqueue_batch("orders", range(30), list("abc") * 10)
    events = {key: [] for key in "abc"}

    async def handle(job):
        events[job.singleton_key].append(("start", job.payload))
        await asyncio.sleep(0.002)
        events[job.singleton_key].append(("end", job.payload))

    first, second = Worker(dsn, capacity=2), Worker(dsn)
    first.handler("orders")(handle)
    second.handler("orders")(handle)
    async with running(first), running(second):
        await reaches(client, "completed", *reversed(ids))
    for offset, key in enumerate("abc"):
        assert events[key] == [(e, n) for n in range(offset, 30, 3) for e in ("start", "end")]
    assert client.list_workers() == []


async def retries(client, dsn):
    """A job keeps its key while it is snoozed, retried and failed."""
    client.create_fifo_queue("orders", retry_delay="0.01 seconds")
    head, successor = client.enqueue_batch("orders", [1, 2], ["a", "a"])
    errors = [Snooze(timedelta(milliseconds=10)), ValueError("flaky"), Fail("broken")]
    worker, runs = Worker(dsn), []

    @worker.handler("orders")
    def handle(job):
        runs.append((job.id, job.attempt))
        if errors:
            raise errors.pop(0)

    async with running(worker):
        await reaches(client, "failed", head)
        assert [key.job_id for key in client.blocked_keys("orders")] == [head]
        assert "broken" in client.get_job(head).error_message
        client.retry_job("orders", head)
        await reaches(client, "completed", successor)
    assert runs == [(head, 1), (head, 1), (head, 2), (head, 3), (successor, 1)]


async def leases(client, dsn):
    """The worker takes over an expired lease and extends its own; the old token is fenced."""
    client.create_fifo_queue("orders", retry_delay="0")
    client.enqueue_job("orders", singleton_key="a")
    [lost] = client.claim_job_batch("crashed", lease="0.1 seconds")
    worker, runs, finish = Worker(dsn, lease="6 seconds"), [], asyncio.Event()

    @worker.handler("orders")
    async def handle(job):
        runs.append((job.attempt, job.lease_until))
        await finish.wait()

    async with running(worker):
        await until(lambda: runs)
        assert client.complete_jobs([lost.id], lost.lease_token)[0].verdict == "lease_lost"
        await until(lambda: client.get_job(lost.id).lease_until > runs[0][1])
        finish.set()
        await reaches(client, "completed", lost.id)
    assert [attempt for attempt, _ in runs] == [2]


async def cancellation(client, dsn):
    """Cancelling interrupts the running job, drops the waiting one, and frees the key."""
    client.create_fifo_queue("orders")
    head, waiting, last = client.enqueue_batch("orders", [1, 2, 3], ["a"] * 3)
    worker, started = Worker(dsn), []

    @worker.handler("orders")
    async def handle(job):
        started.append(job.id)
        if job.id == head:
            await asyncio.Event().wait()

    async with running(worker):
        await until(lambda: started)
        client.cancel_jobs(job_ids=[head, waiting])
        await reaches(client, "completed", last)
    assert started == [head, last]
    assert [client.get_job(job).state for job in (head, waiting)] == ["stopped", "unscheduled"]


async def wake_ups(client, dsn):
    """An idle worker that hardly polls is notified of a new job and of a freed key."""
    client.create_fifo_queue("orders")
    _, successor = client.enqueue_batch("orders", [1, 2], ["a", "a"])
    [held] = client.claim_job_batch("other")
    worker = Worker(dsn, poll_every=timedelta(hours=1), maintenance=False)
    worker.handler("orders")(lambda job: None)

    def is_idle():
        return any(w.asleep_at for w in client.list_workers())

    async with running(worker):
        await until(is_idle)
        await reaches(client, "completed", client.enqueue_job("orders", singleton_key="b"))
        await until(is_idle)
        client.complete_job(held.id, lease_token=held.lease_token)
        await reaches(client, "completed", successor)
    assert client.wake_ups() > 0


@task("orders", "ship", key=lambda order: f"order {order}")
def ship(order: int, day: date) -> date:
    return day + timedelta(days=1)


async def tasks(client, dsn):
    """Tasks join a transaction, keep their argument types, and wait for other jobs."""
    client.create_fifo_queue("orders")
    with psycopg.connect(dsn) as conn:
        ship.enqueue(conn, 1, date(2000, 1, 1))
        conn.rollback()
        first = ship.enqueue(conn, 1, date(2030, 1, 1))
    async with AsyncClient(dsn) as other:
        second = await ship.using(after=[first]).enqueue(other, 2, date(2030, 2, 1))
    worker = Worker(dsn)
    worker.add(ship)
    assert (await worker.run_async(burst=True)).completed == 2
    jobs = [client.get_job(job) for job in (first, second)]
    assert [(job.singleton_key, job.result) for job in jobs] == [
        ("order 1", "2030-01-02"),
        ("order 2", "2030-02-02"),
    ]


async def tenants(client, dsn):
    """A worker that knows nothing of tenants serves them in turn, and heeds their pauses."""
    client.create_fifo_queue("orders", retry_delay="0")
    worker, seen = Worker(dsn), []

    @worker.handler("orders")
    async def send(job):
        if (job.payload, job.attempt) == (7, 1):
            raise ConnectionError
        seen.append((job.singleton_key, job.payload))

    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute("select pgbaton.set_tenant_mode('orders')")
        conn.execute("select pgbaton.pause_tenant('orders', 'paused', '1 hour')")
        keys = [f"big {n % 150}" for n in range(300)]
        client.enqueue_batch("orders", range(300), keys, tags=["tenant:big"])
        for name in ("paused", "small"):
            client.enqueue_job("orders", 0, singleton_key=name, tags=[f"tenant:{name}"])
        async with running(worker):
            await until(lambda: len(seen) >= 301)
            assert ("small", 0) in seen[:20]
            assert ("paused", 0) not in seen
            conn.execute("select pgbaton.resume_tenant('orders', 'paused')")
            await until(lambda: ("paused", 0) in seen)
    assert sorted(seen, key=lambda one: one[0]) == sorted(set(seen))


if __name__ == "__main__":
    with Client(sys.argv[2]) as previous:
        asyncio.run(globals()[sys.argv[1]](previous, sys.argv[2]))
    print(install.version(), pgbaton.__file__)
