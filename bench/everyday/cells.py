"""The cells of the benchmark: each load on each system."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from bench.real_workers.base import OTHER

from .base import Variant


class Load(NamedTuple):
    rate: int  # jobs a second
    seconds: float
    handler_ms: int = 50  # the mean
    workers: int = 4


class Cell(NamedTuple):
    """One row of the benchmark."""

    load: Load
    system: str
    variant: Variant
    checkout: Path | None = None  # whose package and SQL run, if not ours

    @property
    def name(self) -> str:
        variant = "" if self.variant == "plain" else f"-{self.variant}"
        return f"{self.load.rate or 'idle'}/{self.system}{variant}{OTHER if self.checkout else ''}"


LOADS = [
    Load(rate=1, seconds=30),
    Load(rate=10, seconds=15),
    Load(rate=40, seconds=12),
    Load(rate=250, seconds=8, handler_ms=1),
    Load(rate=0, seconds=60, workers=50),  # spans pgbaton's slowest timer, the idle heartbeat
]
VARIANTS: dict[str, list[Variant]] = {
    "pgbaton": ["plain", "keys", "tenants"],
    "pgqueuer": ["plain"],
    "procrastinate": ["plain", "keys"],
    "graphile": ["plain", "keys"],
}
# A peer's keys belong to its jobs, so they change nothing for an idle worker.
CELLS = [
    Cell(load, system, variant)
    for load in LOADS
    for system, variants in VARIANTS.items()
    for variant in variants
    if load.rate or system == "pgbaton" or variant == "plain"
]
