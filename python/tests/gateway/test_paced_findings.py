"""How often the gateway reads the findings, and what it shows without them."""

import asyncio
from types import SimpleNamespace as Row

import psycopg
import pytest

from pgbaton.http import _findings, _paced
from pgbaton.http._watch import rows_or_error


class Database:
    def __init__(self, error=None):
        self.error = error
        self.reads = 0

    async def findings(self):
        self.reads += 1
        if self.error:
            raise self.error
        return []


def look(findings, worker="w"):
    workers = {"rows": [Row(worker_id=worker)]}
    return asyncio.run(findings.of({"workers": workers, "queues": {}, "limits": {}}))


@pytest.mark.parametrize(("workers", "reads"), [("a", 4), ("ab", 12)])
def test_findings_are_paced_even_if_workers_come_and_go(monkeypatch, workers, reads):
    database, clock = Database(), Row(now=0)
    monkeypatch.setattr(_findings, "time", Row(monotonic=lambda: clock.now))
    findings = _findings.Findings(database, 2, rows_or_error)
    for n in range(60):  # two minutes
        clock.now = 2 * n
        look(findings, workers[n % len(workers)])
    assert database.reads == reads


@pytest.mark.parametrize(
    ("error", "reads"),
    [(None, 12), (psycopg.errors.InsufficientPrivilege(), 12), (psycopg.OperationalError(), 60)],
)
def test_a_costly_part_is_read_every_ten_seconds_unless_the_database_is_gone(
    monkeypatch, error, reads
):
    database, clock = Database(error), Row(now=0)
    monkeypatch.setattr(_paced, "time", Row(monotonic=lambda: clock.now))
    paced = _paced.Paced(database.findings, 2, rows_or_error)
    for n in range(60):
        clock.now = 2 * n
        assert ("rows" in asyncio.run(paced.latest())) == (error is None)
    assert database.reads == reads


def test_an_action_has_the_next_snapshot_read_them(gateway, client, queue):
    client.enqueue_job(queue)
    with gateway.listen("/ui/live") as stream:
        pictures = (event.data for event in stream if event.name == "picture")
        next(pictures)
        gateway.http.post(f"{gateway.url}/ui/queues/{queue}/pause", json={}).raise_for_status()
        paused = next(
            picture
            for picture in pictures
            if any(row["queue"] == queue and row["is_paused"] for row in picture["queues"]["rows"])
        )
        # The snapshot that first sees the pause may be just ahead of the route's end.
        found = paused["findings"]["rows"] + next(pictures)["findings"]["rows"]
    assert ("paused queue", queue) in [(row["kind"], row["queue"]) for row in found]


def test_a_failed_read_is_reported():
    database = Database(psycopg.errors.QueryCanceled("timeout"))
    found = look(_findings.Findings(database, 2, rows_or_error))
    assert "timeout" in found["error"]
    assert found["rows"] == []
