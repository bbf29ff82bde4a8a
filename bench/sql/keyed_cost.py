"""Measures server CPU and WAL per job with and without keys, and prints a Markdown table.

The cells of a group take turns in slices of a few calls, so that a drifting machine affects them
alike. CPU is the backend's own (Linux), with commits and without vacuum; the ratio compares it with
the group's first cell. WAL is the whole server's. Payloads are empty. Figures are medians.
"""

from __future__ import annotations

import argparse
import os
import random
import re
import statistics
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import NamedTuple

import psycopg

from bench.server import SETTINGS, Bench, Connection, wal_position
from bench.sql.keyed_calls import Keys, Queue, Slices, finish
from pgbaton import embedded

ROOT = Path(__file__).resolve().parents[2]
INSTALL = "import sys, pgbaton.install; pgbaton.install.install(sys.argv[1])"

Cells = Mapping[str, Callable[[Connection], Slices]]


class Figures(NamedTuple):
    """Per job."""

    cpu_us: float
    ratio: float
    wal_bytes: float


Results = dict[tuple[str, str], list[list[Figures]]]  # by group and cell, then by run and build


class Run:
    """One pass over the groups, with a connection for each build."""

    def __init__(self, conns: Sequence[Connection], observer: Connection, only: str) -> None:
        self.conns = conns
        self.figures: dict[tuple[str, str], list[Figures]] = {}
        self._observer = observer
        self._only = only

    def wants(self, group: str) -> bool:
        return re.search(self._only, group) is not None

    def measure(self, group: str, cells: Cells) -> None:
        if not self.wants(group):
            return
        running = {(name, conn): cell(conn) for name, cell in cells.items() for conn in self.conns}
        jobs, cpu, wal = (dict.fromkeys(running, 0.0) for _ in range(3))
        while running:
            for place, slices in list(running.items()):
                cpu_before, wal_before = cpu_us(place[1]), wal_position(self._observer)
                done = next(slices, None)
                if done is None:
                    del running[place]
                    continue
                jobs[place] += done
                cpu[place] += cpu_us(place[1]) - cpu_before
                wal[place] += wal_position(self._observer) - wal_before
        cost, first = {place: cpu[place] / jobs[place] for place in jobs}, next(iter(cells))
        for name in cells:
            self.figures[group, name] = [
                Figures(cost[name, c], cost[name, c] / cost[first, c], wal[name, c] / jobs[name, c])
                for c in self.conns
            ]


def cpu_us(conn: Connection) -> float:
    return int(Path(f"/proc/{conn.info.backend_pid}/schedstat").read_text().split()[0]) / 1000


def in_turn(keys: int, jobs: int) -> Keys:
    return [f"key-{n % keys}" for n in range(jobs)]


def no_keys(jobs: int) -> Keys:
    return [None] * jobs


def new_keys(jobs: int) -> Keys:
    chance = random.Random(1)  # noqa: S311 (repeatable names)
    return [f"{chance.getrandbits(48):012x}" for _ in range(jobs)]


def warm_up(conn: Connection) -> None:
    """Compiles and plans everything once."""
    for keys in (no_keys(150), in_turn(30, 150)):
        queue = Queue.filled(conn, keys)
        finish(queue.enqueue_each([*keys[:8], keys[0] and "other"]))
        finish(queue.work(1, 8))
        finish(queue.work(10, 60))
        finish(queue.work(10, 20, key_batch_size=2))
        finish(queue.work(100))


def enqueues(run: Run, jobs: int, calls: int) -> None:
    def each(before: Keys, keys: Keys, conn: Connection) -> Slices:
        return Queue.filled(conn, before).enqueue_each(keys)

    def batches(before: Keys, keys: Keys, conn: Connection) -> Slices:
        queue = Queue.filled(conn, before) if before else Queue(conn, keys[0] is not None)
        return queue.enqueue_batches(keys, 1000)

    run.measure(
        "enqueue_job",
        {
            "no key": partial(each, no_keys(1), no_keys(2 * calls)),
            "busy key": partial(each, in_turn(100, 100), in_turn(100, 2 * calls)),
            "new key": partial(each, ["first"], new_keys(2 * calls)),
        },
    )
    new = new_keys(jobs // 2)
    ten_of_each = [new[n // 1000 * 100 + n % 100] for n in range(jobs)]
    run.measure(
        "enqueue_batch of 1,000",
        {
            "no key": partial(batches, [], no_keys(jobs)),
            "100 new keys of 10 jobs": partial(batches, [], ten_of_each),
            "1,000 busy keys": partial(batches, in_turn(1000, 1000), in_turn(1000, jobs // 2)),
            "new keys": partial(batches, [], new),
        },
    )


def claims(run: Run, jobs: int, calls: int) -> None:
    """Claims of 1, 10 and 100, one after the other from the same backlogs."""
    shares = {1: calls, 10: 5 * calls, 100: None}
    groups = {size: f"report_and_claim of {size}" for size in shares}
    if not any(map(run.wants, groups.values())):
        return
    keys = in_turn(jobs // 10, jobs)
    shuffled = random.Random(1).sample(keys, jobs)  # noqa: S311 (a repeatable order)

    def backlogs(conn: Connection) -> dict[str, Queue]:
        singly = Queue(conn, is_keyed=False)
        singly.enqueue_in_a_loop(jobs // 2)
        return {
            "no key": Queue.filled(conn, no_keys(jobs)),
            "no key, enqueued job by job": singly,
            "keys of 10 jobs, in turn": Queue.filled(conn, keys),
            "keys of 10 jobs, shuffled": Queue.filled(conn, shuffled),
            "new keys": Queue.filled(conn, new_keys(jobs // 2)),
        }

    queues = {conn: backlogs(conn) for conn in run.conns}

    def work(name: str, size: int, conn: Connection) -> Slices:
        return queues[conn][name].work(size, shares[size])

    for size, group in groups.items():
        run.measure(group, {name: partial(work, name, size) for name in queues[run.conns[0]]})


def few_keys(run: Run, jobs: int, calls: int) -> None:
    def drain(keys: Keys, batch_size: int, key_batch_size: int, conn: Connection) -> Slices:
        return Queue.filled(conn, keys).work(batch_size, None, key_batch_size)

    plain = partial(drain, no_keys(jobs // 2), 100, 1)
    run.measure(
        "no other key waits, claims of 1",
        {
            "no key": partial(drain, no_keys(calls), 1, 1),
            "one key": partial(drain, in_turn(1, calls), 1, 1),
        },
    )
    run.measure(
        "no other key waits, claims of 100",
        {"no key": plain, "100 keys": partial(drain, in_turn(100, jobs // 2), 100, 1)},
    )
    run.measure(
        "key batches, 10 of 10 jobs",
        {"no key": plain, "in turn": partial(drain, in_turn(jobs // 20, jobs // 2), 10, 10)},
    )


def old_snapshot(run: Run, calls: int) -> None:
    """The first and the last tenth of the claims, under a snapshot older than all of them."""
    group, jobs = "old snapshot, claims of 1", 5 * calls
    if not run.wants(group):
        return
    plain = {conn: Queue.filled(conn, no_keys(jobs)) for conn in run.conns}
    keyed = {conn: Queue.filled(conn, in_turn(1, jobs)) for conn in run.conns}
    cells: Cells = {
        "no key": lambda conn: plain[conn].work(1, jobs // 10),
        "one key": lambda conn: keyed[conn].work(1, jobs // 10),
    }
    with ExitStack() as stack:
        for conn in run.conns:
            holder = stack.enter_context(psycopg.connect(conn.info.dsn))
            holder.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
            holder.execute("select 1")
        run.measure(f"{group}, first tenth", cells)
        for queue in keyed.values():
            finish(queue.work(1, queue.left - jobs // 10))
        run.measure(f"{group}, last tenth", cells)


def fresh(bench: Bench, database: str, checkout: Path) -> Connection:
    """A connection to a new database with the pgbaton of that checkout."""
    with bench.connect("postgres") as conn:
        conn.execute(f"drop database if exists {database} with (force)")
        conn.execute(f"create database {database}")
    dsn = bench.server.dsn(dbname=database)
    subprocess.run([sys.executable, "-c", INSTALL, dsn], cwd=checkout / "python", check=True)
    return psycopg.connect(dsn, autocommit=True, prepare_threshold=0)


def measured(bench: Bench, checkouts: Sequence[Path], only: str) -> Results:
    jobs, calls = max(2000, bench.count(20_000)), max(100, int(400 * bench.scale))
    results: Results = defaultdict(list)
    for _ in range(bench.runs):
        with ExitStack() as stack:
            conns = [
                stack.enter_context(fresh(bench, f"cost_{n}", checkout))
                for n, checkout in enumerate(checkouts)
            ]
            for conn in conns:
                warm_up(conn)
            run = Run(conns, stack.enter_context(bench.connect("postgres")), only)
            enqueues(run, jobs, calls)
            claims(run, jobs, calls)
            few_keys(run, jobs, calls)
            old_snapshot(run, calls)
        for cell, figures in run.figures.items():
            results[cell].append(figures)
    return results


def markdown(results: Results, others: Sequence[Path]) -> str:
    titles = ["Call", "Jobs"]
    for prefix in ["", *(f"{other.name}: " for other in others)]:
        titles += [f"{prefix}CPU µs", "Ratio", "WAL bytes"]
    rows = [titles, ["---", "---", *["--:"] * (len(titles) - 2)]]
    for cell, runs in results.items():
        rows.append(list(cell))
        for of_build in zip(*runs, strict=True):
            cpu, ratio, wal = map(statistics.median, zip(*of_build, strict=True))
            rows[-1] += [f"{cpu:,.1f}", f"{ratio:.2f}", f"{wal:,.0f}"]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="groups to run, by call")
    parser.add_argument("--runs", type=int, default=3, help="runs of each (default: 3)")
    parser.add_argument("--scale", type=float, default=1.0, help="share of the jobs (default: 1)")
    parser.add_argument("--bindir", type=Path, help="server programs (default: the newest)")
    parser.add_argument(
        "--against",
        type=Path,
        action="append",
        default=[],
        metavar="CHECKOUT",
        help="also measure the SQL of another checkout, in turns with this one",
    )
    options = parser.parse_args(arguments)
    if options.runs < 1 or options.scale <= 0:
        parser.error("--runs and --scale must be positive")
    for checkout in options.against:
        if not (checkout / "python" / "pgbaton").is_dir():
            parser.error(f"{checkout} is not a checkout of pgbaton")

    bindir = embedded.use_bindir(options.bindir) if options.bindir else embedded.default_bindir()
    with embedded.temporary_server(bindir, SETTINGS, durable=True) as server:
        bench = Bench(server, options.runs, options.scale)
        results = measured(bench, [ROOT, *options.against], options.only)
    if not results:
        parser.error(f"no group matches {options.only!r}")
    print(f"{os.cpu_count()} cores, PostgreSQL {bindir.version}. Medians of {options.runs} runs.\n")
    print(markdown(results, options.against))
    return 0


if __name__ == "__main__":
    sys.exit(main())
