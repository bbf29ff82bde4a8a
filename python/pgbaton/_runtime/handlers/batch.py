"""Batch handlers: one call for several jobs, with an outcome for each."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from math import ceil
from typing import Any

from pgbaton._runtime.handlers.coding import Coding, refuse_result
from pgbaton._runtime.handlers.isolation import is_unexplained, trial_for
from pgbaton._runtime.jobs.run import FIELDS, Handler, Run, RunningJob
from pgbaton._runtime.outcomes import (
    NOT_AWAITED,
    Completed,
    Failed,
    Outcome,
    Released,
    Stopped,
    Unstarted,
    of_error,
    of_result,
)
from pgbaton._runtime.settings import DefaultInt


@dataclass(frozen=True)
class BatchFunction:
    """The function of a batch handler, and the coding to apply to each of its jobs."""

    function: Callable[[list[RunningJob]], Any]
    coding: Coding

    def __call__(self, jobs: Any) -> Any:
        return self.function(jobs)


class BatchCall(Run):
    """The call of a batch handler. Its progress is that of the first job."""

    def __init__(self, runs: Sequence[Run], handler: Handler) -> None:
        first = runs[0]
        job = RunningJob(*FIELDS(first.job))
        super().__init__(job, handler, first.lifespan_state, first.worker_id, link=first.link)
        self._first = first
        self.runs = runs

    @property
    def has_key(self) -> bool:
        return any(run.has_key for run in self.runs)

    def note_progress(self, values: dict[str, Any]) -> None:
        self._first.note_progress(values)

    def reported(self) -> dict[str, Any]:
        return self._first.reported()


class Batch:
    """`call` is run like any handler; hooks see it as the first job."""

    def __init__(self, runs: Sequence[Run]) -> None:
        first = runs[0]
        assert isinstance(first.handler.function, BatchFunction)
        self.trial = trial_for(runs)
        """Runs alone if the call fails without naming a cause; see `isolation`."""
        self._left_out = self.trial.job.id if self.trial and not first.may_start_twice else None
        """Under a rate limit, the job of the trial is not in the call."""
        self._runs = runs
        self._function = first.handler.function
        self._rules = first.handler.rules
        self._undecoded: dict[int, Outcome] = {}
        self._returned: dict[int, Outcome] = {}
        call = self._call_async if first.handler.kind == "async" else self._call
        self.call: Run = BatchCall(runs, replace(first.handler, function=call))
        for run in runs:
            run.interrupt = partial(self._interrupt, run)
            run.retry_group = run.retry_group or first.job.id

    def outcomes(self, of_call: Outcome) -> list[Outcome]:
        """Concludes the runs. If the call did not complete, its outcome is that of each job."""
        of_call = self._shared(of_call)
        own = self._undecoded | (self._returned if isinstance(of_call, Completed) else {})
        if self._left_out is not None and not _is_retried(self.call.interpret(of_call)):
            own[self._left_out] = Unstarted()
        elif self._left_out is not None and isinstance(of_call, Released):
            # The call says nothing of its tenant.
            own[self._left_out] = replace(of_call, pause=None)
        stopped = self.call.has_seen_cancel or any(run.has_seen_cancel for run in self._runs)
        has_seen_stop = self.call.has_seen_stop or any(run.has_seen_stop for run in self._runs)
        self._share_origin()
        for run in self._runs:
            if has_seen_stop:
                run.note_stop_seen()
            if stopped and run.cancel_reason and self.call.cancel_reason:
                run.has_seen_cancel = True
            elif stopped and isinstance(of_call, Stopped):  # by another job's raise_if_cancelled
                run.cancel_reason = run.cancel_reason or "shutdown"
        return [run.conclude(own.get(run.job.id, of_call)) for run in self._runs]

    def needs_trial(self, of_call: Outcome) -> bool:
        """Whether all jobs failed with one error, and any of them may be the cause."""
        called = [run.job.id for run in self._called() if run.job.id not in self._undecoded]
        own = self._returned if isinstance(of_call, Completed) else {}
        common = self.call.interpret(self._shared(of_call))
        outcomes = [own.get(job_id, common) for job_id in called]
        return (
            all(map(is_unexplained, outcomes))
            and len({one.message for one in outcomes if isinstance(one, Failed)}) == 1
            and all(run.cancel_reason in (None, "timeout") for run in self._runs)
            and not (self.trial and self.trial.job.id in self._undecoded)
        )

    def _shared(self, of_call: Outcome) -> Outcome:
        """What the call means for every job.

        An exception group does not say which job each member concerns. So its failure is
        unexplained until a job is alone, and it pauses only what all the jobs have in common.
        """
        if not (isinstance(of_call, Failed | Released) and of_call.is_of_members):
            return of_call
        jobs = [run.job for run in self._runs if run.job.id not in self._undecoded]
        if len(jobs) < 2:
            return of_call
        if isinstance(of_call, Failed):
            return replace(
                of_call, is_permanent=False, is_requested=False, retry_in=None, min_retry_in=None
            )
        scopes = {(job.queue, job.tenant if of_call.pause == "tenant" else None) for job in jobs}
        return of_call if len(scopes) == 1 else replace(of_call, pause=None)

    def _called(self) -> list[Run]:
        return [run for run in self._runs if run.job.id != self._left_out]

    def _interrupt(self, run: Run) -> None:
        """A cancelled job does not interrupt the others; they are released if a lost one does."""
        reason = run.cancel_reason
        assert reason is not None
        if reason != "cancelled" or all(other.cancel_reason for other in self._runs):
            for other in self._runs:
                other.cancel_reason = other.cancel_reason or (
                    "shutdown" if reason == "lost" else reason
                )
            self.call.cancel(reason)
            self._share_origin()

    def _share_origin(self) -> None:
        for run in self._runs:
            run.context, run.stack = self.call.context, self.call.stack

    def _call(self, _: RunningJob) -> None:
        with ExitStack() as stack:
            if jobs := self._decode(stack):
                self._note(jobs, self._function(jobs.copy()))

    async def _call_async(self, _: RunningJob) -> None:
        with ExitStack() as stack:
            if jobs := self._decode(stack):
                self._note(jobs, await self._function(jobs.copy()))

    def _decode(self, stack: ExitStack) -> list[RunningJob]:
        for run in self._called():
            run.is_called = True
            try:
                stack.enter_context(self._function.coding.decoded(run.job))
            except Exception as error:
                self._undecoded[run.job.id] = of_error(error, self._rules)
        jobs = [run.job for run in self._called() if run.job.id not in self._undecoded]
        length = self._function.coding.list_length(jobs, stack)
        self._undecoded |= {job.id: Unstarted() for job in jobs[length:]}
        return jobs[:length]

    def _note(self, jobs: list[RunningJob], returned: object) -> None:
        if inspect.iscoroutine(returned):
            raise TypeError(NOT_AWAITED)
        by_id = {job.id: job for job in jobs}
        if (returned := self._function.coding.list_results(returned, by_id)) is None:
            return
        if not isinstance(returned, Mapping) or not returned.keys() <= by_id.keys():
            error = TypeError(
                f"a batch handler returned an unfit {type(returned).__name__}: return None,"
                " or a dict of results and exceptions by the ids of its jobs"
            )
            refuse_result(error)
        for job_id, value in returned.items():
            self._returned[job_id] = self._outcome(by_id[job_id], value)

    def _outcome(self, job: RunningJob, value: object) -> Outcome:
        if isinstance(value, BaseException):
            return of_error(value, self._rules)
        try:
            return of_result(self._function.coding.result(job, value))
        except Exception as error:
            return of_error(error, self._rules)


def _is_retried(outcome: Outcome) -> bool:
    return isinstance(outcome, Released) or (
        isinstance(outcome, Failed) and not outcome.is_permanent
    )


def jobs_per_slot(handler: Handler, capacity: int) -> int:
    """How many jobs of a list use one unit of capacity. The default holds two full lists."""
    if isinstance(capacity, DefaultInt) and not isinstance(handler.max_size, DefaultInt):
        return ceil(2 * (handler.max_size or 1) / capacity)
    return 1
