"""Every component against every fault of its connections, and the limits of the policy."""

import asyncio
import json
import socket
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from contextvars import ContextVar
from datetime import timedelta
from itertools import islice
from types import SimpleNamespace

import httpx
import psycopg
import pytest
import uvicorn
from outages import BlackHole
from polling import poll
from psycopg import sql
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from psycopg_pool import ConnectionPool
from rich.console import Console
from servers import installed_server
from test_pgbouncer import bouncer_to

from pgbaton import AsyncClient, Client, Worker
from pgbaton._connection import listener, policy
from pgbaton._connection.policy import WithRole, retry_delays
from pgbaton.cli._screen import Screen
from pgbaton.http import Settings, _health, _pool, gateway
from pgbaton.metrics import Collector

PATIENCE = 60
NEVER = timedelta(days=1)


def until(condition, what=""):
    return poll(condition, PATIENCE, what)


@pytest.fixture(autouse=True)
def _short_waits(monkeypatch):
    """Only waits whose early end does no harm on a busy machine."""
    monkeypatch.setattr(listener, "PING", 0.2)
    monkeypatch.setattr(_health, "FRESH", 0)
    monkeypatch.setattr(policy, "MAX_RETRY_DELAY", 0.3)


# Components. Each yields `works`, which tries once, and `problem`, which is what it reports.


def attempt(call):
    """The message of its error, or None."""
    try:
        call()
    except psycopg.Error as error:
        return str(error)
    return None


@contextmanager
def a_client(dsn, site):
    with Client(dsn) as client:

        def problem():
            return attempt(lambda: client.enqueue_job("inbox"))

        yield lambda: not problem(), problem


@contextmanager
def an_async_client(dsn, site):
    client = AsyncClient(dsn)
    with asyncio.Runner() as runner:

        def problem():
            return attempt(lambda: runner.run(client.enqueue_job("inbox")))

        yield lambda: not problem(), problem
        runner.run(client.close())


@contextmanager
def running(worker, site):
    """It would poll tomorrow, so it must notice the fault while idle."""
    queue = uuid.uuid4().hex
    site.execute("select pgbaton.create_queue({}, lease => '1 day')", queue)
    has_run = threading.Event()
    worker.handler(queue)(lambda job: has_run.set())

    def works():
        has_run.clear()
        site.execute("select pgbaton.enqueue_job({})", queue)
        return has_run.wait(1)

    def problem():
        return not asyncio.run(worker._supervisor._check()).is_ready

    with ThreadPoolExecutor(1) as pool:
        run = pool.submit(asyncio.run, worker.run_async())
        try:
            yield works, problem
        finally:
            worker.stop(now=True)
            run.result(PATIENCE)


def a_worker(dsn, site):
    return running(Worker(dsn, poll_every=NEVER, maintenance=False), site)


@contextmanager
def djangos_worker(dsn, site):
    """Its DSN comes from a backend that has new parameters for each connection."""
    from pgbaton.django import _connections

    backend = SimpleNamespace(
        get_connection_params=lambda: conninfo_to_dict(dsn()) | {"context": object()},
        settings_dict={"OPTIONS": {"assume_role": "pgbaton_operator"}},
    )
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(_connections, "connections", {"default": backend})
        source = _connections.dsn_of("default")
    with a_worker(source, site) as component:
        yield component


@contextmanager
def served(dsn):
    app = gateway(Settings(dsn, cleanup_interval=timedelta(0)))
    server = uvicorn.Server(uvicorn.Config(app, log_config=None, ws="none"))
    with socket.create_server(("127.0.0.1", 0)) as port, ThreadPoolExecutor(1) as pool:
        url = f"http://127.0.0.1:{port.getsockname()[1]}"
        run = pool.submit(server.run, [port])
        try:
            with httpx.Client(base_url=url, timeout=PATIENCE, trust_env=False) as http:
                yield http
        finally:
            server.should_exit = True
            run.result(PATIENCE)


def enqueue_over(http):
    return http.post("/inbox/api/queue/enqueue", json={"value": 1}).status_code


@contextmanager
def a_gateway(dsn, site):
    with served(dsn) as http:

        def problem():
            answer = http.get("/readyz")
            return answer.status_code == 503 and answer.text

        yield lambda: enqueue_over(http) == 200, problem


@contextmanager
def an_exporter(dsn, site):
    with Client(dsn) as client:

        def problem():
            found = {m.name: m.samples[0].value for m in Collector(client).collect() if m.samples}
            return "down" if not found["pgbaton_up"] else found["pgbaton_read_only"] and "read-only"

        yield lambda: not problem(), problem


@contextmanager
def top(dsn, site):
    with Client(dsn) as client:
        screen = Screen(client, every=60)

        def problem():
            screen.refresh()
            with (console := Console(width=200)).capture() as frame:
                console.print(screen.render())
            return screen._error or ("read-only" in frame.get() and "read-only")

        yield lambda: not problem(), problem


COMPONENTS = [a_client, an_async_client, a_worker, djangos_worker, a_gateway, an_exporter, top]


class Site:
    """A server, a login, and an address that stays the same when the server restarts."""

    def __init__(self, server):
        self.server = server
        self.password = "first"  # noqa: S105
        self.execute("create role app login password {} in role pgbaton_operator", self.password)
        self.execute("select pgbaton.create_queue('inbox')")
        self.proxy = BlackHole(server.dsn(tcp=True))

    def dsn(self):
        return make_conninfo(self.proxy.dsn, user="app", password=self.password)

    def execute(self, statement, *values):
        with psycopg.connect(self.server.dsn(), autocommit=True) as admin:
            cursor = admin.execute(sql.SQL(statement).format(*values))
            return cursor.fetchall() if cursor.description else None

    def end_sessions(self):
        self.execute("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'")


@pytest.fixture(scope="module")
def site():
    with installed_server(settings={"synchronous_commit": "on"}) as server:
        site = Site(server)
        with closing(site.proxy):
            yield site


# Faults


@contextmanager
def refused(site):
    site.execute("alter role app connection limit 0")
    site.end_sessions()
    yield
    site.execute("alter role app connection limit -1")


@contextmanager
def silent(site):
    """Connections from before and during the fault never respond again."""
    site.proxy.swallow(new_too=True)
    yield
    site.proxy.swallow()


@contextmanager
def read_only(site):
    """Connections made during the fault stay read-only, like those to a former primary."""
    site.execute("alter role app set default_transaction_read_only = on")
    site.end_sessions()
    yield
    site.execute("alter role app reset default_transaction_read_only")


@contextmanager
def new_password(site):
    password = uuid.uuid4().hex
    site.execute("alter role app password {}", password)
    site.end_sessions()
    yield
    site.password = password


@contextmanager
def restart(site):
    site.proxy.retarget(site.server.dsn(tcp=True))
    site.server.stop()
    yield
    site.server.start()
    site.proxy.retarget(site.server.dsn(tcp=True))


@pytest.mark.parametrize("fault", [refused, silent, read_only, new_password, restart])
def test_every_component_reports_a_fault_and_recovers(site, fault, monkeypatch):
    """All components meet the fault at once, since most of the time is spent waiting."""
    monkeypatch.setattr(policy, "CONNECT_TIMEOUT", 4)
    monkeypatch.setattr(_pool, "ACQUIRE_TIMEOUT", 1)
    with ExitStack() as stack, ThreadPoolExecutor(len(COMPONENTS)) as pool:
        started = {c.__name__: stack.enter_context(c(site.dsn, site)) for c in COMPONENTS}

        def for_all(check):
            waits = [pool.submit(until, check(*parts), name) for name, parts in started.items()]
            for wait in waits:
                wait.result()

        def is_well(works, problem):
            return lambda: works() and not problem()

        def reports(works, problem):
            if fault is read_only:  # a worker's probe gives no reason
                return lambda: (found := problem()) is True or "read-only" in str(found)
            return problem

        for_all(is_well)
        with fault(site):
            for_all(reports)
        for_all(is_well)


def test_the_waits_allow_recovery_within_five_seconds(monkeypatch):
    monkeypatch.undo()
    longest_delay = max(islice(retry_delays(3600), 10_000))
    assert policy.ATTEMPT_TIMEOUT + longest_delay < 5
    assert listener.PING + 2 * policy.STALL < 5
    assert max(3 * policy.STALL, policy.MONITOR_TIMEOUT) < 5


# The limits of the policy


@pytest.fixture
def proxy(dsn):
    with closing(BlackHole(dsn)) as proxy:
        yield proxy


@pytest.fixture
def findings(monkeypatch):
    """What probes have found; None for one that was refused."""
    found, probe = [], policy._probe

    def noted(*args):
        finding = None
        try:
            finding = probe(*args)
        finally:
            found.append(finding and finding.name)
        return finding

    monkeypatch.setattr(policy, "_probe", noted)
    monkeypatch.setattr(policy, "STALL", 0.3)
    return found


def wait_for_a_lock(client, conn, findings):
    client.version()
    with ThreadPoolExecutor(1) as pool:
        with conn.transaction():
            conn.execute("lock table pgbaton.queue")
            call = pool.submit(client.list_queues)
            findings.clear()
            until(lambda: len(findings) >= 2 or call.done())
        assert call.result() == []


def test_a_call_may_take_as_long_as_the_server_works_on_it(dsn, conn, findings):
    with Client(dsn) as client:
        wait_for_a_lock(client, conn, findings)
    assert "WORKING" in findings


def test_a_refused_probe_ends_no_call(dsn, conn, findings):
    credentials = [dsn]
    with Client(credentials.pop) as client:
        wait_for_a_lock(client, conn, findings)
    assert set(findings) == {None}


def test_a_probe_that_waits_in_a_pooler_ends_no_call(dsn, conn, findings, monkeypatch):
    """Only monitors probe there."""
    monkeypatch.setattr(policy, "ATTEMPT_TIMEOUT", 0.3)
    monkeypatch.setattr(policy, "_is_monitor", ContextVar("is_monitor", default=True))
    with bouncer_to(dsn) as through, Client(make_conninfo(through, connect_timeout=60)) as client:
        wait_for_a_lock(client, conn, findings)
    assert None in findings


@pytest.mark.parametrize(("is_standby", "finding"), [(True, "UNKNOWN"), (False, "LOST")])
def test_a_probe_that_reaches_another_server(dsn, conn, is_standby, finding):
    """Replicas may share an address; primaries do not."""
    session = policy.Session(is_direct=True, server="another", is_standby=is_standby)
    assert policy._probe(dsn, session, conn.info.backend_pid, 2).name == finding


def test_a_call_on_a_dead_connection_raises_and_is_not_repeated(proxy, findings):
    with Client(proxy.dsn) as client:
        client.create_queue("mail")
        client._own._pings = False
        proxy.swallow()
        with pytest.raises(psycopg.OperationalError, match="no response"):
            client.enqueue_job("mail")
        assert client.live_stats("mail")[0].pending == 0


def test_a_stall_is_noticed_although_psycopg_reports_events(proxy, findings, monkeypatch):
    """As the oldest supported version does after each timeout."""
    wait = psycopg.waiting.wait

    def with_events(steps):
        try:
            wanted = next(steps)
            while True:
                wanted = steps.send((yield wanted) or wanted)
        except StopIteration as end:
            return end.value

    monkeypatch.setattr(
        psycopg.waiting,
        "wait",
        lambda steps, *args, **more: wait(with_events(steps), *args, **more),
    )
    with Client(proxy.dsn) as client:
        client.version()
        client._own._pings = False
        proxy.swallow()
        with pytest.raises(psycopg.OperationalError, match="no response"):
            client.version()


def test_only_an_idle_connection_is_tested_before_a_call(proxy, monkeypatch):
    sent = []
    execute = psycopg.Cursor.execute

    def noted(cursor, statement, *args, **options):
        sent.append(statement)
        return execute(cursor, statement, *args, **options)

    monkeypatch.setattr("pgbaton._client.sync.caller.IDLE", 3600)
    with Client(proxy.dsn) as client:
        client.create_queue("mail")
        monkeypatch.setattr(psycopg.Cursor, "execute", noted)
        client.enqueue_job("mail")
        assert len([statement for statement in sent if "pg_stat" not in str(statement)]) == 1
        proxy.swallow()
        client._own.last_use -= 3600
        client.enqueue_job("mail")
        assert client.live_stats("mail")[0].pending == 2


@pytest.mark.parametrize("kind", [policy.WatchedConnection, policy.AsyncWatchedConnection])
@pytest.mark.parametrize("succeeds", ["a later short attempt", "only the long attempt"])
def test_connecting_continues_after_a_timeout(dsn, kind, succeeds, monkeypatch):
    monkeypatch.setattr(policy, "CONNECT_TIMEOUT", 600)
    monkeypatch.setattr(policy, "ATTEMPT_TIMEOUT", 0.02)
    is_async = kind is policy.AsyncWatchedConnection
    timeouts, ended = [], threading.Event()
    connect = kind.connect

    def fails(timeout):
        timeouts.append(timeout)
        if succeeds == "only the long attempt":
            return timeout < 1
        return timeout > 1 or len(timeouts) < 4

    def blocking(conninfo, connect_timeout, **options):
        if fails(connect_timeout):
            ended.wait(connect_timeout)
            raise psycopg.errors.ConnectionTimeout
        return connect(conninfo, **options)

    async def awaited(conninfo, connect_timeout, **options):
        if fails(connect_timeout):
            await asyncio.sleep(connect_timeout)
            raise psycopg.errors.ConnectionTimeout
        return await connect(conninfo, **options)

    monkeypatch.setattr(kind, "connect", awaited if is_async else blocking)
    connection = asyncio.run(kind.open(dsn, "test")) if is_async else kind.open(dsn, "test")
    ended.set()
    assert not connection.closed
    connection.pgconn.finish()


@pytest.mark.parametrize("given_in", ["dsn", "environment"])
def test_the_users_connect_timeout_makes_one_attempt(proxy, given_in, monkeypatch):
    if given_in == "environment":
        monkeypatch.setenv("PGCONNECT_TIMEOUT", "77")
    dsn = proxy.dsn + (" connect_timeout=77" if given_in == "dsn" else "")
    attempts = []

    def times_out(conninfo, **options):
        attempts.append(options.get("connect_timeout"))
        time.sleep(0.01)
        raise psycopg.errors.ConnectionTimeout

    monkeypatch.setattr(policy, "ATTEMPT_TIMEOUT", 0)
    monkeypatch.setattr(psycopg.Connection, "connect", times_out)
    with pytest.raises(psycopg.errors.ConnectionTimeout):
        Client(dsn).version()
    assert attempts == [None]


def test_a_reader_keeps_its_read_only_connection_until_it_writes(site):
    with Client(site.dsn) as client, served(site.dsn) as http:
        with read_only(site):
            assert enqueue_over(http) == 503
            until(lambda: http.get("/inbox/api/queue/stats").status_code == 200)
            client.live_stats()
            connection = client._own._connection
            client.live_stats()
            assert client._own._connection is connection
        assert client.enqueue_job("inbox") > 0
        assert enqueue_over(http) == 200


def test_a_read_only_connection_does_not_return_to_the_users_pool(site):
    with closing(ConnectionPool(site.dsn(), min_size=1, open=False)) as pool:
        client = Client(pool=pool)
        with read_only(site):
            pool.open(wait=True)
        with pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
            client.enqueue_job("inbox")
        assert client.enqueue_job("inbox") > 0


def test_a_gateway_that_asks_for_a_read_only_server_is_ready(site):
    dsn = make_conninfo(site.dsn(), target_session_attrs="read-only")
    with read_only(site), served(dsn) as http:
        until(lambda: http.get("/readyz").status_code == 200)


def test_a_stream_of_the_gateway_outlives_a_read_only_server(site, caplog):
    site.execute("select pgbaton.create_queue('stream')")
    with served(site.dsn) as http, http.stream("GET", "/stream/api/queue/listen") as stream:
        with read_only(site):
            until(lambda: "are waiting: cannot execute" in caplog.text)
        site.execute("select pgbaton.enqueue_job('stream', '7')")
        data = next(line for line in stream.iter_lines() if line.startswith("data: {"))
        assert json.loads(data.removeprefix("data: "))["value"] == 7


def test_the_metrics_of_the_gateway_report_faults(site):
    with served(site.dsn) as http:
        assert "pgbaton_read_only 0.0" in http.get("/metrics").text
        with read_only(site):
            assert "pgbaton_read_only 1.0" in http.get("/metrics").text
        with refused(site):
            assert "pgbaton_up 0.0" in http.get("/metrics").text


def test_the_pool_shares_the_connections_that_it_can_get(dsn, monkeypatch):
    credentials, order = [dsn], []

    async def use(pool, number):
        async with pool.connection() as connection:
            order.append(number)
            await connection.execute("select 1")

    async def story():
        monkeypatch.setattr(_pool, "ACQUIRE_TIMEOUT", PATIENCE)
        async with _pool.Pool(credentials.pop, 5) as pool:
            await asyncio.gather(*(use(pool, number) for number in range(20)))
            async with pool.connection():
                monkeypatch.setattr(_pool, "ACQUIRE_TIMEOUT", 0.01)
                with pytest.raises(psycopg.OperationalError, match="no connection within"):
                    await use(pool, "late")
            await use(pool, 20)

    asyncio.run(story())
    assert order == list(range(21))


def test_a_role_works_through_pgbouncer_and_is_not_left_behind(dsn, conn):
    Client(connection=conn).create_queue("mail")
    with bouncer_to(dsn) as through, Client(WithRole(through, "pgbaton_producer")) as client:
        client.enqueue_job("mail")
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            client.create_queue("other")
        with psycopg.connect(through) as other:
            assert other.execute("select current_user = session_user").fetchone() == (True,)
        worker = Worker(WithRole(through, "pgbaton_worker"))
        worker.handler("mail")(lambda job: None)
        assert worker.run(burst=True).completed == 1
