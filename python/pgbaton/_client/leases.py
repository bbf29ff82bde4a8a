"""When leases are renewed, for every kind of consumer; and the renewals of a `ClaimLoop`."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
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
        self._due_of: dict[int, float] = {}
        self._prune_at = MIN_PRUNE_SIZE
        self.due = inf
        """The loop time of the next renewal. It may be early if those jobs are no longer held."""

    def begin(self, jobs: Sequence[ClaimedJob]) -> None:
        """Starts tracking the jobs of a claim that was just made."""
        if len(self._due_of) >= self._prune_at:  # most claims finish before their first renewal
            self._forget_all_but(by_token(self._held()))
            self._prune_at = max(MIN_PRUNE_SIZE, 2 * len(self._due_of))
        self._note(jobs, self._loop.time())
        self.due = min(self.due, self._due_of[jobs[0].lease_token])

    async def extend(self, at_once: bool = False) -> AsyncIterator[tuple[ClaimedJob, str]]:
        """Renews the leases that are due, or all with `at_once`, and yields each job's verdict."""
        now = self._loop.time()
        if now < self.due and not at_once:
            return
        claims = by_token(self._held())
        self._forget_all_but(claims)
        for token, jobs in claims.items():
            # A token is missing if its claim was dropped while another was being renewed.
            if at_once or self._due_of.get(token, inf) <= now:
                began = self._loop.time()
                verdicts = await self._extend([job.id for job in jobs], token)
                self._note(jobs, began)
                for job, verdict in zip(jobs, verdicts, strict=True):
                    yield job, verdict.verdict
        self.due = min(self._due_of.values(), default=inf)

    def _note(self, jobs: Sequence[ClaimedJob], began: float) -> None:
        shortest = min(elapsed(job.claimed_at, job.lease_until) for job in jobs)
        due = began + renewal_delay(shortest.total_seconds(), self._longest)
        self._due_of[jobs[0].lease_token] = due

    def _forget_all_but(self, claims: dict[int, list[ClaimedJob]]) -> None:
        self._due_of = {token: due for token, due in self._due_of.items() if token in claims}


def by_token(jobs: Iterable[ClaimedJob]) -> dict[int, list[ClaimedJob]]:
    found: defaultdict[int, list[ClaimedJob]] = defaultdict(list)
    for job in jobs:
        found[job.lease_token].append(job)
    return found
