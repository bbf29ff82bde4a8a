"""The Markdown tables of the benchmark."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from statistics import median
from typing import NamedTuple

from .cells import Cell, Load


class Figures(NamedTuple):
    """What one trial measured. CPU and calls are per job, or per worker and second if idle."""

    rate: float
    server_ms: float
    enqueue_ms: float
    worker_ms: float
    median_wait_ms: float
    p99_wait_ms: float
    calls: float  # 0 if they are not counted


Results = Mapping[Cell, Sequence[Figures]]

COLUMNS = {  # the heading and the decimals of each figure
    "rate": ("Jobs/s", 1),
    "server_ms": ("Server CPU ms", 2),
    "enqueue_ms": ("Enqueue CPU ms", 2),
    "worker_ms": ("Worker CPU ms", 2),
    "median_wait_ms": ("Start p50 ms", 1),
    "p99_wait_ms": ("Start p99 ms", 1),
    "calls": ("Calls", 2),
}
IDLE_COLUMNS = {name: (COLUMNS[name][0], 3) for name in ("server_ms", "worker_ms", "calls")}


def markdown(results: Results) -> str:
    """A table of medians for each load."""
    loads = groupby(results, key=lambda cell: cell.load)
    return "\n\n".join("\n".join(table(load, list(cells), results)) for load, cells in loads)


def table(load: Load, cells: Sequence[Cell], results: Results) -> Iterator[str]:
    columns = COLUMNS if load.rate else IDLE_COLUMNS
    yield f"### {title(load)}\n"
    yield row("Cell", *(heading for heading, _ in columns.values()), "Range of server CPU")
    yield "|---|" + "--:|" * (len(columns) + 1)
    for cell in cells:
        found, server_ms = medians(results[cell]), [run.server_ms for run in results[cell]]
        shown = [
            "" if name == "calls" and cell.system != "pgbaton" else f"{found[name]:,.{decimals}f}"
            for name, (_, decimals) in columns.items()
        ]
        yield row(cell.name, *shown, f"{min(server_ms):.2f} to {max(server_ms):.2f}")
        if cell.checkout and (own := cell._replace(checkout=None)) in results:
            ours = medians(results[own])
            ratios = [f"{ours[name] / found[name]:.2f}" if found[name] else "" for name in columns]
            yield row(f"{own.name} ÷ other", *ratios, "")


def title(load: Load) -> str:
    if not load.rate:
        return f"{load.workers} idle workers for {load.seconds:g} s: per worker and second"
    return (
        f"{load.rate} jobs/s for {load.seconds:g} s, {load.workers} workers,"
        f" handlers of {load.handler_ms} ms: per job"
    )


def medians(runs: Sequence[Figures]) -> dict[str, float]:
    return dict(zip(Figures._fields, map(median, zip(*runs, strict=True)), strict=True))


def row(*columns: str) -> str:
    return f"| {' | '.join(columns)} |"
