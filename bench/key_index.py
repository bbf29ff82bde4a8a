"""What an index of job history by key costs keyed throughput, in CPU time of the server.

    .venv/bin/python bench/key_index.py

Two databases differ only in the index. Each round enqueues, claims and completes jobs with random
keys in both, in turn. Printed is the median ratio of the rounds. Needs Linux, for /proc.
"""

from __future__ import annotations

import statistics
import uuid
from pathlib import Path

import psycopg
from bench_server import SETTINGS
from psycopg.conninfo import make_conninfo

from pgbaton import Client, embedded, install

BACKLOG = 100_000
ROUNDS = 15
JOBS_BY_BATCH = {1: 100, 100: 2000}


def keys(count: int) -> list[str]:
    return [str(uuid.uuid4()) for _ in range(count)]


def cpu_of_round(conn: psycopg.Connection, batch: int, jobs: int) -> int:
    """Nanoseconds that the backend ran."""
    schedstat = Path(f"/proc/{conn.info.backend_pid}/schedstat")
    client = Client(connection=conn)
    before = int(schedstat.read_text().split()[0])
    for _ in range(jobs // batch):
        client.enqueue_batch("work", range(batch), keys(batch))
        claimed = client.claim_job_batch("w", ["work"], batch_size=batch)
        client.complete_claim(claimed[0].lease_token)
    return int(schedstat.read_text().split()[0]) - before


def prepared(server_dsn: str, name: str) -> psycopg.Connection:
    with psycopg.connect(server_dsn, autocommit=True) as admin:
        admin.execute(f"create database {name}".encode())
    dsn = make_conninfo(server_dsn, dbname=name)
    install.install(dsn)
    conn = psycopg.connect(dsn, autocommit=True)
    if name == "plain":
        conn.execute("drop index pgbaton.job_key_idx")
    client = Client(connection=conn)
    client.create_fifo_queue("work")
    client.create_queue("backlog")
    for _ in range(BACKLOG // 10_000):
        client.enqueue_batch("backlog", range(10_000), keys(10_000))
    return conn


def main() -> None:
    with (
        embedded.temporary_server(embedded.default_bindir(), SETTINGS, durable=True) as server,
        prepared(server.dsn(), "plain") as plain,
        prepared(server.dsn(), "indexed") as indexed,
    ):
        for batch, jobs in JOBS_BY_BATCH.items():
            ratios = [
                cpu_of_round(indexed, batch, jobs) / cpu_of_round(plain, batch, jobs)
                for _ in range(ROUNDS)
            ]
            low, median, high = statistics.quantiles(ratios, n=4)
            print(f"batches of {batch}: {median:.3f} (quartiles {low:.3f} to {high:.3f})")


if __name__ == "__main__":
    main()
