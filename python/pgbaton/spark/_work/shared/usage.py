"""How many calls, failures and snoozes a task may have, and how many it has had."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from math import inf

MOST_IDS = 2000
"""Of the failed jobs that are remembered."""


@dataclass
class Usage:
    """What the workers of a task have done."""

    calls: int = 0
    free_calls: int = 0
    """Those of them that ended in a pause, and do not count towards the cap."""
    snoozes: int = 0
    snoozing_seconds: float = 0.0
    """The time between snoozes that no other outcome separated."""
    completed: int = 0
    failures: int = 0
    """Failed attempts."""
    failed_ids: list[int] = field(default_factory=list)
    """The jobs of the latest ones."""
    failing_seconds: float = 0.0
    """The time from the first of them to the last."""
    max_attempts: int = 0
    """That of the failed jobs; 0 if they have no limit."""

    @property
    def counted_calls(self) -> int:
        return self.calls - self.free_calls

    def add(self, other: Usage) -> None:
        self.calls += other.calls
        self.free_calls += other.free_calls
        self.snoozes += other.snoozes
        self.snoozing_seconds += other.snoozing_seconds
        self.completed += other.completed
        self.failures += other.failures
        self.failed_ids = (self.failed_ids + other.failed_ids)[-MOST_IDS:]
        self.failing_seconds += other.failing_seconds
        self.max_attempts = max(self.max_attempts, other.max_attempts)


@dataclass(frozen=True)
class Allowance:
    """A task starts no further handler when one of the first three is used up."""

    calls: float = inf
    failures: float = inf
    snoozing_seconds: float = inf
    credit: float = 0
    """What each completed job adds to the failures."""
    horizon: float = inf
    """In seconds. A longer snooze takes its job out of the call, and so does not count."""

    @property
    def is_used_up(self) -> bool:
        return min(self.calls, self.failures, self.snoozing_seconds) <= 0

    def after(self, used: Usage) -> Allowance:
        return replace(
            self,
            calls=self.calls - used.counted_calls,
            failures=self.failures + self.credit * used.completed - used.failures,
            snoozing_seconds=self.snoozing_seconds - used.snoozing_seconds,
        )
