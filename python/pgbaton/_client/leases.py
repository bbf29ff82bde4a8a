"""When leases are renewed, for every kind of consumer; and the renewals of a `ClaimLoop`."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import (
    AsyncIterator,
    Awaitable,
    Callable,
    Container,
    Iterable,
    Iterator,
    Sequence,
)
from math import inf

from pgbaton.models import ClaimedJob, Verdict, elapsed

RENEW_AFTER = 1 / 3
"""The share of a lease that passes before it is renewed, which leaves time for a second try."""
STILL_HELD = frozenset({"ok", "paused", "cancel_requested"})
"""The verdicts of a renewal after which the caller still holds the job."""
MIN_PRUNE_SIZE = 10


def renewal_delay(lease_seconds: float, longest: float = inf) -> float:
    """Seconds from the grant of a lease to its renewal."""
    return min(lease_seconds * RENEW_AFTER, longest)


class RenewalSchedule[ClaimT]:
    """When to renew each claim of a worker or stream. It reads no clock and calls no server."""

    def __init__(self) -> None:
        self._due_at: dict[ClaimT, float] = {}
        self._prune_at = 0

    def __len__(self) -> int:
        return len(self._due_at)

    def __iter__(self) -> Iterator[ClaimT]:
        return iter(self._due_at)

    def add(self, claim: ClaimT, since: float, seconds: float, longest: float = inf) -> float:
        """Notes a lease of this length, granted or renewed at `since`. Returns when it is due."""
        due_at = self._due_at[claim] = since + renewal_delay(seconds, longest)
        return due_at

    def remove(self, claim: ClaimT) -> None:
        del self._due_at[claim]

    def is_due(self, claim: ClaimT, now: float) -> bool:
        return self._due_at.get(claim, inf) <= now

    def next_at(self) -> float:
        return min(self._due_at.values(), default=inf)

    @property
    def needs_pruning(self) -> bool:
        """Whether it has doubled since `keep_only`. Most claims end long before their renewal."""
        return len(self._due_at) >= self._prune_at

    def keep_only(self, held: Container[ClaimT]) -> None:
        self._due_at = {claim: at for claim, at in self._due_at.items() if claim in held}
        self._prune_at = max(MIN_PRUNE_SIZE, 2 * len(self._due_at))


class Leases:
    """Renews all leases of a claim once a third of its shortest lease has passed.

    Args:
        held: the jobs whose leases are to be extended.
        extend: calls extend_leases, with the ids and the token of jobs of one claim.
        longest (float): maximum seconds between renewals, whose verdicts also report lost jobs.
    """

    def __init__(
        self,
        held: Callable[[], Iterable[ClaimedJob]],
        extend: Callable[[list[int], int], Awaitable[list[Verdict]]],
        longest: float = inf,
    ) -> None:
        self._held = held
        self._extend = extend
        self._longest = longest
        self._loop = asyncio.get_running_loop()
        self._schedule = RenewalSchedule[int]()
        self.due = inf
        """The loop time of the next renewal. It may be early if those jobs are no longer held."""

    def begin(self, jobs: Sequence[ClaimedJob]) -> None:
        """Starts tracking the jobs of a claim that was just made."""
        if self._schedule.needs_pruning:
            self._schedule.keep_only(by_token(self._held()))
        self.due = min(self.due, self._note(jobs, self._loop.time()))

    async def extend(self, at_once: bool = False) -> AsyncIterator[tuple[ClaimedJob, str]]:
        """Renews the leases that are due, or all with `at_once`, and yields each job's verdict."""
        now = self._loop.time()
        if now < self.due and not at_once:
            return
        claims = by_token(self._held())
        for ended in set(self._schedule).difference(claims):
            self._schedule.remove(ended)
        for token, jobs in claims.items():
            # A token is missing if its claim was dropped while another was being renewed.
            if at_once or self._schedule.is_due(token, now):
                began = self._loop.time()
                verdicts = await self._extend([job.id for job in jobs], token)
                self._note(jobs, began)
                for job, verdict in zip(jobs, verdicts, strict=True):
                    yield job, verdict.verdict
        self.due = self._schedule.next_at()

    def _note(self, jobs: Sequence[ClaimedJob], began: float) -> float:
        shortest = min(elapsed(job.claimed_at, job.lease_until) for job in jobs)
        return self._schedule.add(
            jobs[0].lease_token, began, shortest.total_seconds(), self._longest
        )


def by_token(jobs: Iterable[ClaimedJob]) -> dict[int, list[ClaimedJob]]:
    found: defaultdict[int, list[ClaimedJob]] = defaultdict(list)
    for job in jobs:
        found[job.lease_token].append(job)
    return found
