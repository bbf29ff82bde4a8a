"""A worker's capacity, and what occupies it."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime

from pgbaton._runtime import timing
from pgbaton._runtime.jobs.run import Run
from pgbaton._runtime.settings import Settings


@dataclass(eq=False, slots=True)
class Slot:
    """One unit of capacity: a job, or a key batch."""

    runs: deque[Run]
    """The unfinished runs, in order. Only the control thread changes it."""
    identity: tuple[object, ...]
    """The key if it is exclusive, else the job."""
    is_exclusive: bool
    claimed_at: datetime
    unreported: set[Run] = field(default_factory=set)
    """Finished runs that are not reported yet."""
    is_expired: bool = False
    """No renewal succeeded before its local deadline."""
    is_overdue: bool = False
    """Its handler exceeded its timeout. Its lease is still renewed."""
    is_stuck: bool = False
    """Its handler still runs STUCK_AFTER past its timeout."""
    blocks_since: float | None = None
    """When another claim of its identity was first turned away."""
    start_by: float = 0.0
    """When a job that was claimed ahead, or the rest of a key batch, is released unstarted."""
    started_at: float | None = None
    """When its handler was called; None while it waits."""

    @property
    def is_given_up(self) -> bool:
        """Whether the server may have given its job to another worker."""
        return self.is_expired or self.runs[0].is_lost

    def expire(self) -> None:
        self.is_expired = True
        for run in reversed(self.runs):
            run.cancel("expired")

    def lose(self) -> None:
        """Marks the slot's runs as lost. Safe from any thread."""
        for run in reversed(self.runs.copy()):
            run.lose()


class Slots:
    """A slot is free once its handlers have ended. Hung ones are replaced up to a bound."""

    def __init__(self, settings: Settings) -> None:
        self.occupied: set[Slot] = set()
        self.hung: set[Slot] = set()
        self.waiting: deque[Slot] = deque()
        """Occupied ones that were claimed ahead. Any thread takes from it."""
        self.arriving = 0
        """Claimed, but not occupied yet."""
        self._shared: set[Slot] = set()
        self._capacity = settings.capacity
        bound = settings.max_hung_threads
        self._max_hung = settings.capacity if bound is None else bound

    @property
    def free(self) -> int:
        """Negative while jobs wait."""
        taken = len(self.occupied) - len(self._shared) + self.arriving
        return self._capacity - taken + min(self._hung_count, self._max_hung)

    @property
    def _hung_count(self) -> int:
        return len(self.hung - self._shared) if self.hung else 0

    @property
    def is_idle(self) -> bool:
        """Whether no outcome is worth waiting for."""
        if self.arriving or len(self.occupied) > len(self.hung):
            return False
        return not self.occupied or next(self.awaited(), None) is None

    @property
    def is_live(self) -> bool:
        long_ago = time.monotonic() - timing.STUCK_AFTER
        return self._hung_count <= self._max_hung and not any(
            slot.is_stuck or (slot.blocks_since is not None and slot.blocks_since < long_ago)
            for slot in self.hung
        )

    def awaited(self) -> Iterator[Slot]:
        """The slots whose outcome is worth waiting for."""
        return (
            slot
            for slot in self.occupied
            if not (slot in self.hung and (slot.is_stuck or slot.is_given_up))
        )

    def runs(self) -> Iterator[Run]:
        return (run for slot in self.occupied for run in slot.runs)

    def share(self, slot: Slot, is_shared: bool) -> None:
        """Sets whether the slot shares the capacity of another slot of its list."""
        (self._shared.add if is_shared else self._shared.discard)(slot)

    def is_shared(self, slot: Slot) -> bool:
        return slot in self._shared

    def vacate(self, slot: Slot) -> None:
        slot.runs.clear()
        self.occupied.discard(slot)
        self.hung.discard(slot)
        self._shared.discard(slot)
