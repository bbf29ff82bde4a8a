"""Server CPU of health() and of a scrape of the exporter during a backlog, beside the last release.

    .venv/bin/python -m bench.sql.incident

One queue has half of the jobs, and all the tenants under a default max_running. The other queues
share the rest. All jobs have waited for 20 minutes, and the workers are full. They subscribe to
three job types in each of their queues: first in a few of their own, then in all. The oldest
release fills a database, and each other version upgrades a copy. Each is read by its own package,
in turns; the figures are medians.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import subprocess
import sys
import tarfile
import tempfile
from collections import defaultdict
from contextlib import ExitStack
from itertools import product
from pathlib import Path
from typing import NamedTuple

import psycopg

from bench.server import SETTINGS, Connection
from pgbaton import embedded

PYTHON = Path(__file__).resolve().parents[2] / "python"
RELEASES = (PYTHON.parent / "migrations/releases.txt").read_text().split()[-1:]
AIMS = {"health": 2, "scrape": 3}
JOB_TYPES = 3
CAPACITY = 10
FLEETS = ("few", "all")
BUDGET_MS = 15_000  # a version that has used this much for a fleet skips the other rounds
EARLIER = (
    "create or replace function pgbaton._now() returns timestamptz language sql volatile"
    " as $$ select clock_timestamp() - interval '20 minutes' $$"
)
# Runs with the package of a version. Makes the call that each line names, and prints its backend.
# The totals stay cached, as in most scrapes.
READER = """
import sys, psycopg, pgbaton.metrics
conn = psycopg.connect(sys.argv[1], autocommit=True)
client = pgbaton.Client(connection=conn)
calls = {"health": client.health, "scrape": pgbaton.metrics.Collector(client, max_age=3600).read}
for line in sys.stdin:
    calls[line.strip()]()
    print(conn.info.backend_pid, flush=True)
"""


class Sizes(NamedTuple):
    jobs: int = 1_000_000
    queues: int = 200
    tenants: int = 10_000
    workers: int = 100


def environment(package: Path) -> dict[str, str]:
    return os.environ | {"PYTHONPATH": str(package)}


def set_up(package: Path, step: str, dsn: str) -> None:
    """Installs or upgrades with the package in this folder."""
    code = f"import sys, pgbaton.install; pgbaton.install.{step}(sys.argv[1])"
    subprocess.run([sys.executable, "-c", code, dsn], env=environment(package), check=True)


def fill(conn: Connection, sizes: Sizes) -> None:
    [(clock,)] = conn.execute("select pg_get_functiondef('pgbaton._now'::regproc)").fetchall()
    conn.execute(EARLIER)
    conn.execute(
        "select pgbaton.create_queue('q' || n, lease => '1 day') from generate_series(1, %s) as n",
        [sizes.queues],
    )
    conn.execute("select pgbaton.set_tenant_mode('q1')")
    conn.execute("select pgbaton.set_tenant_limits('q1', max_running => 5)")
    for first in range(0, sizes.tenants, 100):
        conn.execute(
            "select from generate_series(%s::int, %s::int) as n, pgbaton.enqueue_batch('q1',"
            " array_fill('{}'::jsonb, array[%s]), job_type => 'task0',"
            " tags => array['tenant:' || n])",
            [first + 1, min(first + 100, sizes.tenants), sizes.jobs // 2 // sizes.tenants],
        )
    each = -(-sizes.jobs // (2 * (sizes.queues - 1) * JOB_TYPES))
    for number in range(2, sizes.queues + 1):
        conn.execute(
            "select from generate_series(0, %s::int) as n, pgbaton.enqueue_batch(%s,"
            " array_fill('{}'::jsonb, array[%s::int]), job_type => 'task' || n)",
            [JOB_TYPES - 1, f"q{number}", each],
        )
    conn.execute(clock)
    for worker in range(sizes.workers):
        queue = queues_of(worker, "few", sizes)[worker % 2]
        conn.execute(
            "select from pgbaton.claim_job_batch(%s, %s, batch_size => %s)",
            [f"w{worker}", [queue], CAPACITY],
        )


def queues_of(worker: int, fleet: str, sizes: Sizes) -> list[str]:
    """Either all queues, or that of the tenants and the worker's share of the others."""
    others = [f"q{n}" for n in range(2, sizes.queues + 1)]
    return ["q1", *(others if fleet == "all" else others[worker % len(others) :: sizes.workers])]


def send_heartbeats(conn: Connection, fleet: str, sizes: Sizes) -> None:
    for worker in range(sizes.workers):
        subscriptions = [
            {"queue": queue, "job_type": f"task{n}"}
            for queue in queues_of(worker, fleet, sizes)
            for n in range(JOB_TYPES)
        ]
        conn.execute(
            "select pgbaton.worker_heartbeat(%s, %s, '{}', %s)",
            [f"w{worker}", CAPACITY, json.dumps(subscriptions)],
        )


def prepare(server: embedded.Server, packages: dict[str, Path], sizes: Sizes) -> dict[str, str]:
    """The DSN of a database for each version, all with the same jobs."""
    dsns: dict[str, str] = {}
    with psycopg.connect(server.dsn(), autocommit=True) as admin:
        for number, (version, package) in enumerate(packages.items()):
            admin.execute(f"create database v{number} template {'v0' if dsns else 'template1'}")
            dsn = server.dsn(dbname=f"v{number}")
            set_up(package, "upgrade" if dsns else "install", dsn)
            with psycopg.connect(dsn, autocommit=True) as conn:
                if not dsns:
                    fill(conn, sizes)
                conn.execute("select pgbaton.run_maintenance()")
                conn.execute("vacuum analyze")
            dsns[version] = dsn
    return dsns


def cpu_ms(backend: int) -> float:
    return int(Path(f"/proc/{backend}/schedstat").read_text().split()[0]) / 1e6


def call(reader: subprocess.Popen[str], name: str) -> int:
    """Waits for the call, and returns the process id of its backend."""
    assert reader.stdout is not None
    print(name, file=reader.stdin, flush=True)
    return int(reader.stdout.readline())


def measure(
    packages: dict[str, Path], dsns: dict[str, str], sizes: Sizes, rounds: int
) -> dict[tuple[str, str, str], list[float]]:
    """The milliseconds by fleet, call and version. A first scrape makes the plans, uncounted."""
    taken: dict[tuple[str, str, str], list[float]] = defaultdict(list)
    with ExitStack() as stack:
        readers = {
            version: stack.enter_context(
                subprocess.Popen(
                    [sys.executable, "-c", READER, dsns[version]],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    env=environment(package),
                    text=True,
                )
            )
            for version, package in packages.items()
        }
        backends = {version: call(reader, "scrape") for version, reader in readers.items()}
        for fleet, number, version in product(FLEETS, range(rounds), packages):
            if sum(sum(taken[fleet, name, version]) for name in AIMS) > BUDGET_MS:
                continue
            with psycopg.connect(dsns[version], autocommit=True) as conn:
                if number == 0:
                    send_heartbeats(conn, fleet, sizes)
                for name in AIMS:
                    conn.execute("update pgbaton.worker set heartbeat_at = now()")
                    before = cpu_ms(backends[version])
                    call(readers[version], name)
                    taken[fleet, name, version].append(cpu_ms(backends[version]) - before)
    return taken


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    for name, default in Sizes()._asdict().items():
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument(
        "--against", nargs="+", default=RELEASES, metavar="RELEASE", help="oldest first"
    )
    given = parser.parse_args()
    sizes = Sizes(given.jobs, given.queues, given.tenants, given.workers)
    # The CPU of parallel workers would not be counted.
    settings = SETTINGS | {"max_parallel_workers_per_gather": "0"}
    with (
        tempfile.TemporaryDirectory() as folder,
        embedded.temporary_server(settings=settings) as server,
    ):
        packages = {release: Path(folder, release) for release in given.against}
        for release, package in packages.items():
            with tarfile.open(PYTHON / f"tests/upgrade/releases/{release}.tar.xz") as archive:
                archive.extractall(package)  # noqa: S202  the repository's own
        packages["checkout"] = PYTHON
        taken = measure(packages, prepare(server, packages, sizes), sizes, given.rounds)
    print("queues  call    version   rounds  CPU ms   least    most   ratio  aim")
    for fleet, name, version in product(FLEETS, AIMS, packages):
        times = taken[fleet, name, version]
        median = statistics.median(times)
        ratio = median / statistics.median(taken[fleet, name, given.against[0]])
        print(
            f"{fleet:<8}{name:<8}{version:<10}{len(times):>6}{median:>8.0f}{min(times):>8.0f}"
            f"{max(times):>8.0f}{ratio:>8.2f}{AIMS[name] if version == 'checkout' else '':>5}"
        )


if __name__ == "__main__":
    main()
