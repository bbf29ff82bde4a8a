"""The Markdown tables of the benchmark."""

from __future__ import annotations

import inspect
import json
import statistics
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from pgbaton import Worker

from .base import OTHER, Cell
from .cells import BASELINE, PLAIN_CELL, SLOW_BASELINE, TABLES

HEADER = [
    "| Cell | Settings | Jobs/s | Range | Ratio | Worker CPU µs/job | Server CPU µs/job |",
    "|---|---|--:|--:|---|--:|--:|",
]


class Figures(NamedTuple):
    """What one trial measured."""

    rate: float
    worker_cpu_us: float
    server_cpu_us: float
    share: float = 1  # of the jobs, that started in time
    median_wait_ms: float = 0  # from the enqueue to the start, in a steady arrival
    p99_wait_ms: float = 0


Results = Mapping[str, Sequence[Figures]]


def markdown(results: Results) -> str:
    """A table for each group of cells, with the medians of those that have results."""
    lines = []
    for title, cells in TABLES.items():
        twins = [twin for cell in cells for twin in (cell, cell._replace(name=cell.other_name))]
        if rows := [row(cell, results) for cell in twins if results.get(cell.name)]:
            lines += [f"### {title}", "", *HEADER, *rows, ""]
    return "\n".join(lines)


def row(cell: Cell, results: Results) -> str:
    runs = results[cell.name]
    median, rates = medians(runs), [run.rate for run in runs]
    columns = [
        cell.name,
        settings(cell),
        f"{median.rate:,.{0 if median.rate >= 10 else 1}f}",
        f"{min(rates):,.0f} to {max(rates):,.0f}",
        ", ".join(remarks(cell, results)),
        f"{median.worker_cpu_us:,.0f}",
        f"{median.server_cpu_us:,.0f}",
    ]
    return f"| {' | '.join(columns)} |"


def medians(runs: Sequence[Figures]) -> Figures:
    return Figures(*map(statistics.median, zip(*runs, strict=True)))


def settings(cell: Cell) -> str:
    options = [f"`{name}={json.dumps(value)}`" for name, value in cell.options.items()]
    notes = options or ["defaults"]
    if cell.backlog.singly:
        notes.append("enqueued job by job")
    if cell.handler != "async":
        notes.append({"thread": "plain function", "task": "`@task`"}[cell.handler])
    return ", ".join(notes)


def remarks(cell: Cell, results: Results) -> list[str]:
    """The producer sets the rate of a steady arrival, so waits take the place of ratios."""
    median, backlog = medians(results[cell.name]), cell.backlog
    if backlog.rate:
        found = [f"wait p50 {median.median_wait_ms:,.1f} ms, p99 {median.p99_wait_ms:,.1f} ms"]
    else:
        found = ratios(cell, results)
    if (backlog.rate or backlog.zipf is not None) and median.share < 1:
        found.append(f"stopped after {median.share:.0%} of the jobs")
    return found + comparisons(cell, results)


def comparisons(cell: Cell, results: Results) -> list[str]:
    """Against the same cell in the other checkout, and production against the plain cell."""
    median, found = medians(results[cell.name]), []
    if results.get(cell.other_name):
        other = medians(results[cell.other_name])
        found.append(f"{median.rate / other.rate:.2f} of the other's rate")
        found.append(f"{median.server_cpu_us / other.server_cpu_us:.2f} of its server CPU")
    plain = results.get(PLAIN_CELL.other_name if cell.name.endswith(OTHER) else PLAIN_CELL.name)
    if cell.backlog.production and plain:
        cpu_us = medians(plain).server_cpu_us
        found.append(f"{median.server_cpu_us / cpu_us:.1f} times the plain cell's {cpu_us:,.0f} µs")
    return found


def ratios(cell: Cell, results: Results) -> list[str]:
    """Against PgQueuer's defaults without keys, and against what the capacity allows."""
    rate, found = medians(results[cell.name]).rate, []
    for baseline in (BASELINE, SLOW_BASELINE):
        if baseline.handler_ms == cell.handler_ms and results.get(baseline.name):
            found.append(f"{rate / medians(results[baseline.name]).rate:.2f} of PgQueuer")
    if cell.system == "pgbaton" and cell.handler_ms:
        default = inspect.signature(Worker).parameters["capacity"].default
        limit = cell.options.get("capacity", default) * 1000 / cell.handler_ms
        found.append(f"{rate / limit:.2f} of capacity ÷ {cell.handler_ms} ms")
    return found
