"""Counts the buffers that a job costs when tenants have many job types, and prints a Markdown
table. Exits 1 if a goal is missed.

Each case drains a FIFO queue in which every job has its own key and every tenant has a backlog of
every type. A call of report_and_claim completes the previous jobs and asks for ten. Pools take
turns, and each handles its part of the types. The count begins once every tenant has had a turn.
"""

from __future__ import annotations

import argparse
import sys
import uuid
from typing import NamedTuple

import psycopg
from psycopg.types.json import Jsonb

from bench.server import SETTINGS, Connection
from bench.sql.tenants import CLAIM
from pgbaton import embedded
from pgbaton.install import install

MEASURED_JOBS = 120
BUFFERS = "select blks_hit + blks_read from pg_stat_database where datname = current_database()"


class Case(NamedTuple):
    tenants: int
    types: int
    max_running: int | None = None
    pools: int = 1
    goal: int | None = None


CASES = (
    Case(0, 1, goal=42),
    Case(3, 1, max_running=2, goal=180),
    Case(3, 10, max_running=2, goal=300),
    Case(3, 100, max_running=2, goal=1200),
    Case(3, 30, max_running=2, pools=2),
    Case(20, 1),
    Case(20, 30, goal=135),
    Case(20, 30, pools=2, goal=280),
)


class Queue:
    def __init__(self, conn: Connection, case: Case) -> None:
        self.conn, name = conn, uuid.uuid4().hex
        conn.execute("select pgbaton.create_fifo_queue(%s)", [name])
        if case.tenants:
            conn.execute("select pgbaton.set_tenant_mode(%s)", [name])
        if case.max_running:
            conn.execute(
                "select pgbaton.set_tenant_limits(%s, null, %s::integer)", [name, case.max_running]
            )
        tags = [[f"tenant:{n}"] for n in range(case.tenants)] or [[]]
        jobs = [
            {"singleton_key": f"{own}/{n}", "job_type": f"type {n % case.types}", "tags": own}
            for n in range(max(600 // len(tags), 3 * case.types))
            for own in tags
        ]
        conn.execute("select from pgbaton.enqueue_jobs(%s, %s)", [name, Jsonb(jobs)])
        types = [{"queue": name, "job_type": f"type {n}"} for n in range(case.types)]
        pools = [types[pool :: case.pools] for pool in range(case.pools)]
        self.pools = [Jsonb(pool if case.pools > 1 else [{"queue": name}]) for pool in pools]
        self.held: dict[int, int] = {}

    def claim(self) -> None:
        self.pools.append(self.pools.pop(0))
        arguments = [self.pools[0], 10, list(self.held), list(self.held.values())]
        self.held = dict(self.conn.execute(CLAIM, arguments).fetchall())
        if not self.held:
            raise RuntimeError("a claim returned no jobs")

    def buffers_per_job(self, jobs: int) -> float:
        before, claimed = buffers(self.conn), 0
        while claimed < jobs:
            self.claim()
            claimed += len(self.held)
        return (buffers(self.conn) - before) / claimed


def buffers(conn: Connection) -> int:
    conn.execute("select pg_stat_force_next_flush()")
    [(count,)] = conn.execute(BUFFERS)
    return int(count)


def measure(conn: Connection, case: Case) -> int:
    queue = Queue(conn, case)
    queue.buffers_per_job(max(60, 3 * case.tenants * case.pools))
    return round(queue.buffers_per_job(MEASURED_JOBS))


def main() -> int:
    argparse.ArgumentParser(description=__doc__).parse_args()
    has_missed = False
    print("| Tenants | Job types | `max_running` | Pools | Buffers a job | Goal, at most |")
    print("|--:|--:|--:|--:|--:|--:|")
    with embedded.temporary_server(settings=SETTINGS) as server:
        install(server.dsn())
        with psycopg.connect(server.dsn(), autocommit=True) as conn:
            for case in CASES:
                value = measure(conn, case)
                cells = (*case[:4], value, case.goal)
                print("|", " | ".join(f"{n:,}" if n else "" for n in cells), "|", flush=True)
                has_missed |= case.goal is not None and value > case.goal
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
