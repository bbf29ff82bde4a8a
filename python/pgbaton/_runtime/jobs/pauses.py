"""Keeps claimed jobs from starting after a handler has paused their tenant or queue.

The server applies a pause to the claim that reports it, and to later ones. The worker applies it
to all earlier claims, so it never needs to know when the pause ends.
"""

from __future__ import annotations

from threading import Lock
from weakref import WeakSet

from pgbaton._runtime.outcomes import Outcome, Released
from pgbaton.models import ClaimedJob
from pgbaton.models._tenants import DEFAULT_TENANT

Scope = tuple[str, str | None]
"""A queue, and one of its tenants or None for all."""


class ClaimPauses:
    """The pauses that the server did not know of when it served one claim."""

    def __init__(self) -> None:
        self.scopes: set[Scope] = set()

    def cover(self, job: ClaimedJob) -> bool:
        return (job.queue, None) in self.scopes or _tenant_scope(job) in self.scopes


class Pauses:
    """Tells the claims that are in flight or still have jobs. Safe from any thread."""

    def __init__(self) -> None:
        self._claims: WeakSet[ClaimPauses] = WeakSet()
        self._lock = Lock()

    def watch(self) -> ClaimPauses:
        """Call it when the outcomes to send with a claim are chosen."""
        with self._lock:
            self._claims.add(claim := ClaimPauses())
        return claim

    def note(self, job: ClaimedJob, outcome: Outcome) -> bool:
        """Returns whether the outcome asks for a pause."""
        if not isinstance(outcome, Released) or outcome.pause is None:
            return False
        scope = (job.queue, None) if outcome.pause == "queue" else _tenant_scope(job)
        with self._lock:
            for claim in self._claims:
                claim.scopes.add(scope)
        return True


def _tenant_scope(job: ClaimedJob) -> Scope:
    return job.queue, job.tenant or DEFAULT_TENANT
