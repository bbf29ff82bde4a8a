"""A claimed job: `RunningJob` is what its handler sees, and `Run` what the worker knows."""

from __future__ import annotations

from asyncio import Task, TimerHandle, wrap_future
from collections.abc import Callable
from contextvars import Context, ContextVar
from dataclasses import dataclass, field, replace
from datetime import timedelta
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Literal

from pgbaton._client.leases import STILL_HELD
from pgbaton._runtime.delays import SHORTEST_SNOOZE
from pgbaton._runtime.jobs.link import NO_WORKER, Link
from pgbaton._runtime.jobs.pauses import ClaimPauses
from pgbaton._runtime.outcomes import (
    BY_SHUTDOWN,
    CURRENT_JOB,
    NO_RESULT,
    WITH_ITS_LIST,
    Cancelled,
    Completed,
    Failed,
    Interrupted,
    Outcome,
    Released,
    Rules,
    Stopped,
    has_returned,
    log,
    members_of,
)
from pgbaton._serde.arguments import integer, text
from pgbaton.errors import InvalidState
from pgbaton.models import ClaimedJob, Progress, job_maker

MAX_EVENTS = 2**31 - 1
FIELDS = attrgetter(*ClaimedJob.__dataclass_fields__)

# Strings, since they are used for every job and an enum's members are slower to look up.
RunState = Literal[
    "claimed",  # it waits for a slot, for its list, or for the job before it in its key batch
    "held_back",  # the server may refuse the result before it, so it must not start
    "started",  # it was passed to a thread or to the application's loop
    "ended",  # it has its outcome
]
CancelReason = Literal["cancelled", "timeout", "shutdown", "expired", "lost"]


class RunningJob(ClaimedJob):
    """A handler's argument: the claimed job, with cancellation and progress reporting."""

    __slots__ = ("_run",)
    if TYPE_CHECKING:  # not a column of the claimed row
        _run: Run

    @property
    def state(self) -> Any:
        """What the lifespan of the worker yielded; None without one, and in a process."""
        return self._run.lifespan_state

    @property
    def worker_id(self) -> str:
        """The name under which the job was claimed."""
        return self._run.worker_id

    @property
    def cancel_requested(self) -> bool:
        """Whether the handler should stop, because the job was cancelled, the worker is shutting
        down or lost the lease, or the timeout has passed. A handler that returns after it has seen
        this true is taken to have stopped."""
        if self._run.cancel_reason is None:
            return False
        self._run.has_seen_cancel = True
        return True

    @property
    def worker_stopping(self) -> bool:
        """Whether the worker was asked to stop. A handler that returns after it has seen this true
        is taken to have stopped early, as for `cancel_requested`. It can report its progress and
        raise `Snooze(timedelta(0))` to continue in another worker without using an attempt. The
        job then keeps its place and its key."""
        if not self._run.link.is_stopping:
            return False
        self._run.note_stop_seen()
        return True

    def raise_if_cancelled(self) -> None:
        """Ends the handler if it should stop.

        Raises:
            Cancelled: `cancel_requested` is true.
        """
        if self.cancel_requested:
            raise Cancelled

    def report_progress(
        self,
        progress: int | None = None,
        current_stage: str | None = None,
        events_count: int | None = None,
    ) -> None:
        """Records the job's progress. The latest is stored every second, and with the outcome.

        Args:
            progress (int): percent, 0 to 100; default unchanged.
            current_stage (str): what it is doing, up to 4,096 characters; default unchanged.
            events_count (int): events so far; default unchanged.

        Raises:
            ValueError: one of them is out of range, or holds a NUL character.
            TypeError: one of them is of another type.
        """
        # Validate now, while the handler can still receive the error.
        integer(progress)
        text(current_stage)
        integer(events_count)
        if progress is not None and not 0 <= progress <= 100:
            raise ValueError(f"progress is {progress}: pass 0 to 100")
        if events_count is not None and not 0 <= events_count <= MAX_EVENTS:
            raise ValueError(f"events_count is {events_count}: pass 0 to {MAX_EVENTS}")
        values = {
            "progress": progress,
            "current_stage": current_stage,
            "events_count": events_count,
        }
        self._run.note_progress(
            {name: value for name, value in values.items() if value is not None}
        )

    def last_progress(self) -> Progress:
        """What this or an earlier attempt last reported. It waits for a call to the database.

        Returns:
            Progress: with None for each value that was never reported.

        Raises:
            InvalidState, LeaseLost: this attempt is over.
        """
        run = self._run
        return replace(run.link.read_progress(self).result(), **run.reported())

    async def last_progress_async(self) -> Progress:
        """Like `last_progress`, for an `async def` handler.

        Returns:
            Progress: with None for each value that was never reported.

        Raises:
            InvalidState, LeaseLost: this attempt is over.
        """
        run = self._run
        return replace(await wrap_future(run.link.read_progress(self)), **run.reported())


running_job = job_maker(RunningJob)
set_run = RunningJob.__dict__["_run"].__set__

CURRENT: ContextVar[RunningJob] = CURRENT_JOB


def current_job() -> RunningJob:
    """The job of the running handler, from anywhere in its call stack.

    Returns:
        RunningJob: as passed to a handler of `Worker.handler`.

    Raises:
        LookupError: it was called outside a handler.
    """
    try:
        return CURRENT.get()
    except LookupError:
        raise LookupError(
            "there is no current job: call this from a worker's handler, which a test runs with"
            " pgbaton.testing.run_jobs"
        ) from None


@dataclass(frozen=True, slots=True)
class Handler:
    """A function and how to run it."""

    function: Callable[[RunningJob], Any]
    kind: str
    """`async`, `thread` or `process`."""
    timeout: timedelta | None = None
    memory_limit: int | None = None
    rules: Rules | None = None
    max_size: int | None = None
    """The maximum list size of a batch handler; None for other handlers."""
    is_filled: bool = False
    """Whether its lists are filled up to max_size by further claims."""
    max_wait: float = 0.0
    """Seconds for which its jobs stay unclaimed so that a list can fill."""
    key_batches: bool = False
    """Whether a list may have several jobs of a key."""
    expire_early: bool = False
    """Whether a job expires at once if its next attempt is not due before its deadline."""


@dataclass(frozen=True, slots=True)
class FinishedRun:
    """Replaces a job's finished run. That breaks their reference cycle, so both are freed at once
    instead of by the garbage collector."""

    lifespan_state: Any
    worker_id: str
    link: Link
    cancel_reason: None = None

    def note_progress(self, values: dict[str, Any]) -> None:
        pass

    def note_stop_seen(self) -> None:
        pass

    def reported(self) -> dict[str, Any]:
        return {}


def _yields(outcome: Outcome) -> bool:
    """Whether it is `Snooze(timedelta(0))`, which asks for no wait."""
    return (
        isinstance(outcome, Released) and outcome.is_immediate and outcome.run_in == SHORTEST_SNOOZE
    )


@dataclass(eq=False, slots=True)
class Run:
    """One attempt at a job.

    Only the thread that owns the run changes its `state`. Other threads leave requests, which have
    fields of their own so that neither write can undo the other.
    """

    job: RunningJob
    handler: Handler
    lifespan_state: Any = None
    """What the worker's lifespan yielded."""
    worker_id: str = ""
    next: Run | None = field(default=None, repr=False)
    """The following job of its key batch."""
    is_reserved: bool = False
    """It follows another job of its key batch."""
    pauses: ClaimPauses | None = None
    """Those that handlers have asked for since its claim."""
    link: Link = NO_WORKER
    task_attempts: int | None = None
    """The max_attempts of its task, if the worker knew of one at its claim."""

    # Written by its owner
    state: RunState = "claimed"
    is_called: bool = False
    """Its handler may have begun."""
    has_seen_cancel: bool = False
    """Its handler was told to stop, so a return does not mean that its work is done."""
    has_seen_stop: bool = False
    """It was told by `worker_stopping`, which concerns every job of a list."""
    seconds: float = 0.0
    """For how long its handler used a slot; known once it has ended."""
    interrupt: Callable[[], object] | None = None
    """Interrupts the handler; None if that is impossible, as in a thread."""
    progress: dict[str, Any] | None = None
    """All that the handler has reported. Each report replaces the dict."""
    context: Context | None = None
    """The context variables inside its hooks, where error trackers keep their scope."""
    locate: Callable[[], str] | None = None
    """Returns the handler's stack to another thread. Set only if it has a timeout."""
    task: Task[Any] | None = None
    """The task of an async handler."""
    is_task_cancelled: bool = False
    """The worker has cancelled that task. A handler that ends after this has seen it."""
    offloaded: set[Any] | None = None
    """The unfinished calls that it has passed to executors; see `offloading`."""

    # Requests to its owner
    cancel_reason: CancelReason | None = None
    """Why it should stop. The first reason stays."""
    is_paused: bool = False
    """Its key or queue was paused: it is released unless it has started."""
    is_lost: bool = False
    """The lease is lost, so the handler's outcome is not reported."""

    # For the control thread
    stored_progress: dict[str, Any] | None = None
    """The value of `progress` that needs no more sending."""
    stack: str = ""
    """Where the handler was at its timeout."""
    timer: TimerHandle | None = None
    """Fires at the handler's timeout, and then when it counts as stuck."""

    # Only for batch handlers
    rest_started: bool = False
    """The next job of its key batch is in the same list."""
    cohort: int | None = None
    """The part of a split list that it belongs to."""
    may_start_twice: bool = True
    """False under a rate limit, which has counted only one start."""
    retry_group: int | None = None
    """Shared by the jobs of a list, so that they come back together."""
    is_suspect: bool = False
    """One of the jobs of its list made that list fail."""

    def __post_init__(self) -> None:
        set_run(self.job, self)

    @property
    def is_snoozed(self) -> bool:
        """Whether another job's `Snooze` has paused its tenant or queue, so it must not start."""
        if self.pauses is None or not self.pauses.scopes:
            return False
        return self.pauses.cover(self.job) and not self.cancel_reason

    @property
    def is_last_attempt(self) -> bool:
        return self.job.max_attempts is not None and self.job.attempt >= self.job.max_attempts

    @property
    def has_key(self) -> bool:
        return self.job.singleton_key is not None

    @property
    def effect_of_cancel(self) -> str:
        """What `cancel` does to the handler, for the log. A thread can only be asked."""
        is_interruptible = self.handler.kind != "thread" or (
            self.handler.max_size is None and self.interrupt is not None
        )
        return "interrupted" if is_interruptible else "asked to stop"

    def note_progress(self, values: dict[str, Any]) -> None:
        self.progress = {**(self.progress or {}), **values}

    def reported(self) -> dict[str, Any]:
        return self.progress or {}

    def note_stop_seen(self) -> None:
        self.has_seen_cancel = self.has_seen_stop = True

    def cancel_task(self) -> None:
        """Call it in the task's loop, where the task is either suspended or done."""
        assert self.task is not None
        self.is_task_cancelled = self.task.cancel()

    def in_context(self, log: Callable[..., object], *arguments: Any, **named: Any) -> None:
        """Logs as if from the handler, so that the record joins the attempt's trace and scope."""
        if self.context is None:
            log(*arguments, **named)
        else:
            self.context.copy().run(log, *arguments, **named)

    def conclude(self, outcome: Outcome) -> Outcome:
        """Ends the run; returns what to report."""
        self.state, self.interrupt = "ended", None
        if outcome is NO_RESULT and self.cancel_reason is None and not self.has_seen_stop:
            return outcome
        outcome = self.interpret(outcome)
        if self.rest_started and isinstance(outcome, Failed) and outcome.has_returned:
            return self.drop_result(outcome)
        if self.next is not None and isinstance(outcome, Completed) and outcome.may_be_refused:
            self.next.hold_back()
        if self.cancel_reason == "expired" and isinstance(outcome, Stopped):
            self.is_lost = True  # the server recovers the job, as after a crash
        return outcome

    def drop_result(self, unstored: Failed) -> Completed:
        """For a job whose key has gone on. As a dead letter it would make later jobs run again."""
        message = "job %s of queue %s completes without a result, since its key has gone on: %s"
        extra = {"pgbaton_event": "not stored"}
        self.in_context(
            log.error, message, self.job.id, self.job.queue, unstored.message, extra=extra
        )
        return NO_RESULT

    def hold_back(self) -> None:
        if self.state == "claimed":  # in a list it has started already
            self.state = "held_back"

    def interpret(self, outcome: Outcome) -> Outcome:
        """What an outcome means, given why the handler was asked to stop."""
        reason = self.cancel_reason
        if has_returned(outcome):
            if not self.has_seen_cancel:
                return outcome
            outcome = Stopped()
        if reason is None and self.has_seen_stop and isinstance(outcome, Stopped):
            reason = "shutdown"
        if reason == "shutdown" and self.is_called and not isinstance(outcome, Released):
            is_by_list = self.handler.max_size is not None and not self.link.is_stopping
            why = WITH_ITS_LIST if is_by_list else BY_SHUTDOWN
            return Interrupted(
                reason=f"{why}: {outcome.message}" if isinstance(outcome, Failed) else why
            )
        if reason == "shutdown" or (reason is None and _yields(outcome) and self.link.is_stopping):
            return Released()  # which keeps its place and its key
        if reason == "timeout" and not isinstance(outcome, Failed):
            message = f"the handler ran longer than {self.handler.timeout}"
            return Failed(
                message, report=self.stack and self.stack + message, error_type="TimeoutError"
            )
        if reason == "cancelled" and not isinstance(outcome, Failed):
            return Stopped()
        if (
            self.is_reserved
            and isinstance(outcome, Failed)
            and outcome.error is not None
            and all(isinstance(one, InvalidState) for one in members_of(outcome.error))
        ):
            return Released()  # it cannot complete itself before its predecessors are stored
        if isinstance(outcome, Stopped) and reason is None:
            return Failed("the handler raised Cancelled, but it was not asked to stop")
        return outcome

    def apply_verdict(self, verdict: str) -> None:
        """Acts on the verdict of a lease renewal or progress report."""
        self.is_paused = verdict == "paused"
        if verdict == "cancel_requested":
            self.cancel("cancelled")
        elif verdict not in STILL_HELD and self.state != "ended":
            self.lose()

    def lose(self) -> None:
        """Records that the lease is lost."""
        self.is_lost = True
        self.cancel("lost")

    def cancel(self, reason: CancelReason) -> None:
        """Asks the handler to stop, and interrupts it if possible."""
        if self.cancel_reason is None and self.state != "ended":
            if reason == "timeout" and self.locate is not None:
                self.stack = self.locate()
            self.cancel_reason = reason
            interrupt = self.interrupt  # a thread sets it to None when the handler ends
            if interrupt is not None:
                interrupt()
