"""GET /queue/outcomes: how messages ended, and waiting until they have."""

from __future__ import annotations

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, LiteralString

import httpx
import psycopg
import pytest
from internals import blocked_on_job_data, lock_job_data, lock_job_states
from serving import Served, until

from pgbaton import Client

pytestmark = pytest.mark.slow


def test_finished_messages_are_returned_at_once(
    gateway: Served, client: Client, queue: str, path: str
) -> None:
    assert gateway.get(f"{path}/outcomes") == []  # of none
    done, open_ = (gateway.post(f"{path}/enqueue", {"value": n})["id"] for n in range(2))
    assert gateway.get(f"{path}/outcomes?id={done}") == []
    [job] = client.claim_job_batch("w", [queue], batch_size=1)
    client.complete_job(job.id, {"sum": 12.50}, job.lease_token)
    [found] = gateway.get(f"{path}/outcomes?id={open_}&id={done}&id={done}")
    assert found["endedAt"] == pytest.approx(time.time() * 1000, abs=60_000)
    del found["endedAt"]
    assert found == {
        "id": done,
        "state": "completed",
        "resolution": None,
        "result": {"sum": 12.5},
        "errorMessage": None,
    }
    [job] = client.claim_job_batch("w", [queue], batch_size=1)
    client.fail_job(job.id, "broke", job.lease_token, retryable=False)
    [_, dead] = gateway.get(f"{path}/outcomes?id={done}&id={open_}")
    assert (dead["state"], dead["errorMessage"]) == ("failed", "broke")


def test_the_request_waits_until_all_messages_finish(
    gateway: Served, client: Client, queue: str, path: str
) -> None:
    ids = [gateway.post(f"{path}/enqueue", {"value": n})["id"] for n in range(3)]
    query = "&".join(f"id={one}" for one in ids)
    found: list[list[dict[str, object]]] = []
    waiting = threading.Thread(
        target=lambda: found.append(gateway.get(f"{path}/outcomes?{query}&wait=60"))
    )
    waiting.start()
    for job in client.claim_job_batch("w", [queue], batch_size=3):
        assert not found
        client.complete_job(job.id, None, job.lease_token)
    waiting.join(30)
    assert [one["id"] for one in found[0]] == ids


def enqueued(gateway: Served, path: str) -> str:
    return str(gateway.post(f"{path}/enqueue", {"value": 1})["id"])


class Asking:
    """A request for an outcome that is seen to wait."""

    def __init__(self, gateway: Served, dsn: str, path: str) -> None:
        self.answers: list[httpx.Response] = []
        self.id = enqueued(gateway, path)
        url = f"{path}/outcomes?id={self.id}&wait=60"
        self.dsn = dsn
        self.thread = threading.Thread(target=lambda: self.answers.append(gateway.ask("GET", url)))
        self.thread.start()

    def seen(self) -> Asking:
        """Returns when the database was asked for it."""
        until(lambda: self.count("select count(*)") > 0)
        return self

    def count(self, what: LiteralString) -> int:
        with psycopg.connect(self.dsn, autocommit=True) as conn:
            [[number]] = conn.execute(
                f"{what} from pg_stat_activity where datname = current_database()"
                " and query like '%wait_for_outcomes%' and pid <> pg_backend_pid()"
            )
        return int(number)

    def is_blocked_on(self, backends: list[int]) -> bool:
        """The gateway is shared with other tests, so its other calls may be blocked first."""
        with psycopg.connect(self.dsn, autocommit=True) as conn:
            found = conn.execute(
                "select from pg_stat_activity where pid = any (%s)"
                " and query ~ 'list_jobs|wait_for_outcomes' and pg_blocking_pids(pid) <> '{}'",
                [backends],
            )
            return found.rowcount > 0

    def answered(self) -> httpx.Response:
        self.thread.join(30)
        [answer] = self.answers
        return answer


def test_a_message_removed_during_the_wait(gateway: Served, gateway_dsn: str, path: str) -> None:
    """Its state is null; when it was gone before, there is no such message."""
    asking = Asking(gateway, gateway_dsn, path).seen()
    with psycopg.connect(asking.dsn) as conn, Client(connection=conn) as at_once:
        at_once.cancel_jobs(job_ids=[int(asking.id)])
        at_once.delete_jobs(job_ids=[int(asking.id)])
        conn.commit()
    [found] = asking.answered().json()
    assert (found["id"], found["state"], found["endedAt"]) == (asking.id, None, None)
    assert gateway.status("GET", f"{path}/outcomes?id={asking.id}&wait=60") == 404


def test_the_wait_times_out(gateway: Served, client: Client, path: str) -> None:
    message = enqueued(gateway, path)
    assert gateway.get(f"{path}/outcomes?id={message}&wait=1") == []
    client.cancel_jobs(job_ids=[int(message)])
    [found] = gateway.get(f"{path}/outcomes?id={message}&wait=1")
    assert found["state"] == "unscheduled"


def several_at_once(gateway: Served, conn: psycopg.Connection[Any], path: str) -> list[int]:
    """Three requests that wait for one lock: its connections, which are idle from then on."""
    with ThreadPoolExecutor() as threads, conn.transaction():
        lock_job_data(conn)
        for _ in range(3):
            threads.submit(gateway.ask, "GET", f"{path}/outcomes?id=1")
        until(lambda: len(blocked_on_job_data(conn)) == 3)
        return blocked_on_job_data(conn)


def test_a_lost_database_connection_ends_the_wait(
    gateway: Served, gateway_dsn: str, client: Client, path: str
) -> None:
    """A request whose call is cut off ends with 503 and may be sent again."""
    with psycopg.connect(gateway_dsn, autocommit=True) as conn:
        connections = several_at_once(gateway, conn, path)
        asking = Asking(gateway, gateway_dsn, path).seen()
        with conn.transaction():
            lock_job_states(conn)
            until(lambda: asking.is_blocked_on(connections))
            conn.execute(
                "select pg_terminate_backend(pid, 60000) from unnest(%s) as c (pid)", [connections]
            )
    assert asking.answered().status_code == 503
    client.cancel_jobs(job_ids=[int(asking.id)])
    for _ in range(5):
        [found] = gateway.get(f"{path}/outcomes?id={asking.id}&wait=60")
        assert found["state"] == "unscheduled"


@pytest.mark.parametrize(
    ("query", "status"),
    [
        *((f"id={text}", 404) for text in ("x", "0", "-1", "9223372036854775808")),
        ("id=", 400),
        *((f"wait={text}", 400) for text in ("61", "x", "-1", "")),
        ("&".join(f"id={n}" for n in range(1, 102)), 400),
    ],
)
def test_invalid_requests_are_explained(
    gateway: Served, path: str, query: str, status: int
) -> None:
    assert gateway.status("GET", f"{path}/outcomes?{query}") == status


def test_outcomes_are_limited_to_the_queue(gateway: Served, client: Client, path: str) -> None:
    client.create_queue("other_outcomes")
    job = client.enqueue_job("other_outcomes")
    assert gateway.status("GET", f"{path}/outcomes?id={job}") == 404
    assert gateway.status("GET", f"{path}/outcomes?id=999999") == 404


def test_needs_the_role_of_a_monitor(guarded: Served, path: str) -> None:
    till = guarded.of("till")
    message_id = till.post(f"{path}/enqueue", {"value": 1})["id"]
    assert till.status("GET", f"{path}/outcomes?id={message_id}") == 403


OWN = "0123456789abcdef"


@pytest.mark.parametrize("options", [{}, {"dedupId": "d", "onDuplicate": "replace"}])
def test_a_producer_reads_only_the_results_of_its_token(guarded, client, queue, path, options):
    till, headers = guarded.of("till"), {"Result-Token": OWN}
    mine, other, plain = (
        till.post(f"{path}/enqueue", {"value": 1, "options": given})["id"]
        for given in ({"resultToken": OWN, **options}, {"resultToken": OWN.upper()}, {})
    )
    assert till.get(f"{path}/outcomes?id={mine}", headers=headers) == []
    for job in client.claim_job_batch("w", [queue]):
        client.complete_job(job.id, result=job.id, lease_token=job.lease_token)
    [found] = till.get(f"{path}/outcomes?id={mine}&wait=60", headers=headers)
    assert (found["state"], found["result"]) == ("completed", int(mine))
    for foreign in (other, plain, 999_999):
        assert till.status("GET", f"{path}/outcomes?id={foreign}", headers=headers) == 404


@pytest.mark.parametrize("token", ["short", f"{OWN} {OWN}", "x" * 256])
def test_a_malformed_result_token_is_refused(gateway, path, token):
    body = {"value": 1, "options": {"resultToken": token}}
    assert gateway.status("POST", f"{path}/enqueue", json=body) == 400
    assert gateway.status("GET", f"{path}/outcomes?id=1", headers={"Result-Token": token}) == 400
