"""Measures what a job costs on an ordinary day, beside other queues, and prints Markdown tables.

Jobs arrive one by one at random times, for mostly idle workers with 8 queues of 4 tasks. A cell's
name is its jobs a second and its system: `-keys` keeps the order of 5,000 keys, and `-tenants`
adds 50 tenants with max_running 5. Server CPU is that of the workers' backends, enqueue CPU that
of the producer's. Calls are the statements that pgbaton's workers send. The cells take turns, and
the tables show medians. Exits with 1 if a job is lost, started twice or out of its key's order.
"""

from __future__ import annotations

import argparse
import os
import re
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from bench import checkouts
from bench.everyday import processes, system
from bench.everyday.cells import CELLS, Cell
from bench.everyday.report import Figures, markdown
from bench.everyday.trial import measure
from bench.real_workers.meter import WrongResult
from bench.server import SETTINGS, Bench
from pgbaton import embedded

OWN_SETTINGS = {
    "max_connections": "600",  # 50 workers of graphile-worker with a pool of ten each
    "autovacuum": "off",  # it would visit only some trials, and its CPU would count as the workers'
}


def make_templates(bench: Bench, cells: Sequence[Cell]) -> dict[Cell, str]:
    """Installs one database for each system, variant and checkout, and gives each cell's."""
    names: dict[tuple[str, str, Path | None], str] = {}
    templates = {}
    for cell in cells:
        if (key := (cell.system, cell.variant, cell.checkout)) not in names:
            names[key] = f"template_{len(names)}"
            with bench.connect("postgres") as conn:
                conn.execute(f"create database {names[key]}")
            processes.install(cell, bench.server.dsn(dbname=names[key]))
        templates[cell] = names[key]
    return templates


def measure_all(bench: Bench, cells: Sequence[Cell]) -> tuple[dict[Cell, list[Figures]], list[str]]:
    """The figures by cell, and the failures. A cell that fails once has no figures."""
    began = time.monotonic()

    def progress(text: str) -> None:
        print(f"{time.monotonic() - began:4.0f} s  {text}", file=sys.stderr, flush=True)

    templates = make_templates(bench, cells)
    progress("the queues are installed")
    results: dict[Cell, list[Figures]] = {cell: [] for cell in cells}
    failures = []
    for _ in range(bench.runs):
        for cell in list(results):
            try:
                figures = measure(bench, cell, templates[cell])
            except WrongResult as error:
                del results[cell]
                failures.append(f"FAILED {cell.name}: {error}")
                progress(failures[-1])
            else:
                results[cell].append(figures)
                progress(f"{cell.name}: {figures.server_ms:.2f} ms of server CPU")
    return results, failures


def selected(options: argparse.Namespace) -> Iterator[Cell]:
    """The cells that match, each of pgbaton's followed by its twin in the other checkout."""
    given = {"seconds": options.seconds, "workers": options.workers}
    changes = {name: value for name, value in given.items() if value}
    for known in CELLS:
        if re.search(options.cells, known.name):
            cell = known._replace(load=known.load._replace(**changes))
            yield cell
            if options.against and cell.system == "pgbaton":
                yield cell._replace(checkout=options.against)


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=f"Cells: {', '.join(cell.name for cell in CELLS)}."
    )
    parser.add_argument("--cells", default="", metavar="REGEX", help="only those that match")
    parser.add_argument("--runs", type=int, default=3, help="runs of each (default: 3)")
    parser.add_argument("--seconds", type=float, help="of each run (default: 8 to 60, by load)")
    parser.add_argument("--workers", type=int, help="worker processes (default: 4, or 50 if idle)")
    parser.add_argument("--bindir", type=Path, help="server programs (default: the newest)")
    checkouts.add_against(parser)
    options = parser.parse_args(arguments)
    if any(n is not None and n <= 0 for n in (options.runs, options.seconds, options.workers)):
        parser.error("--runs, --seconds and --workers must be positive")
    if not (cells := list(selected(options))):
        parser.error(f"no cell matches {options.cells!r}; --help lists them")
    versions = [system(name).version() for name in dict.fromkeys(cell.system for cell in cells)]

    bindir = embedded.use_bindir(options.bindir) if options.bindir else embedded.default_bindir()
    with embedded.temporary_server(bindir, SETTINGS | OWN_SETTINGS, durable=True) as server:
        results, failures = measure_all(Bench(server, options.runs, scale=1), cells)
    print(
        f"{os.cpu_count()} cores, PostgreSQL {bindir.version}, {', '.join(versions)}."
        f" Medians of {options.runs} runs.",
        markdown(results),
        *failures,
        sep="\n\n",
    )
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
