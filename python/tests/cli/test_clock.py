"""Worker liveness follows the server's clock, not the client's."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta

import psycopg
import pytest
from internals import age_heartbeats
from rich.console import Console

from pgbaton import Client, metrics
from pgbaton.cli import _screen, _text

pytestmark = pytest.mark.slow


class Wrong(datetime):
    """A datetime whose now is wrong by `shift`."""

    shift = timedelta()

    @classmethod
    def now(cls, tz: object = None) -> datetime:  # type: ignore[override]
        return datetime.now(UTC) + cls.shift


@pytest.mark.parametrize("minutes", [-5, 0, 5])
def test_worker_liveness_uses_the_server_clock(
    client: Client, dsn: str, monkeypatch: pytest.MonkeyPatch, minutes: int
) -> None:
    monkeypatch.setattr(Wrong, "shift", timedelta(minutes=minutes))
    for module in (_screen, _text, metrics):
        monkeypatch.setattr(module, "datetime", Wrong, raising=False)
    client.worker_heartbeat("alive")
    client.worker_heartbeat("gone")
    client.worker_heartbeat("stuck")
    client.enqueue_job("mail")
    client.claim_job_batch("stuck", ["mail"])
    with psycopg.connect(dsn) as conn:
        age_heartbeats(conn, ["gone", "stuck"], "3 minutes")

    said = {
        metric.name: metric.samples[0].value
        for metric in metrics.worker_gauges(client.list_workers())
    }
    assert said["pgbaton_workers"] == 1
    assert said["pgbaton_stale_workers"] == 1

    screen = _screen.Screen(client, every=0)
    screen.refresh()
    console = Console(width=200)
    with console.capture() as captured:
        console.print(screen.render())
    rows = {line.split()[0]: line for line in captured.get().splitlines() if line}
    assert re.search(r" 3m( \d+s)? ago", rows["stuck"])
    assert "ms ago" in rows["alive"] or "s ago" in rows["alive"]
    assert "gone" not in rows
