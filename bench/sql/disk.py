"""Measures the disk space of a finished job, with its indexes, and prints a table."""

from __future__ import annotations

import argparse
from collections.abc import Callable
from uuid import uuid4

import psycopg

from bench.server import Connection
from pgbaton import Client, embedded
from pgbaton.install import install

BATCH = 100
# Other tables hold live jobs, and reuse their space.
RETAINED = ["job", "job_history", "job_report", "job_error", "dedup"]


def payload() -> dict[str, str]:
    """100 bytes of JSON."""
    return {"text": (uuid4().hex * 3)[:88]}


def run_singly(client: Client, has_extras: bool) -> None:
    for number in range(BATCH):
        dedup_id = uuid4() if has_extras else None
        client.enqueue_job(
            "ordered", payload(), singleton_key=f"order-{number:06}", dedup_id=dedup_id
        )
        [job] = client.claim_job_batch("worker", ["ordered"])
        client.complete_job(job.id, payload() if has_extras else None, job.lease_token)


def run_batch(client: Client) -> None:
    client.enqueue_batch("plain", [payload() for _ in range(BATCH)])
    jobs = client.claim_job_batch("worker", ["plain"], batch_size=BATCH)
    client.complete_jobs([job.id for job in jobs], jobs[0].lease_token)


def size(conn: Connection) -> int:
    conn.execute("vacuum")
    [[total]] = conn.execute(
        "select sum(pg_total_relation_size(oid)) from pg_class"
        " where relnamespace = 'pgbaton'::regnamespace and relname = any (%s)",
        [RETAINED],
    ).fetchall()
    return int(total)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--batches", type=int, default=50, help=f"of {BATCH} jobs each")
    batches = parser.parse_args().batches
    print("| Jobs | Bytes a job |\n|---|--:|")
    with embedded.temporary_server() as server:
        install(server.dsn())
        with psycopg.connect(server.dsn(), autocommit=True) as conn:
            client = Client(connection=conn)
            client.create_queue("plain")
            client.create_fifo_queue("ordered")
            workloads: dict[str, Callable[[], None]] = {
                "One by one, with a key": lambda: run_singly(client, False),
                "The same with a deduplication id and a result": lambda: run_singly(client, True),
                "In batches of 100, without keys": lambda: run_batch(client),
            }
            for name, run in workloads.items():
                run()  # allocates the first pages
                before = size(conn)
                for _ in range(batches):
                    run()
                print(f"| {name} | {(size(conn) - before) / batches / BATCH:.0f} |", flush=True)
            print(f"\npgbaton {client.version()}, PostgreSQL {conn.info.server_version // 10000}")


if __name__ == "__main__":
    main()
