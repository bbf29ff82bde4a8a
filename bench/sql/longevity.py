"""A simulated year: what calls cost on day 14, 90 and 365, what grows, and what retention costs.

Prints Markdown tables. Exits with 1 if a call costs more than 1.2 times as much on the last day as
on the first, or if a table grows by more than the jobs that were to be kept.
"""

from __future__ import annotations

import argparse
import random
import statistics
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from bench.run import drain, enqueue_bulk, enqueue_singly, prepare_template
from bench.server import SETTINGS, TEMPLATE, Bench, Connection, wal_position
from pgbaton import embedded

LIMIT = 1.2
REPEATS = 30
# Rows a day for the dead letter and the job that is due in ten years, which has a dedup id.
KEPT = {"job": 2, "span": 2, "job_report": 1, "job_error": 1, "dedup": 1}
A_DAY = """
    select pgbaton.worker_heartbeat('worker {day}');
    select count(*) from pgbaton.enqueue_batch('plain', array_fill('0'::jsonb, array[500]));
    select count(pgbaton.enqueue_job('plain', tags => array['tag {day}'],
        dedup_id => '{day} ' || n)) from generate_series(1, 20) as n;
    select count(pgbaton.enqueue_job('ordered', singleton_key => 'key {day} ' || n))
    from generate_series(1, 20) as n;
    select pgbaton.enqueue_job('plain', delay => '10 years', dedup_id => 'far {day}');
    insert into pgbaton.enqueue_inbox (queue, run_id, part, parts)
    select 'plain', 'run {day}', 0, 1 from generate_series(1, 50);
    select pgbaton.fail_job(id, 'for good', lease_token, false)
    from pgbaton.claim_job_batch('worker {day}', array['plain'], batch_size => 1);
    select pgbaton.fail_job(id, 'once', lease_token, true, '0')
    from pgbaton.claim_job_batch('worker {day}', array['ordered'], batch_size => 3);
"""
CALLS = {
    "enqueue": "select pgbaton.enqueue_job('plain')",
    "claim": "select id, lease_token from pgbaton.claim_job_batch('w', '{plain}', batch_size => 1)",
    "get_job": "select pgbaton.get_job(%(id)s)",
    "complete": "select pgbaton.complete_job(%(id)s, lease_token => %(token)s)",
    "fail": "select pgbaton.fail_job(%(id)s, 'no', %(token)s, true, '1 hour')",
    "health": "select count(*) from pgbaton.health()",
}
BLOCKS = """
    select sum(pg_stat_get_xact_blocks_fetched(c.oid))::bigint from pg_class as c
    where c.relnamespace = 'pgbaton'::regnamespace and c.relkind in ('r', 'i')
"""
LOCKS = """
    select count(*) from pg_locks as l inner join pg_class as c on c.oid = l.relation
    where l.pid = pg_backend_pid() and c.relnamespace = 'pgbaton'::regnamespace
"""
TABLES = """
    select c.relname from pg_class as c
    where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'r'
    order by 1
"""


class Figures(NamedTuple):
    """Of one call."""

    locks: float
    blocks: float
    cpu_us: float


def one(conn: Connection, query: str) -> Any:
    return conn.execute(query.encode()).fetchall()[0][0]


def cpu_us(conn: Connection) -> float:
    return int(Path(f"/proc/{conn.info.backend_pid}/schedstat").read_text().split()[0]) / 1000


def set_clock(conn: Connection, hours: int) -> None:
    conn.execute(
        "create or replace function pgbaton._now() returns timestamptz language sql volatile"
        f" as $$ select clock_timestamp() + interval '{hours} hours' $$".encode()
    )


def finish(conn: Connection, worker: str) -> None:
    claim = "select lease_token from pgbaton.claim_job_batch(%s, batch_size => 100) limit 1"
    while token := conn.execute(claim, [worker]).fetchone():
        conn.execute("select pgbaton.complete_claim(%s)", token)


def live(conn: Connection, days: Iterable[int]) -> None:
    for day in days:
        set_clock(conn, 24 * day)
        done = one(conn, "select pgbaton.run_maintenance()")
        assert "failed" not in done, done
        conn.execute(A_DAY.format(day=day).encode())
        finish(conn, f"worker {day}")
        conn.execute("select from pgbaton.job_totals()")
        if day % 7 == 0:  # autovacuum does not follow the simulated clock
            vacuum(conn)


def vacuum(conn: Connection) -> None:
    names = ", ".join(f"pgbaton.{name}" for (name,) in conn.execute(TABLES).fetchall())
    conn.execute(f"vacuum analyze {names}".encode())


def age(bench: Bench, days: list[int]) -> dict[int, dict[str, int]]:
    """Leaves a database day_N for each of the days, and returns the rows of its tables."""
    rows = {}
    source, lived = TEMPLATE, 0
    for day in days:
        copy(bench, source, f"day_{day}")
        with bench.connect(f"day_{day}") as conn:
            live(conn, range(lived + 1, day + 1))
            vacuum(conn)
            rows[day] = {
                name: one(conn, f"select count(*) from pgbaton.{name}")
                for (name,) in conn.execute(TABLES).fetchall()
            }
        source, lived = f"day_{day}", day
    return rows


def copy(bench: Bench, source: str, name: str) -> None:
    with bench.connect("postgres") as conn:
        conn.execute(f"drop database if exists {name} with (force)".encode())
        conn.execute(f"create database {name} template {source}".encode())


@contextmanager
def scratch(bench: Bench, source: str) -> Iterator[Connection]:
    copy(bench, source, f"{source}_copy")
    with bench.connect(f"{source}_copy") as conn:
        yield conn


def measure(conn: Connection, call: str, jobs: list[Any]) -> tuple[Figures, list[Any]]:
    """Makes the call for each job: locks and blocks of the last three, CPU of the rest."""
    answers, locks, blocks = [], [], []

    def make(job: Any) -> None:
        named = job and {"id": job[0], "token": job[1]}
        answers.extend(conn.execute(CALLS[call].encode(), named, prepare=True).fetchall())

    before = cpu_us(conn)
    for job in jobs[:-3]:
        make(job)
    cpu = (cpu_us(conn) - before) / len(jobs[:-3])
    for job in jobs[-3:]:
        with conn.transaction():
            fetched = one(conn, BLOCKS)
            make(job)
            blocks.append(one(conn, BLOCKS) - fetched)
            locks.append(one(conn, LOCKS))
    return Figures(statistics.median(locks), statistics.median(blocks), cpu), answers


def one_round(conns: list[Connection]) -> list[dict[str, Figures]]:
    """The databases take turns for each call, so that a drift of the machine meets all of them."""
    found: list[dict[str, Figures]] = [{} for _ in conns]
    claimed: list[list[Any]] = [[] for _ in conns]
    for call in CALLS:
        for place in random.sample(range(len(conns)), len(conns)):
            jobs = {
                "get_job": claimed[place],
                "complete": claimed[place][:REPEATS],
                "fail": claimed[place][REPEATS:],
                "health": [None] * 10,
            }.get(call, [None] * 2 * REPEATS)
            found[place][call], answers = measure(conns[place], call, jobs)
            if call == "claim":
                claimed[place] = answers
    return found


def calls(bench: Bench, days: list[int]) -> list[str]:
    """Prints the table of calls, measured in turns after a round of warm-up; returns the misses."""
    with ExitStack() as stack:
        conns = [stack.enter_context(scratch(bench, f"day_{day}")) for day in days]
        rounds = [one_round(conns) for _ in range(5 * bench.runs + 1)][1:]
    missed = []
    table(["Call", "Measure", *(f"Day {day}" for day in days), "Ratio"])
    for call in CALLS:
        for place, name in enumerate(("locks", "blocks", "CPU µs")):
            values = [[of_day[call][place] for of_day in each] for each in rounds]
            ratio = statistics.median(each[-1] / each[0] for each in values)
            medians = [f"{statistics.median(of_day):.0f}" for of_day in zip(*values, strict=True)]
            line([call, name, *medians, f"{ratio:.2f}"])
            if ratio > LIMIT:
                missed.append(f"{name} of {call}")
    return missed


def growth(rows: dict[int, dict[str, int]]) -> list[str]:
    """Compares the last two days, since Spark runs are remembered for 30."""
    *_, middle, last = rows
    missed = []
    table(["Table", *(f"Rows on day {day}" for day in rows), "Kept a day"])
    for name, count in rows[last].items():
        if any(of_day[name] for of_day in rows.values()):
            line([name, *(str(of_day[name]) for of_day in rows.values()), str(KEPT.get(name, 0))])
        if count - KEPT.get(name, 0) * (last - middle) > 1.05 * rows[middle][name] + 20:
            missed.append(f"rows of {name}")
    return missed


def throughput(bench: Bench, days: list[int]) -> None:
    """Enqueues in bulk and drains in batches of 100, as the throughput benchmark does."""
    jobs = bench.count(50_000)
    sources = [TEMPLATE, f"day_{days[0]}", f"day_{days[-1]}"]
    costs: dict[str, list[Any]] = {source: [] for source in sources}

    def work() -> None:
        with bench.connect("bench") as conn:
            enqueue_bulk(conn, jobs)
        drain(bench.server.dsn(dbname="bench"), "plain", 100, "w")

    for _ in range(bench.runs):
        for source in sources:
            copy(bench, source, "bench")
            costs[source].append(bench.measure("bench", jobs, work))
    table(["Database", "Jobs/s", "Server CPU µs per job"])
    for name, source in zip(("new", f"day {days[0]}", f"day {days[-1]}"), sources, strict=True):
        rate = statistics.median(cost.per_second for cost in costs[source])
        cpu = statistics.median(cost.cpu_us for cost in costs[source])
        line([name, f"{rate:.0f}", f"{cpu:.1f}"])


def retention(bench: Bench) -> None:
    table(["Deleting jobs that were", "Jobs", "Calls", "Jobs/s", "CPU µs per job", "WAL bytes"])
    complete_singly = (
        "select count(pgbaton.complete_job(id, lease_token => lease_token))"
        " from pgbaton.claim_job_batch('w', batch_size => 100)"
    )
    for name, jobs in (("batches", bench.count(300_000)), ("single jobs", bench.count(50_000))):
        with scratch(bench, TEMPLATE) as conn:
            if name == "batches":
                enqueue_bulk(conn, jobs)
                finish(conn, "w")
            else:
                enqueue_singly(conn, jobs)
                while one(conn, complete_singly):
                    pass
            vacuum(conn)
            set_clock(conn, 24 * 15)
            started, cpu, wal = time.perf_counter(), cpu_us(conn), wal_position(conn)
            deleted = count = 0
            while deleted < jobs:
                deleted += one(conn, "select pgbaton.run_maintenance()")["jobs_expired"]
                count += 1
            rate = jobs / (time.perf_counter() - started)
            spent, written = (cpu_us(conn) - cpu) / jobs, (wal_position(conn) - wal) / jobs
        figures = [str(jobs), str(count), f"{rate:.0f}", f"{spent:.1f}", f"{written:.0f}"]
        line([f"completed as {name}", *figures])


def table(columns: list[str]) -> None:
    print()
    line(columns)
    print("|---" * len(columns) + "|")


def line(cells: list[str]) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--days", type=int, nargs=3, default=[14, 90, 365], metavar="DAY")
    parser.add_argument("--runs", type=int, default=5, help="runs of each (default: 5)")
    parser.add_argument("--scale", type=float, default=1.0, help="share of the jobs (default: 1)")
    options = parser.parse_args()
    days = options.days
    if not 0 < days[0] < days[1] < days[2] or options.runs < 1 or options.scale <= 0:
        parser.error("bad --days, --runs or --scale")
    bindir = embedded.default_bindir()
    print(f"PostgreSQL {bindir.version}")
    with embedded.temporary_server(bindir, SETTINGS) as server:
        prepare_template(server)
        bench = Bench(server, options.runs, options.scale)
        rows = age(bench, days)
        missed = calls(bench, days) + growth(rows)
        throughput(bench, days)
        retention(bench)
    if missed:
        print(f"bench: grows with age: {', '.join(missed)}", file=sys.stderr)
    return bool(missed)


if __name__ == "__main__":
    sys.exit(main())
