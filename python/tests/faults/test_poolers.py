"""Calls that wait in a pooler, and connections that a pooler ends with an SQLSTATE of its own."""

import select
import socket
import struct
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

import psycopg
import pytest
from outages import BlackHole
from psycopg.conninfo import make_conninfo
from test_connection_policy import PATIENCE, enqueue_over, served, until
from test_pgbouncer import bouncer_to

from pgbaton import Client, Worker
from pgbaton._connection import policy, tcp
from pgbaton._runtime.shared.database import Database


class FailingPooler(BlackHole):
    """Answers one request with an error, and closes its connection."""

    def __init__(self, dsn):
        self.request = None
        super().__init__(make_conninfo(dsn, sslmode="disable"))

    def fail(self, request, severity="FATAL", code="XX000"):
        fields = f"S{severity}\0C{code}\0Mthe server is gone\0\0".encode()
        self._error = b"E" + struct.pack("!i", len(fields) + 4) + fields
        self.request = request.encode()

    def _forward(self, near):
        with suppress(OSError), near, socket.create_connection(self._target) as far:
            while data := (side := select.select([near, far], [], [])[0][0]).recv(65536):
                if side is near and (request := self.request) and request in data:
                    self.request = None
                    near.sendall(self._error)
                    return
                (far if side is near else near).sendall(data)


@pytest.fixture
def mail(conn):
    client = Client(connection=conn)
    client.create_queue("mail")
    return client


@pytest.fixture
def pooler(dsn):
    with closing(FailingPooler(dsn)) as pooler:
        yield pooler


@pytest.mark.parametrize("error", [("FATAL", "XX000"), ("FATAL", "28P01"), ("ERROR", "XX000")])
def test_an_outcome_survives_a_lost_connection(pooler, mail, error):
    job_id = mail.enqueue_job("mail")
    worker = Worker(pooler.dsn, listen=False, maintenance=False)
    worker.handler("mail")(lambda job: pooler.fail("the result", *error) or "the result")
    assert worker.run(burst=True).completed == 1
    assert pooler.request is None
    assert (mail.get_job(job_id).result, mail.get_job(job_id).attempt) == ("the result", 1)


@pytest.mark.parametrize(
    "call",
    [
        *("pg_is_in_recovery", "version", "worker_heartbeat", "list_queues", "create_queue"),
        *("run_maintenance", "report_and_claim"),
    ],
)
def test_a_worker_that_loses_the_server_while_starting_reconnects(pooler, mail, call):
    mail.enqueue_job("mail")
    worker = Worker(pooler.dsn, listen=False, create_queues=True, queue_capacity={"new": 1})
    for queue in ("mail", "new"):
        worker.handler(queue)(lambda job: None)
    pooler.fail(call)
    assert worker.run(burst=True).completed == 1
    assert pooler.request is None


def test_the_gateway_reports_a_lost_connection_as_an_outage(pooler, mail):
    mail.create_queue("inbox")
    with served(pooler.dsn) as http:
        pooler.fail("enqueue_")
        assert enqueue_over(http) == 503
        pooler.fail("report_and_claim")
        assert enqueue_over(http) == 200
        with http.stream("GET", "/inbox/api/queue/listen") as stream:
            assert any(line.startswith("data: {") for line in stream.iter_lines())
        assert pooler.request is None


def user_timeout(client):
    with tcp.socket_of(client._own._connection) as duplicate:
        return duplicate.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT)


@pytest.mark.parametrize(("options", "meanwhile"), [({}, 0), ({"tcp_user_timeout": 99000}, 99000)])
def test_a_large_call_waits_in_the_queue_of_a_pooler(dsn, mail, monkeypatch, options, meanwhile):
    """Whatever a probe would find, since it may reach another pool."""
    waits, is_hopeless = threading.Semaphore(0), policy.Stall.is_hopeless
    with bouncer_to(dsn) as through, Client(make_conninfo(through, **options)) as client:
        client.version()
        client._own._pings = False
        before = user_timeout(client)
        monkeypatch.setattr(policy, "STALL", 0)
        monkeypatch.setattr(policy, "_probe", lambda *args: policy.Finding.LOST)
        monkeypatch.setattr(
            policy.Stall, "is_hopeless", lambda s: waits.release() or is_hopeless(s)
        )
        with ThreadPoolExecutor(1) as pool:
            with psycopg.connect(through) as other:
                other.execute("select")  # takes the only server connection
                call = pool.submit(client.enqueue_batch, "mail", ["x" * 1000] * 2000)
                assert all(waits.acquire(timeout=PATIENCE) for _ in range(5))
                until(lambda: user_timeout(client) == meanwhile)
            assert len(call.result()) == 2000
        assert user_timeout(client) == before


@pytest.mark.parametrize("session", [policy.Session(), policy.Session(server="known")])
def test_a_probe_through_a_pooler_proves_nothing(dsn, conn, session, monkeypatch):
    """Even if the pid that the pooler invented is that of an idle session."""
    monkeypatch.setattr(policy, "ATTEMPT_TIMEOUT", PATIENCE)
    with bouncer_to(dsn) as through:
        for pid in (0, conn.info.backend_pid):
            assert policy._probe(through, session, pid, 2) is policy.Finding.UNKNOWN


def test_statement_timeout_does_not_limit_a_workers_wait_in_a_pooler(dsn, mail, monkeypatch):
    timers = []
    start = Database._start_timer
    monkeypatch.setattr(Database, "_start_timer", lambda d, s: timers.append(s) or start(d, s))
    with bouncer_to(dsn) as through:
        with psycopg.connect(through) as only_session:
            only_session.execute("set statement_timeout = '100s'")
        worker = Worker(through, listen=False, maintenance=False)
        worker.handler("mail")(lambda job: None)
        worker.run(burst=True)
    assert min(timers) > 300
