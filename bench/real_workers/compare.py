"""Measures real workers side by side, one process each, and prints Markdown tables.

Each trial starts one worker on a fresh copy of a backlog, counts its handler calls for a few
seconds, and stops it. It then checks against the database that those jobs ran once, in order per
key, and were completed. The cells take turns, and the tables show medians. Server CPU includes
the start and the stop of the worker's connections, and the producer of a steady arrival.
Exits with 1 if a trial fails.
"""

from __future__ import annotations

import argparse
import json
import os
import pickle
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Literal

from bench import checkouts
from bench.real_workers import system
from bench.real_workers.arrivals import arrivals
from bench.real_workers.base import Backlog, Calls, Cell, Trial
from bench.real_workers.cells import CELLS
from bench.real_workers.meter import WrongResult, verify
from bench.real_workers.report import Figures, markdown
from bench.server import SETTINGS, Bench
from pgbaton import embedded

DATABASE = "trial"
TIMEOUT_SECONDS = 90  # for a worker to start and to stop

Templates = dict[tuple[str, Backlog, Path | None], str]


def make_templates(bench: Bench, cells: Sequence[Cell]) -> Templates:
    """Fills one database for each queue, backlog and checkout, and returns their names."""
    distinct = {(cell.system, cell.backlog, cell.checkout): cell for cell in cells}
    templates = {key: f"template_{n}" for n, key in enumerate(distinct)}

    def fill(cell: Cell) -> None:
        database, backlog = templates[cell.system, cell.backlog, cell.checkout], cell.backlog
        with bench.connect("postgres") as conn:
            conn.execute(f"create database {database}")
        at_start = cell._replace(backlog=backlog._replace(jobs=1)) if backlog.rate else cell
        run_step("fill", Trial(at_start, bench.server.dsn(dbname=database)), timeout=None)
        if not backlog.rate:  # statistics of empty tables would mislead the planner
            with bench.connect(database) as conn:
                conn.execute("vacuum analyze")

    with ThreadPoolExecutor(3) as pool:
        slowest_first = sorted(distinct.values(), key=lambda cell: not cell.backlog.singly)
        list(pool.map(fill, slowest_first))
    with bench.connect("postgres") as conn:
        conn.execute("checkpoint")
    return templates


def run_step(step: Literal["fill", "work"], trial: Trial, timeout: float | None) -> bytes:
    """Runs it in a process group of its own, so that a timeout also ends a child in Node."""
    with subprocess.Popen(
        [sys.executable, "-m", "bench.real_workers", step],
        cwd=Path(__file__).parents[2],
        env=checkouts.environment(trial.cell.checkout),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        process_group=0,
    ) as process:
        try:
            output, _ = process.communicate(pickle.dumps(trial), timeout=timeout)
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
    if process.returncode:
        raise subprocess.CalledProcessError(process.returncode, step)
    return output


def measure(bench: Bench, cell: Cell, template: str) -> Figures:
    """One verified trial."""
    with bench.connect("postgres") as conn:
        conn.execute(f"drop database if exists {DATABASE} with (force)")
        conn.execute(f"create database {DATABASE} template {template}")
    bench.wait_for_backends("postgres")
    # Not Bench.measure: its checkpoint would add about a second to each trial.
    ticks = bench.cpu_ticks()
    trial = Trial(cell, bench.server.dsn(dbname=DATABASE))
    with arrivals(system(cell.system), trial) as sent_at:
        calls = Calls(**json.loads(run_step("work", trial, cell.seconds + TIMEOUT_SECONDS)))
    bench.wait_for_backends(DATABASE)
    server_seconds = (bench.cpu_ticks() - ticks) / os.sysconf("SC_CLK_TCK")
    with bench.connect(DATABASE) as conn:
        verify(calls, cell.backlog, system(cell.system).completed(conn, cell.backlog))
    starts = zip(calls.numbers, calls.started_at, strict=True)
    waits = sorted(at - sent_at[number] for number, at in starts if number in sent_at) or [0.0]
    return Figures(
        rate=calls.timed / calls.seconds,
        worker_cpu_us=calls.cpu_seconds * 1e6 / calls.timed,
        server_cpu_us=server_seconds * 1e6 / len(calls.numbers),
        share=(calls.timed + 1) / cell.backlog.jobs,
        median_wait_ms=waits[len(waits) // 2] * 1000,
        p99_wait_ms=waits[len(waits) * 99 // 100] * 1000,
    )


def measure_all(bench: Bench, cells: Sequence[Cell]) -> tuple[dict[str, list[Figures]], list[str]]:
    """The figures by cell, and the failures. A cell that fails once has no figures."""
    began = time.monotonic()

    def progress(text: str) -> None:
        print(f"{time.monotonic() - began:4.0f} s  {text}", file=sys.stderr, flush=True)

    templates = make_templates(bench, cells)
    progress("the backlogs are enqueued")
    results: dict[str, list[Figures]] = {cell.name: [] for cell in cells}
    failures = []
    for _ in range(bench.runs):
        for cell in [cell for cell in cells if cell.name in results]:
            template = templates[cell.system, cell.backlog, cell.checkout]
            try:
                figures = measure(bench, cell, template)
            except (WrongResult, subprocess.SubprocessError) as error:
                del results[cell.name]
                failures.append(f"FAILED {cell.name}: {error}")
                progress(failures[-1])
            else:
                results[cell.name].append(figures)
                progress(f"{cell.name}: {figures.rate:,.0f} jobs/s")
    return results, failures


def scaled(cell: Cell, scale: float) -> Cell:
    jobs = max(2, int(cell.backlog.jobs * scale))
    return cell._replace(backlog=cell.backlog._replace(jobs=jobs), seconds=cell.seconds * scale)


def with_checkout(cells: Sequence[Cell], checkout: Path) -> Iterator[Cell]:
    """The cells, each of pgbaton's followed by its twin in another checkout."""
    for cell in cells:
        yield cell
        if cell.system == "pgbaton":
            yield cell._replace(name=cell.other_name, checkout=checkout)


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=f"Cells: {', '.join(cell.name for cell in CELLS)}."
    )
    parser.add_argument("--cells", default="", metavar="REGEX", help="only those that match")
    parser.add_argument("--runs", type=int, default=3, help="runs of each (default: 3)")
    parser.add_argument("--scale", type=float, default=1.0, help="factor for jobs and seconds")
    parser.add_argument("--bindir", type=Path, help="server programs (default: the newest)")
    checkouts.add_against(parser)
    options = parser.parse_args(arguments)
    if options.runs < 1 or options.scale <= 0:
        parser.error("--runs and --scale must be positive")
    cells = [scaled(cell, options.scale) for cell in CELLS if re.search(options.cells, cell.name)]
    if not cells:
        parser.error(f"no cell matches {options.cells!r}; --help lists them")
    if options.against:
        cells = list(with_checkout(cells, options.against))
    versions = [system(name).version() for name in dict.fromkeys(cell.system for cell in cells)]

    bindir = embedded.use_bindir(options.bindir) if options.bindir else embedded.default_bindir()
    with embedded.temporary_server(bindir, SETTINGS, durable=True) as server:
        results, failures = measure_all(Bench(server, options.runs, options.scale), cells)
    print(
        f"{os.cpu_count()} cores, PostgreSQL {bindir.version}, {', '.join(versions)}."
        f" Medians of {options.runs} runs at scale {options.scale:g}.\n"
    )
    print(markdown(results), *failures, sep="\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
