"""Worker processes under kills, black holes, hangs and restarts keep their own writes in order."""

import subprocess
import sys
from collections import Counter
from contextlib import ExitStack, closing
from datetime import timedelta
from pathlib import Path

import psycopg
import pytest
from invariants import assert_sound
from outages import BlackHole
from servers import installed_server
from workers import wait_for_state, wait_until

from pgbaton import Client

pytestmark = pytest.mark.slow


KEYS = {"a": "async", "b": "async", "c": "async", "d": "program"}
FAULTS = ["partition", "kill", "restart", "black hole", "hang"]
JOBS = 4
"""Of each key in each round; the second one hangs."""


class Node:
    """A worker process behind a proxy of its own."""

    def __init__(self, dsn, *arguments, program="soak_worker.py"):
        self.proxy = BlackHole(dsn)
        program = Path(__file__).with_name(program)
        self._command = [sys.executable, program, self.proxy.dsn, *map(str, arguments)]
        self.process = subprocess.Popen(self._command)

    def is_named(self, worker_id):
        return f"-{self.process.pid}-" in worker_id

    def replace(self):
        self._kill()
        self.process = subprocess.Popen(self._command)

    def close(self):
        self._kill()
        self.proxy.close()

    def _kill(self):
        self.process.kill()
        self.process.wait()


def writes_of(journal, key):
    """Time of the claim and job number of each write."""
    rows = map(str.split, journal.read_text().split("\n")[:-1])
    return [(float(at), int(n)) for its_key, at, n in rows if its_key == key]


def run_round(server, client, nodes, journal, first, fault):
    def is_up(node):
        return any(node.is_named(w.worker_id) and w.asleep_at for w in client.list_workers())

    wait_until(lambda: all(map(is_up, nodes)), "both workers")
    payloads = [{"n": first + n, "hangs": n == 1} for n in range(JOBS)]
    ids = [
        client.enqueue_batch("soak", payloads, [key] * JOBS, job_type=kind)
        for key, kind in KEYS.items()
    ]
    wait_until(lambda: any(n > first for _, n in writes_of(journal, "d")), "a hanging program")
    holder = wait_until(lambda: client.get_job(ids[-1][1]).worker_id)
    [victim] = [node for node in nodes if node.is_named(holder)]
    if fault == "kill":
        victim.replace()
    elif fault == "restart":
        server.stop()
        server.start()
        for node in nodes:
            node.proxy.retarget(server.dsn(tcp=True))
    elif fault != "hang":
        victim.proxy.swallow(new_too=fault == "partition")
    for of_key in ids:
        wait_for_state(client, of_key[-1], "completed")
    if fault == "partition":
        victim.proxy.swallow()


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("rounds", "key_batch_size"),
    [
        pytest.param(4, 1, marks=pytest.mark.slow),
        pytest.param(15, 1, marks=pytest.mark.proof),
        pytest.param(10, 3, marks=pytest.mark.proof),
    ],
)
def test_writes_stay_in_order(tmp_path, rounds, key_batch_size):
    journal = tmp_path / "journal"
    journal.touch()
    with (
        installed_server(durable=True) as server,
        Client(server.dsn) as client,
        ExitStack() as stack,
    ):
        client.create_fifo_queue(
            "soak", lease=timedelta(seconds=4), retry_delay=timedelta(0), max_attempts=None
        )
        nodes = [
            stack.enter_context(closing(Node(server.dsn(tcp=True), journal, key_batch_size)))
            for _ in range(2)
        ]
        for n in range(rounds):
            run_round(server, client, nodes, journal, n * JOBS, FAULTS[n % len(FAULTS)])
        assert [node.process.poll() for node in nodes] == [None, None]
        stack.close()
        with psycopg.connect(server.dsn(), autocommit=True) as conn:
            assert_sound(conn)
    for key in KEYS:
        writes = writes_of(journal, key)
        numbers = [n for _, n in writes]
        assert writes == sorted(writes), "an attempt wrote after a later one had begun"
        assert list(dict.fromkeys(numbers)) == list(range(rounds * JOBS))
        if key_batch_size == 1:  # a key batch is repeated from its first unreported job
            assert numbers == sorted(numbers)


def runs_in(journal):
    """Key, job number, process and lease token."""
    rows = map(str.split, journal.read_text().split("\n")[:-1])
    return [tuple(map(int, row)) for row in rows]


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "rounds", [pytest.param(1, marks=pytest.mark.slow), pytest.param(6, marks=pytest.mark.proof)]
)
def test_writes_stay_in_order_with_jobs_claimed_ahead(tmp_path, rounds):
    journal, keys, total = tmp_path / "journal", 1500, 0
    journal.touch()

    def claims_ahead(node):
        """Keeps a backlog up until the node has claimed more jobs at once than it has slots."""
        nonlocal total
        runs = runs_in(journal)
        if total - len(runs) < 3 * keys:
            numbers = range(total, total := total + 2 * keys)
            client.enqueue_batch("soak", numbers, [str(n % keys) for n in numbers])
        claims = Counter(run[3] for run in runs[-100:] if run[2] == node.process.pid)
        return max(claims.values(), default=0) > 10

    with (
        installed_server(durable=True) as server,
        Client(server.dsn) as client,
        ExitStack() as stack,
    ):
        client.create_fifo_queue("soak", lease=timedelta(seconds=11))
        nodes = [
            stack.enter_context(
                closing(Node(server.dsn(tcp=True), journal, program="fast_worker.py"))
            )
            for _ in range(2)
        ]
        for n, fault in enumerate(["kill", "black hole", "kill", "restart"] * rounds):
            victim = nodes[n % 2]
            wait_until(lambda victim=victim: claims_ahead(victim), "jobs claimed ahead")
            if fault == "kill":
                victim.replace()
                # A worker gives up if its first connection fails.
                wait_until(lambda victim=victim: claims_ahead(victim), "the new worker")
            elif fault == "black hole":
                victim.proxy.swallow()
            else:
                server.stop()
                server.start()
                for node in nodes:
                    node.proxy.retarget(server.dsn(tcp=True))
                wait_until(lambda: is_reachable(client), "the server")
        wait_until(lambda: len({run[1] for run in runs_in(journal)}) == total, "all jobs to run")
        with psycopg.connect(server.dsn(), autocommit=True) as conn:
            completed = "select count(*) from pgbaton.jobs where state = 'completed'"
            wait_until(lambda: conn.execute(completed).fetchone() == (total,), "their outcomes")
            assert [node.process.poll() for node in nodes] == [None, None]
            stack.close()
            assert_sound(conn)
    last = {}
    for key, n, _, _ in runs_in(journal):
        assert n in (last.get(key, key - keys) + keys, last.get(key)), "neither next nor a repeat"
        last[key] = n


def is_reachable(client):
    try:
        return client.version()
    except psycopg.OperationalError:
        return None
