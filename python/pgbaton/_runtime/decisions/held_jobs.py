"""Whether a claimed job starts or goes back, and when its lease counts as expired.

A job that has waited passes `after_waiting` or `in_key_batch`, and each job `refusal`.
`Executor` and `HandlerPool` act on these.
"""

from __future__ import annotations

from typing import Literal

from pgbaton._runtime.jobs.run import Run
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.outcomes import Failed, Outcome, Released, Stopped, Unstarted
from pgbaton.models import UnreadableJson

# Strings, as for RunState.
Turn = Literal["start", "give_back"]


def after_waiting(slot: Slot, now: float, *, may_start_ahead: bool) -> Turn:
    """For a job that was claimed ahead. If it goes back, so do those behind it."""
    return "start" if may_start_ahead and now <= slot.start_by else "give_back"


def in_key_batch(slot: Slot, now: float, *, may_claim: bool, is_over_memory: bool) -> Turn:
    """For the rest of a key batch. After its slice it makes room, if other jobs could use that."""
    return "give_back" if is_over_memory or (may_claim and now > slot.start_by) else "start"


def refusal(run: Run) -> Outcome | None:
    """What to report for a job instead of starting it; None if it may start."""
    if run.is_snoozed:
        return Unstarted()
    if (outcome := outcome_without_call(run)) is None:
        return None
    return Unstarted(is_counted=True) if isinstance(outcome, Released) else outcome


def outcome_without_call(run: Run) -> Outcome | None:
    """The outcome of a job whose handler must not start; None if it may."""
    if run.cancel_reason == "cancelled":
        return Stopped()
    if run.cancel_reason is not None or run.is_paused or run.state == "held_back":
        return Released()
    if isinstance(run.job.payload, UnreadableJson):  # a retry would not help
        return Failed(str(run.job.payload), is_permanent=True)
    return None


def local_deadline(since: float, seconds: float) -> float:
    """When a lease that was not renewed counts as expired. It leaves the handler time to stop."""
    return since + seconds - min(1.0, seconds / 20)
