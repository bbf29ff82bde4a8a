"""Workloads that compare key batches with single claims."""

from __future__ import annotations

import json
import statistics
from functools import partial
from typing import Any, NamedTuple

from bench.server import Bench, Cost


class Shape(NamedTuple):
    """A backlog, and how it is claimed."""

    jobs: int
    keys: int
    batch_size: int
    key_batch_size: int


def fill(bench: Bench, database: str, shape: Shape) -> None:
    """Empty jobs, for each key in turn."""
    with bench.connect(database) as conn:
        conn.execute(
            "select count(*) from pgbaton.enqueue_batch('ordered',"
            " array_fill('{}'::jsonb, array[%(jobs)s::integer]), array(select 'key-' ||"
            " mod(n, %(keys)s) from generate_series(1, %(jobs)s::integer) as n))",
            shape._asdict(),
        )


def drain(bench: Bench, database: str, shape: Shape) -> None:
    """One consumer, with one call for each claim."""
    rows: list[tuple[Any, ...]] = []
    done = 0
    with bench.connect(database) as conn:
        while rows or not done:
            outcomes = json.dumps([{"job_id": row[0], "lease_token": row[1]} for row in rows])
            cursor = conn.execute(
                "select id, lease_token, payload from pgbaton.report_and_claim(%s, 'w', %s,"
                " batch_size => %s, key_batch_size => %s) where kind = 'claimed'",
                (outcomes, '[{"queue": "ordered"}]', shape.batch_size, shape.key_batch_size),
            )
            rows = cursor.fetchall()
            done += len(rows)
            assert done, "nothing was claimable"
        assert done == shape.jobs
        assert conn.execute("select count(*) from pgbaton.span").fetchone() == (0,)


def cost(bench: Bench, shape: Shape) -> Cost:
    """The cost of draining, with the WAL of the enqueue added."""
    with bench.database() as database:
        filled = bench.measure(database, shape.jobs, partial(fill, bench, database, shape))
        drained = bench.measure(database, shape.jobs, partial(drain, bench, database, shape))
    return drained._replace(wal_bytes=filled.wal_bytes + drained.wal_bytes)


def compare(bench: Bench, shapes: dict[str, Shape]) -> dict[str, Any]:
    """Runs the shapes in turn. Ratios are of rates, against the first shape."""
    runs = [[cost(bench, shape) for shape in shapes.values()] for _ in range(bench.runs)]
    return {
        name: {
            "jobs_per_s": round(statistics.median(run[n].per_second for run in runs)),
            "ratio": round(statistics.median(r[n].per_second / r[0].per_second for r in runs), 2),
            "server_cpu_us_per_job": round(statistics.median(run[n].cpu_us for run in runs)),
            "wal_bytes_per_job": round(statistics.median(run[n].wal_bytes for run in runs)),
        }
        for n, name in enumerate(shapes)
    }


def run(bench: Bench) -> bool:
    """Prints a line each for one busy key, keys without a backlog, and keys with ten jobs."""
    keys = bench.count(10_000)
    workloads = {
        "key_batches_one_key": {
            "single": Shape(bench.count(2000), 1, 1, 1),
            "batches_of_10": Shape(bench.count(10_000), 1, 1, 10),
            "batches_of_100": Shape(bench.count(40_000), 1, 1, 100),
        },
        "key_batches_no_backlog": {
            "single": Shape(keys, keys, 100, 1),
            "batches_of_10": Shape(keys, keys, 100, 10),
        },
        "key_batches_ten_jobs_a_key": {
            "single": Shape(10 * keys, keys, 100, 1),
            "batches_of_10": Shape(10 * keys, keys, 100, 10),
        },
    }
    for name, shapes in workloads.items():
        line = {"workload": name, "runs": bench.runs, **compare(bench, shapes)}
        print(json.dumps(line), flush=True)
    return True
