"""`Snooze(pause=...)` in each kind of handler. The server's side is tested in pgTAP."""

import threading
from datetime import timedelta

import process_handlers
import psycopg
import pytest
from invariants import assert_sound
from workers import consumer_of, running, wait_for_state, wait_until

from pgbaton import AsyncClient, Client, Snooze, Worker, testing

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)


@pytest.fixture
def client(client):
    client.set_tenant_mode("mail")
    client.set_tenant_mode("orders")
    return client


def paused(client, queue="mail"):
    return [tenant.name for tenant in client.list_tenants(queue) if tenant.paused_until]


def attempts(client, ids):
    return {job.attempt for job in client.list_jobs(ids)}


def add_handler(worker, kind, dsn):
    send = process_handlers.pause_if_asked

    async def in_the_loop(job):
        return send(job)

    def in_a_transaction(job):
        with psycopg.connect(dsn) as conn:
            Client(connection=conn).complete_job(job.id, job.tenant, job.lease_token)
            return send(job)

    def with_a_rule(job):
        if job.payload:
            raise ConnectionError(job.payload)
        return job.tenant

    if kind == "list":
        worker.batch_handler("mail")(lambda jobs: {job.id: send(job) for job in jobs})
    else:
        own = {"async": in_the_loop, "transaction": in_a_transaction, "rule": with_a_rule}
        rules = {ConnectionError: lambda error: Snooze(HOUR, pause=str(error))}
        options = {"process": True} if kind == "process" else {"rules": rules}
        worker.handler("mail", **options)(own.get(kind, send))


@pytest.mark.parametrize("scope", ["tenant", "queue"])
@pytest.mark.parametrize("kind", ["thread", "async", "process", "list", "transaction", "rule"])
def test_a_handler_pauses_its_tenant_or_queue(dsn, client, kind, scope):
    own = client.enqueue_batch("mail", [scope, None], priority=150, tenant="a")
    other = client.enqueue_job("mail", None, tenant="b")
    add_handler(worker := Worker(dsn, capacity=1), kind, dsn)
    assert worker.run(burst=True).given_back == 1
    assert attempts(client, own) == {0}
    seen = paused(client), client.get_job(other).result
    assert seen == ((["a"], "b") if scope == "tenant" else ([], None))
    assert bool(client.get_queue("mail").paused_until) == (scope == "queue")


@pytest.mark.parametrize("tenant", ["a", None])
def test_jobs_on_their_way_to_the_loop_go_back_and_do_not_count(dsn, client, tenant):
    own = client.enqueue_batch("mail", ["tenant", None, None], priority=150, tenant=tenant)
    client.enqueue_batch("mail", [None] * 3, tenant="b")
    add_handler(worker := Worker(dsn, max_jobs=4), "async", dsn)
    assert worker.run(burst=True).completed == 3
    assert attempts(client, own) == {0}
    assert paused(client) == [tenant or "default"]


@pytest.mark.parametrize("scope", ["tenant", "queue"])
@pytest.mark.parametrize("queue", ["mail", "orders"])
def test_jobs_claimed_ahead_go_back_in_order(dsn, client, conn, monkeypatch, queue, scope):
    monkeypatch.setattr("pgbaton._runtime.timing.AHEAD_HORIZON", 10.0)
    monkeypatch.setattr("pgbaton._runtime.timing.AHEAD_HOLD", 60.0)
    for tenant in "ab":
        keys = [f"{tenant} {n}" for n in range(400)] if queue == "orders" else None
        client.enqueue_batch(queue, range(400), keys, tenant=tenant)
    worker, started, before = Worker(dsn, capacity=1), {"a": [], "b": []}, {}

    @worker.handler(queue)
    def send(job):
        assert job.attempt == 1
        started[job.tenant].append(job.payload)
        if job.tenant == "a" and not before:
            held = [s.runs[0].job.tenant for s in consumer_of(worker).context.slots.waiting.copy()]
            if held.count("a") > 2 and "b" in held:
                before.update({tenant: len(own) for tenant, own in started.items()})
                raise Snooze(HOUR, pause=scope)

    worker.run(burst=True)
    assert len(started["a"]) == before["a"]
    assert len(started["b"]) == (400 if scope == "tenant" else before["b"])
    client.resume_tenant(queue, "a")
    client.resume_queue(queue)
    worker.run(burst=True)
    assert started == {tenant: list(range(400)) for tenant in "ab"}
    assert_sound(conn)


def test_a_claim_in_flight_starts_no_job_of_the_tenant(dsn, client, monkeypatch):
    first = client.enqueue_job("mail", tenant="a")
    worker, started, is_in_flight = Worker(dsn), [], threading.Event()

    def answering_late(claim):
        async def call(*arguments, **options):
            exchange = await claim(*arguments, **options)
            # Only once: the claim after the pause comes through here too.
            if not is_in_flight.is_set() and any(job.payload == "late" for job in exchange.jobs):
                is_in_flight.set()
                wait_until(lambda: consumer_of(worker).executor.pool._ended)
            return exchange

        return call

    @worker.handler("mail")
    def send(job):
        started.append(job.id)
        if job.id == first:
            is_in_flight.wait(60)
            raise Snooze(HOUR, pause="tenant")

    for name in ("report_and_claim", "claim_announced"):
        monkeypatch.setattr(AsyncClient, name, answering_late(getattr(AsyncClient, name)))
    with running(worker):
        wait_until(lambda: started)
        late = client.enqueue_job("mail", "late", tenant="a")
        wait_until(lambda: paused(client) and attempts(client, [late]) == {0})
        assert started == [first]
        client.resume_tenant("mail", "a")  # the worker keeps no pause of its own
        wait_for_state(client, late, "completed")


def test_the_key_batches_of_the_tenant_end(dsn, client, monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.KEY_BATCH_SLICE", 60.0)
    for tenant, key in ("ax", "ay", "bz"):
        client.enqueue_batch("orders", range(3), [key] * 3, tenant=tenant)
    worker, all_run = Worker(dsn, key_batch_size=3), threading.Barrier(3, timeout=60)
    started = {key: [] for key in "xyz"}

    @worker.handler("orders")
    def send(job):
        started[job.singleton_key].append((job.payload, job.attempt))
        if job.payload == 0:
            assert job._run.next is not None
            all_run.wait()
            if job.singleton_key == "x":
                raise Snooze(HOUR, pause="tenant")
            wait_until(lambda: paused(client, "orders"))

    whole = [(0, 1), (1, 1), (2, 1)]
    worker.run(burst=True)
    assert started == {"x": whole[:1], "y": whole[:1], "z": whole}
    client.resume_tenant("orders", "a")
    worker.run(burst=True)
    assert started == {"x": whole[:1], "y": whole, "z": whole}


@pytest.mark.parametrize("is_raised", [False, True])
def test_a_list_pauses_the_tenants_of_its_snoozed_jobs(dsn, client, is_raised):
    first, _ = (client.enqueue_job("mail", tenant=tenant) for tenant in "ab")
    worker = Worker(dsn)

    @worker.batch_handler("mail", max_size=2)
    def send(jobs):
        assert len(jobs) == 2
        if is_raised:
            raise Snooze(HOUR, pause="tenant")
        return {first: Snooze(HOUR, pause="tenant")}

    worker.run(burst=True)
    assert paused(client) == (["a", "b"] if is_raised else ["a"])


@pytest.mark.parametrize("scope", ["tenant", "queue"])
def test_run_jobs_heeds_pauses_and_rates_and_can_advance_past_them(own_dsn, scope):
    worker = Worker()
    worker.handler("mail", "single")(lambda job: None)

    @worker.batch_handler("mail", "listed")
    def send(jobs):
        raise Snooze(HOUR, pause=scope)

    with Client(own_dsn) as client:
        client.create_queue("mail")
        client.set_tenant_mode("mail")
        client.set_tenant_limits("mail", "b", rate_count=1, rate_interval="1 day")
        testing.clean(client)  # keeps the limit
        first = client.enqueue_job("mail", job_type="listed", priority=150, tenant="a")
        held = client.enqueue_job("mail", job_type="single", tenant="a")
        testing.assert_enqueued(client, "mail", tenant="a", count=2)
        assert testing.run_jobs(client, worker) == testing.Ran(released=[first])
        client.cancel_jobs(job_ids=[first])
        assert testing.run_jobs(client, worker, advance=True).completed == [held]
        one, two = client.enqueue_batch("mail", [1, 2], job_type="single", tenant="b")
        assert testing.run_jobs(client, worker).completed == [one]
        assert testing.run_jobs(client, worker, advance=True).completed == [two]


def test_a_label_is_no_tenant_to_pause(dsn, client):
    worker = Worker(f"{dsn} options='-c role=pgbaton_worker'", capacity=1)
    for queue in ("labels", "untagged"):
        client.create_queue(queue)
    client.set_tenant_mode("labels", False)
    for queue in ("labels", "untagged", "mail"):
        worker.handler(queue)(process_handlers.pause_if_asked)
        client.enqueue_batch(queue, ["tenant", None], tenant=None if queue == "untagged" else "a")
    assert worker.run(burst=True).completed == 2  # only mail has a tenant to pause


@pytest.mark.parametrize("pause", ["key", "", True, HOUR])
def test_another_pause_is_refused(pause):
    with pytest.raises(ValueError, match='pass "tenant" or "queue"'):
        Snooze(HOUR, pause=pause)


def test_a_pause_for_a_job_from_before_tenants_is_warned_of(dsn, client, caplog):
    client.create_queue("older")
    client.set_tenant_mode("older", False)
    client.enqueue_job("older", tenant="acme")
    client.set_tenant_mode("older")
    worker = Worker(dsn)

    @worker.handler("older")
    def send(job):
        raise Snooze(HOUR, pause="tenant")

    worker.run(burst=True)
    assert "no tenant was paused" in caplog.text
    assert paused(client, "older") == []
