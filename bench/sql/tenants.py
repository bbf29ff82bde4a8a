"""Measures what tenants cost the server, and prints a Markdown table. Exits 1 if a goal is missed.

cost: FIFO queues with and without 1,000 tenants. crowd: 8,000 and 100,000 tenants with one job
each. million: a small tenant behind a million keys. more: other numbers of tenants, standard queues
and limits; it has no goals, and runs only if named.
"""

from __future__ import annotations

import argparse
import json
import sys
import uuid
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from statistics import median
from typing import NamedTuple

import psycopg

from bench.server import SETTINGS, Connection
from pgbaton import embedded
from pgbaton.install import install

CHUNK = 5000
STAGE = """
    select pgbaton.spark_stage(
        %(queue)s, %(attempt)s, 0, %(chunk)s, %(queue)s, array_agg(to_jsonb(i)),
        array_agg('order ' || i) filter (where %(has_keys)s),
        tags => array_agg(array['tenant:' || i * %(tenants)s / %(jobs)s]::text)
            filter (where %(tenants)s > 0)
    )
    from generate_series(%(first)s::bigint, %(last)s::bigint) as i
"""
CLAIM = """
    select id, lease_token from pgbaton.report_and_claim(
        '[]', 'bench', %s, batch_size => %s::integer,
        completed_ids => %s::bigint[], completed_tokens => %s::bigint[]
    ) where kind = 'claimed'
"""
BUFFERS = """
    select sum(pg_stat_get_xact_blocks_fetched(oid))::bigint from pg_class
    where relnamespace = 'pgbaton'::regnamespace
"""


class Figure(NamedTuple):
    name: str
    value: float
    goal: float | None = None


class Queue:
    """A queue that is filled as Spark does it, and drained as a Worker does."""

    def __init__(self, conn: Connection, tenants: int, jobs: int, policy: str = "fifo") -> None:
        attempt = uuid.uuid4()
        self.conn, self.name = conn, attempt.hex
        self.held: dict[int, int] = {}
        conn.execute("select pgbaton.create_queue(%s, %s)", [self.name, policy])
        conn.execute("select pgbaton.set_tenant_mode(%s, %s)", [self.name, tenants > 0])
        run = {"queue": self.name, "attempt": attempt, "tenants": tenants, "jobs": jobs}
        for chunk, first in enumerate(range(0, jobs, CHUNK)):
            rows = {"chunk": chunk, "first": first, "last": min(first + CHUNK, jobs) - 1}
            conn.execute(STAGE, {**run, **rows, "has_keys": policy == "fifo"})
        conn.execute("select pgbaton.spark_commit(%s, %s, %s)", [self.name, [attempt], jobs])

    def claim(self, size: int = 10, times: int = 1) -> None:
        """Each claim completes the jobs of the one before."""
        subscriptions = json.dumps([{"queue": self.name}])
        for _ in range(times):
            arguments = [subscriptions, size, list(self.held), list(self.held.values())]
            self.held = dict(self.conn.execute(CLAIM, arguments).fetchall())
            if len(self.held) != size:
                raise RuntimeError(f"a claim of {size} returned {len(self.held)} jobs")

    def buffers_per_claim(self) -> float:
        self.claim(times=30)
        return median(buffers(self.conn, self.claim) for _ in range(51))


def cpu_ms(conn: Connection, work: Callable[[], object]) -> float:
    counter = Path(f"/proc/{conn.info.backend_pid}/schedstat")
    before = int(counter.read_text().split()[0])
    work()
    return (int(counter.read_text().split()[0]) - before) / 1e6


def buffers(conn: Connection, work: Callable[[], object]) -> int:
    with conn.transaction():
        [(before,)] = conn.execute(BUFFERS)
        work()
        [(after,)] = conn.execute(BUFFERS)
    return int(after - before)


def cpu_ratio(queue: Queue, base: Queue, size: int) -> float:
    """The median of rounds in which the two take turns; the first round warms up."""
    ratios = []
    for _ in range(16):
        ours, theirs = (
            cpu_ms(one.conn, partial(one.claim, size, min(30, 500 // size)))
            for one in (queue, base)
        )
        ratios.append(ours / theirs)
    return median(ratios[1:])


def cost(conn: Connection) -> Iterator[Figure]:
    base, queue = Queue(conn, 0, 40_000), Queue(conn, 1000, 40_000)
    conn.execute("vacuum analyze")
    for size, goal in ((10, 1.9), (100, 1.5)):
        name = f"Server CPU, FIFO with 1,000 tenants / without, claims of {size}"
        yield Figure(name, cpu_ratio(queue, base, size), goal)


def more(conn: Connection) -> Iterator[Figure]:
    for policy in ("fifo", "standard"):
        for tenants, limits in ((1, ""), (10, ""), (1000, ""), (1000, " limited")):
            base, queue = Queue(conn, 0, 40_000, policy), Queue(conn, tenants, 40_000, policy)
            if limits:
                conn.execute(
                    "select pgbaton.set_tenant_limits(%s, null, 500, 100000, '1 min')", [queue.name]
                )
            conn.execute("vacuum analyze")
            for size in (1, 10, 100):
                name = f"{policy} with {tenants:,}{limits} tenants / without, claims of {size}"
                yield Figure(f"Server CPU, {name}", cpu_ratio(queue, base, size))


def crowd(conn: Connection) -> Iterator[Figure]:
    queues = []
    for tenants in (8000, 100_000):
        queues.append(Queue(conn, tenants, tenants))
        conn.execute("vacuum analyze")
    few, many = (queue.buffers_per_claim() for queue in queues)
    yield Figure("Buffers per claim of ten, 8,000 tenants", few)
    yield Figure("Buffers per claim, 100,000 tenants / 8,000", many / few, 1.2)
    conn.execute("select pgbaton.drop_queue(%s, true)", [queues[0].name])
    conn.execute("select pgbaton.run_maintenance(), pgbaton.health()")
    conn.execute("delete from pgbaton.queue_sample")  # so that maintenance takes one again
    for call in ("health()", "run_maintenance()", "list_tenants(queue) from pgbaton.list_queues()"):
        spent = cpu_ms(conn, partial(conn.execute, f"select pgbaton.{call}".encode()))
        yield Figure(f"Server CPU of `{call.split('(')[0]}` at 100,000 tenants, ms", spent)


def million(conn: Connection) -> Iterator[Figure]:
    small, large = Queue(conn, 1, 10_000), Queue(conn, 1, 1_000_000)
    ratio = large.buffers_per_claim() / small.buffers_per_claim()
    yield Figure("Buffers per claim, a million keys / 10,000", ratio)
    [(job,)] = conn.execute(
        "select pgbaton.enqueue_job(%s, singleton_key => 'k', tags => '{tenant:new}')", [large.name]
    )
    claims = 0
    while job not in large.held and claims < 100:
        large.claim()
        claims += 1
    yield Figure("Claims until a small tenant starts behind a million keys", claims, 1)


def main() -> int:
    sections = {section.__name__: section for section in (cost, crowd, million, more)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=sections, default=["cost", "crowd", "million"])
    names, has_missed = parser.parse_args().only, False
    print("| Figure | Measured | Goal, at most |\n|---|--:|--:|")
    for name in names:
        with embedded.temporary_server(settings=SETTINGS) as server:
            install(server.dsn())
            with psycopg.connect(server.dsn(), autocommit=True) as conn:
                for what, value, goal in sections[name](conn):
                    print(f"| {what} | {round(value, 2):,} | {goal or ''} |", flush=True)
                    has_missed |= goal is not None and value > goal
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
