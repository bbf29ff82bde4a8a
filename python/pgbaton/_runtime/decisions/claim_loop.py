"""What the claim loop does next.

A round has three decisions: `while_full` if jobs wait for a slot, then `next_step`, and
`after_claim` if that step asked for jobs. `Fetcher` gathers the facts and acts on the results.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto

from pgbaton._connection.idle import LOCKED_POLL
from pgbaton._runtime import timing


class WhileFull(Enum):
    GIVE_BACK = auto()
    """Return the waiting jobs unstarted."""
    COLLECT = auto()
    """Let outcomes gather, so that one call reports many."""
    PROCEED = auto()
    """Go on to `next_step`."""


def while_full(
    *, free: int, waiting: int, may_start: bool, is_urgent: bool, wants_more: bool
) -> WhileFull:
    """For a worker that has claimed ahead.

    Args:
        free: free slots; negative while it holds more jobs than it has slots.
        waiting: jobs that wait for a slot.
        may_start: false while it is stopping or over max_memory.
        is_urgent: an outcome asks for a pause, which other workers should learn of at once.
        wants_more: the waiting jobs are running out, and the server has more.
    """
    if waiting and not may_start:
        return WhileFull.GIVE_BACK
    if is_urgent or free >= 0 or wants_more:
        return WhileFull.PROCEED
    return WhileFull.COLLECT


@dataclass(slots=True, kw_only=True)
class Situation:
    """What `next_step` knows of a consumer."""

    outcomes: int
    """Outcomes to report."""
    free: int
    """Free slots; negative while jobs wait for one."""
    batch_size: int
    may_claim: bool
    """False while the worker is stopping, at max_jobs or over max_memory."""
    has_queues: bool
    """Some queue is not suspended, and has a handler that takes jobs now."""
    is_probing: bool
    """A queue that had an error is due for a claim of its own."""
    list_lacks: int
    """Jobs that an open list of a batch handler still needs."""
    ahead: int
    """Jobs that the handlers' pace would justify beyond the free slots."""
    is_flowing: bool
    """The last claim was granted jobs ahead."""
    is_woken: bool
    """Something has changed while these facts were gathered."""
    is_idle: bool
    """No handler's outcome is worth waiting for."""
    is_stopping: bool
    ends_when_idle: bool
    """It is a burst, or has reached max_jobs or max_memory."""


class Action(Enum):
    EXCHANGE = auto()
    """Report the outcomes and claim, in one call."""
    REPORT_THEN_PROBE = auto()
    """In two calls, since a claim along with outcomes would not raise its queue's error."""
    FILL_LIST = auto()
    """Report, and claim only for the open list."""
    LOOK_AGAIN = auto()
    AWAIT_HANDLER = auto()
    """Nothing can be claimed before a handler ends."""
    AWAIT_QUEUE = auto()
    """No queue can be claimed from at the moment."""
    REST = auto()
    """Wait for the worker's other consumers. The last one to rest stops the worker."""
    FINISH = auto()


@dataclass(slots=True)
class Step:
    action: Action
    claim: int = 0
    """The most jobs or key batches to claim for an immediate start."""
    ahead: int = 0
    """The most to claim beyond those."""


def next_step(now: Situation) -> Step:
    """Outcomes never wait here: with any, the step is a call."""
    if now.list_lacks:
        return Step(Action.FILL_LIST, now.list_lacks)
    claim = max(0, min(now.free, now.batch_size)) if now.has_queues else 0
    ahead = now.ahead if now.has_queues and not now.is_probing else 0
    if now.outcomes and now.is_probing:
        return Step(Action.REPORT_THEN_PROBE, claim)
    if now.outcomes or (claim and now.may_claim) or (ahead and now.is_flowing):
        return Step(Action.EXCHANGE, claim, ahead)
    if now.is_woken:
        return Step(Action.LOOK_AGAIN)
    if not now.is_idle:
        return Step(Action.AWAIT_HANDLER if now.has_queues else Action.AWAIT_QUEUE)
    if now.is_stopping:
        return Step(Action.FINISH)
    return Step(Action.REST if now.ends_when_idle else Action.AWAIT_QUEUE)


class AfterClaim(Enum):
    GO_ON = auto()
    BACK_OFF = auto()
    """Claims keep coming back empty, since other transactions hold the work."""
    EXPECT_WORK = auto()
    """Sleep, even in a burst: a job is about to become claimable."""
    DRAINED = auto()
    """No job is in sight. Rest if the worker ends when idle, else sleep."""


def after_claim(
    *, wait: float, is_busy: bool, empty_claims: int, expected_for: float, may_sleep: bool
) -> AfterClaim:
    """Whether to wait before the next round.

    Args:
        wait: the seconds that the server advises.
        is_busy: the server's reason is that work may become claimable at any moment.
        empty_claims: claims in a row that brought neither a job nor a wait.
        expected_for: the advised waits of EXPECT_WORK, summed since the last job.
        may_sleep: a slot is still free, and nothing has woken the loop.
    """
    if empty_claims > 1:
        return AfterClaim.BACK_OFF
    if not wait or not may_sleep:
        return AfterClaim.GO_ON
    if (is_busy or wait <= timing.DUE_SOON) and expected_for < timing.BURST_TIMEOUT:
        return AfterClaim.EXPECT_WORK
    return AfterClaim.DRAINED


def back_off_seconds(empty_claims: int) -> float:
    return min(timing.BACK_OFF * 2.0 ** min(empty_claims, 10), LOCKED_POLL)
