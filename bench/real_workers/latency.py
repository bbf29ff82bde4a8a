"""Measures the time from an enqueue to the start of its handler, and prints Markdown tables.

Producers enqueue at a steady rate, one job per transaction, for one worker with its default
settings. A wait begins before the enqueue is sent, so it includes the commit. The first seconds
warm up the connections and are left out; a second table shows what a new connection costs.
Exits with 1 if a trial fails.
"""

from __future__ import annotations

import argparse
import os
import re
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import median

from bench.real_workers import new_connections, system
from bench.real_workers.base import Backlog, Cell
from bench.real_workers.compare import measure_all
from bench.real_workers.report import Figures
from bench.server import SETTINGS, Bench
from pgbaton import embedded

LOADS = {"idle": (25, 1), "busy": (500, 4)}  # jobs a second, and producers
WORKERS = {
    "pgbaton": ("pgbaton", 0),
    "pgbaton-keyed": ("pgbaton", 2000),
    "pgqueuer": ("pgqueuer", 0),
}
WARM_UP_SECONDS, SECONDS = 2, 12
GRACE_SECONDS = 30  # for a worker that falls behind
CONNECTIONS = 15


def all_cells(scale: float) -> list[Cell]:
    cells = []
    for load, (rate, producers) in LOADS.items():
        warm_up = 1 + int(rate * WARM_UP_SECONDS * scale)
        jobs = warm_up + max(2, int(rate * SECONDS * scale))
        for name, (adapter, keys) in WORKERS.items():
            backlog = Backlog(jobs, keys=keys, warm_up=warm_up, producers=producers, rate=rate)
            seconds = jobs / rate + GRACE_SECONDS
            cells.append(Cell(f"{load}/{name}", adapter, backlog, seconds=seconds))
    return cells


def waits_table(cells: Sequence[Cell], results: Mapping[str, Sequence[Figures]]) -> str:
    """A rate that is below the offered one shows producers or a worker that fell behind."""
    lines = ["| Cell | Offered jobs/s | Started jobs/s | Waits | p50 ms | p99 ms |"]
    lines.append("|---|--:|--:|--:|--:|--:|")
    for cell in cells:
        if runs := results.get(cell.name):
            one, backlog = Figures(*map(median, zip(*runs, strict=True))), cell.backlog
            waits = round(one.share * backlog.jobs) - backlog.warm_up
            lines.append(
                f"| {cell.name} | {backlog.rate} | {one.rate:.0f} | {waits:,}"
                f" | {one.median_wait_ms:.1f} | {one.p99_wait_ms:.1f} |"
            )
    return "\n".join(lines)


def connections_table(bench: Bench) -> str:
    with bench.connect("postgres") as conn:
        conn.execute("create database connections")
    samples = max(1, int(CONNECTIONS * bench.scale))
    steps = new_connections.measure(bench.server.dsn(dbname="connections"), samples)
    rows = (f"| {step} | {ms:.1f} |" for step, ms in steps.items())
    return "\n".join([f"| pgbaton, median of {samples} connections | ms |", "|---|--:|", *rows])


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cells", default="", metavar="REGEX", help="only those that match")
    parser.add_argument("--runs", type=int, default=1, help="runs of each (default: 1)")
    parser.add_argument("--scale", type=float, default=1.0, help="factor for the duration")
    parser.add_argument("--bindir", type=Path, help="server programs (default: the newest)")
    options = parser.parse_args(arguments)
    if options.runs < 1 or options.scale <= 0:
        parser.error("--runs and --scale must be positive")
    known = all_cells(options.scale)
    cells = [cell for cell in known if re.search(options.cells, cell.name)]
    if not cells:
        parser.error(f"no cell matches; there are {', '.join(cell.name for cell in known)}")
    versions = [system(name).version() for name in dict.fromkeys(cell.system for cell in cells)]

    bindir = embedded.use_bindir(options.bindir) if options.bindir else embedded.default_bindir()
    with embedded.temporary_server(bindir, SETTINGS, durable=True) as server:
        bench = Bench(server, options.runs, options.scale)
        connections = connections_table(bench)
        results, failures = measure_all(bench, cells)
    print(
        f"{os.cpu_count()} cores, PostgreSQL {bindir.version}, {', '.join(versions)}."
        f" Medians of {options.runs} runs at scale {options.scale:g}.",
        waits_table(cells, results),
        connections,
        *failures,
        sep="\n\n",
    )
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
