"""Measures the figures by job type and the findings beside a growing history."""

from __future__ import annotations

import argparse
from pathlib import Path
from statistics import median

import psycopg

from bench.server import Connection
from pgbaton import embedded
from pgbaton.install import install

CALLS = ["job_type_stats", "worker_stats", "findings"]
# Written directly, since running millions of jobs one by one would take hours.
ADD_HISTORY = """
    with jobs as materialized (
        select nextval('pgbaton.job_id_seq') as id, 1 + floor(random() * %(types)s) as lane_id,
            now() - interval '3 hours' * n / %(jobs)s as at
        from generate_series(%(jobs)s::integer, 1, -1) as n
    ), stored as (
        insert into pgbaton.job (id, created_at, day, lane_id, payload)
        select id, at, at, lane_id, '{}' from jobs
    )
    insert into pgbaton.job_history (
        lo, hi, claimed_at, finished_at, day, queue_id, lane_id, state, attempt, worker_id
    )
    select id, id, at, at + '50 ms', at, 1, lane_id, 'completed', 1, 'w' || id %% 20 from jobs
"""


def cpu_ms(conn: Connection, call: str) -> float:
    """The server's CPU time for one call."""
    counter = Path(f"/proc/{conn.info.backend_pid}/schedstat")
    before = int(counter.read_text().split()[0])
    conn.execute(f"select pgbaton.{call}()")
    return (int(counter.read_text().split()[0]) - before) / 1e6


def count_ratio(conn: Connection) -> float:
    """The reported completions of the last hour, as a multiple of the true number."""
    [[ratio]] = conn.execute(
        "select (select sum(completed) from pgbaton.job_type_stats()) / count(*)"
        " from pgbaton.job_history where finished_at > now() - interval '1 hour'"
    ).fetchall()
    return float(ratio)


def measure(conn: Connection, types: int, sizes: list[int]) -> None:
    conn.execute("select pgbaton.create_queue('q')")
    for number in range(types):
        conn.execute("select pgbaton.enqueue_job('q', job_type => %s)", [f"type{number}"])
    for stored, size in zip([0, *sizes], sizes, strict=False):
        conn.execute(ADD_HISTORY, {"types": types, "jobs": size - stored})
        conn.execute("vacuum analyze")
        times = [f"{median(cpu_ms(conn, call) for _ in range(3)):.0f} ms" for call in CALLS]
        print(f"| {types} | {size:,} | {' | '.join(times)} | {count_ratio(conn):.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, nargs="+", default=[3_000, 300_000, 3_000_000])
    sizes = sorted(set(parser.parse_args().jobs))
    calls = " | ".join(f"`{call}`" for call in CALLS)
    print(f"| Job types | Jobs in three hours | {calls} | Reported / true count |")
    print("|--:" * 6 + "|")
    for types in (10, 300):
        with embedded.temporary_server() as server:
            install(server.dsn())
            with psycopg.connect(server.dsn(), autocommit=True) as conn:
                measure(conn, types, sizes)


if __name__ == "__main__":
    main()
