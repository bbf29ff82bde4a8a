"""The benchmark of latency runs, and leaves out the jobs that warm up the connections."""

from types import SimpleNamespace

import pytest

from bench.real_workers import latency
from bench.real_workers.arrivals import arrivals
from bench.real_workers.base import Backlog, Cell, Trial

pytestmark = pytest.mark.slow


def test_the_first_jobs_are_sent_but_not_timed(server_dsn):
    sent = []
    system = SimpleNamespace(completed=lambda *_: {0}, enqueue=lambda _, n, key: sent.append(n))
    cell = Cell("c", "pgbaton", Backlog(5, warm_up=3, producers=2, rate=1000))
    with arrivals(system, Trial(cell, server_dsn)) as sent_at:
        pass
    assert (sorted(sent), sorted(sent_at)) == ([1, 2, 3, 4], [3, 4])


@pytest.mark.proof
def test_waits_and_the_cost_of_a_connection_are_printed(capsys):
    assert latency.main(["--cells", "idle/pgbaton-keyed", "--scale", "0.04"]) == 0
    rows = [line.strip("| ").split(" | ") for line in capsys.readouterr().out.splitlines()]
    table = {name: figures for name, *figures in rows}
    offered, _, waits, p50, p99 = map(float, table["idle/pgbaton-keyed"])
    assert (offered, waits) == (25, 12)
    assert 0 < p50 <= p99
    for step in ("connect", "first enqueue", "warm enqueue", "first claim", "warm claim"):
        assert float(*table[step]) > 0
