"""The Markdown table of the benchmark."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from statistics import median
from typing import NamedTuple

from bench.everyday.report import row

from .cells import Cell


class Figures(NamedTuple):
    """What one trial measured. CPU is per job."""

    rate: float
    median_ms: float
    p99_ms: float
    stall_ms: float
    server_ms: float
    worker_ms: float


Results = Mapping[Cell, Sequence[Figures]]

HEADINGS = (
    "Jobs/s", "Delay p50 ms", "Delay p99 ms", "Longest stall ms", "Server CPU ms", "Worker CPU ms",
    "p99 ÷ standard", "Range of stalls",
)  # fmt: skip
DECIMALS = (0, 1, 1, 1, 2, 2)


def markdown(results: Results) -> str:
    return "\n".join(lines(results))


def lines(results: Results) -> Iterator[str]:
    found = {cell: Figures(*map(median, zip(*runs, strict=True))) for cell, runs in results.items()}
    yield row("Cell", *HEADINGS)
    yield "|---|" + "--:|" * len(HEADINGS)
    for cell, figures in found.items():
        stalls = [run.stall_ms for run in results[cell]]
        yield row(
            cell.name,
            *(f"{value:,.{digits}f}" for value, digits in zip(figures, DECIMALS, strict=True)),
            ratio(figures.p99_ms, found[cell.yardstick].p99_ms) if cell.load.keys else "",
            f"{min(stalls):,.0f} to {max(stalls):,.0f}",
        )
        if cell.checkout:
            own = cell._replace(checkout=None)
            yield row(f"{own.name} ÷ other", *map(ratio, found[own], figures, strict=True), "", "")


def ratio(value: float, base: float) -> str:
    return f"{value / base:.3f}" if base else ""
