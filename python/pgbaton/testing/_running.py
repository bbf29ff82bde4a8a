"""Runs jobs for a test, sequentially and in this process."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Sequence
from contextlib import AbstractAsyncContextManager, suppress
from dataclasses import dataclass, field
from typing import Any

from pgbaton._client.protocol import Subscription
from pgbaton._runtime.decisions.held_jobs import outcome_without_call
from pgbaton._runtime.handlers.attempts import by_task_attempts, note_adopted, note_task_attempts
from pgbaton._runtime.handlers.batch import Batch, jobs_per_slot
from pgbaton._runtime.handlers.hooks import Around, Failure, Observer, Surrounding
from pgbaton._runtime.handlers.invoke import run_async, run_sync
from pgbaton._runtime.handlers.isolation import group_of, list_size, may_share_retry
from pgbaton._runtime.handlers.offloading import track_offloading, wait_for_offloaded
from pgbaton._runtime.handlers.tracing import consumer_span
from pgbaton._runtime.jobs.pauses import Pauses
from pgbaton._runtime.jobs.run import FIELDS, Run, RunningJob
from pgbaton._runtime.outcomes import (
    Completed,
    Failed,
    Outcome,
    Released,
    Stopped,
    Unstarted,
    has_returned,
    is_plain_retry,
)
from pgbaton._runtime.reporting.reporter import REFUSALS
from pgbaton._runtime.reporting.translation import (
    count_of,
    failure_instead,
    incident_of,
    incident_of_expired,
    report_of,
)
from pgbaton._runtime.shared.log import EventLog
from pgbaton.errors import InvalidState, LeaseLost, UnknownJob
from pgbaton.models import Exchange, JobState, ReportedJob
from pgbaton.schedules import Declaration
from pgbaton.testing import _database, _periodic
from pgbaton.testing._progress import StoredProgress
from pgbaton.testing._target import Target
from pgbaton.worker import Worker
from pgbaton.worker._internals import WorkerInternals

WORKER_ID = "pgbaton.testing"
MAX_EMPTY_CLAIMS = 100
"""Consecutive empty claims with work due, after which another transaction must be holding it."""


@dataclass(frozen=True)
class Ran:
    """The ids of the jobs that `run_jobs` ran, in that order, by how their attempts ended."""

    completed: list[int] = field(default_factory=list)
    failed: list[int] = field(default_factory=list)
    """Permanently failed, or expired early."""
    retried: list[int] = field(default_factory=list)
    """They failed and will run again."""
    released: list[int] = field(default_factory=list)
    """Snoozed, or cancelled."""

    def __len__(self) -> int:
        """How many attempts there were."""
        return sum(map(len, (self.completed, self.failed, self.retried, self.released)))

    def __bool__(self) -> bool:
        return len(self) > 0


class Undo(Exception):
    """Rolls back the savepoint of an attempt."""


def worker_of(what: Sequence[Any]) -> Worker:
    """The given worker, or a new one for the given tasks."""
    if len(what) == 1 and isinstance(what[0], Worker):
        return what[0]
    if not what or any(isinstance(one, Worker) for one in what):
        raise TypeError("run_jobs takes one worker, or tasks, or modules with tasks")
    worker = Worker(worker_id=WORKER_ID)
    worker.add(*what)
    return worker


class Running:
    """One call of `run_jobs`."""

    def __init__(
        self,
        target: Target,
        worker: Worker,
        raise_errors: bool,
        state: Any,
        stop_when: Callable[[], bool] | None = None,
    ) -> None:
        self._target = target
        internals = WorkerInternals(worker)
        self._handlers = internals.handlers
        self._hooks = internals.hooks
        self._settings = internals.settings
        self._raises = raise_errors
        self._state = state
        self._ran = Ran()
        self._progress = StoredProgress(target, stop_when)
        self._log = EventLog(WORKER_ID)

    async def run(self, advance: bool, limit: int, periodic: bool | None) -> Ran:
        queues = self._handlers.queues
        if not queues:
            raise ValueError("the worker has no handler")
        await self._run_schedules(periodic)
        while True:
            since = await _database.read_clock(self._target) if advance else None
            runs = await self._claim(self._handlers.subscriptions(queues), 1)
            if runs and len(self._ran) >= limit:
                await self._report({runs[0]: Released()})
                raise AssertionError(
                    f"job {runs[0].job.id} of queue {runs[0].job.queue} is still due after"
                    f" {limit} attempts: do jobs enqueue themselves?"
                )
            if runs:
                await self._run_all(runs + await self._fill_batch(runs[0], limit - len(self._ran)))
                if self._progress.is_stopping:
                    return self._ran
            elif not (since and await _database.advance_to_next_job(self._target, queues, since)):
                await self._notify_of_expired()
                return self._ran

    async def _run_schedules(self, periodic: bool | None) -> None:
        """Only after the clock was moved, so that no test depends on the time of day."""
        if not await _database.is_clock_moved(self._target):
            return
        if self._settings.maintenance:
            await _database.run_schedules(self._target)
        declarations = [timer for timer in self._hooks.timers if isinstance(timer, Declaration)]
        if declarations and periodic is None:
            periodic = await _periodic.are_expected(self._target, declarations, self._handlers)
        if declarations and periodic:
            await _periodic.enqueue_due(self._target, declarations)

    async def _claim(self, subscriptions: list[Subscription], size: int) -> list[Run]:
        for _ in range(MAX_EMPTY_CLAIMS):
            exchange: Exchange = await self._target.call(
                "report_and_claim", (), WORKER_ID, subscriptions, self._settings.tags, size
            )
            if exchange.jobs or exchange.wait:
                break
        if exchange.errors and not exchange.jobs:
            raise next(iter(exchange.errors.values()))
        runs = [
            Run(
                RunningJob(*FIELDS(job)),
                self._handlers.find(job),
                self._state,
                WORKER_ID,
                link=self._progress,
            )
            for job in exchange.jobs
        ]
        differing = note_task_attempts(runs, self._handlers.max_attempts)
        for most, own in by_task_attempts(differing).items():
            ids, token = [run.job.id for run in own], own[0].job.lease_token
            note_adopted(own, await self._target.call("adopt_max_attempts", ids, token, most))
        await self._progress.load(exchange.jobs)
        if retried := {run.job.id: run for run in runs if may_share_retry(run)}:
            for found in await self._target.call("isolated_jobs", runs[0].job.lease_token):
                if found.job_id in retried:
                    retried[found.job_id].cohort = found.cohort
        return runs

    async def _fill_batch(self, first: Run, most: int) -> list[Run]:
        """A batch handler gets as many jobs as a worker would hold."""
        settings, queue = self._settings, first.job.queue
        capacity = settings.queue_capacity.get(queue, settings.capacity)
        more = min(list_size(first), capacity * jobs_per_slot(first.handler, capacity), most) - 1
        runs: list[Run] = []
        subscriptions = self._handlers.subscriptions([queue])
        while len(runs) < more and (claimed := await self._claim(subscriptions, more - len(runs))):
            runs += claimed
        return runs

    async def _run_all(self, runs: list[Run]) -> None:
        """Every outcome is reported before a handler's error is raised."""
        outcomes: dict[Run, Outcome] = {}
        for run in runs:
            [started] = await self._target.call("start_jobs", [run.job.id], run.job.lease_token)
            run.apply_verdict(started.verdict)
            if (outcome := outcome_without_call(run)) is not None:
                outcomes[run] = outcome
        pauses = Pauses()
        paused = pauses.watch()
        for planned in calls_of([run for run in runs if run not in outcomes]):
            outcomes.update({run: Unstarted() for run in planned if paused.cover(run.job)})
            if not (call := [run for run in planned if run not in outcomes]):
                continue
            if call[0].handler.max_size is None:
                outcomes[call[0]] = call[0].conclude(await self._attempt(call[0]))
            else:
                outcomes.update(await self._call_list(call))
            for run in call:
                pauses.note(run.job, outcomes[run])
        answers: dict[Run, ReportedJob] = {}
        if len(runs) > 1:  # in one call, so that a failed list comes back whole
            with suppress(*REFUSALS):
                answers = dict(zip(outcomes, await self._report(outcomes), strict=True))
        failures = [await self._settle(run, outcomes[run], answers.get(run)) for run in runs]
        for failure in filter(None, failures):
            if self._raises and not is_plain_retry(failure.error):
                raise failure.error or AssertionError(
                    f"job {failure.job.id} failed: {failure.message}"
                )

    async def _call_list(self, runs: list[Run]) -> dict[Run, Outcome]:
        """With a trial after a failure, as in a worker."""
        batch = Batch(runs)
        of_call = await self._attempt(batch.call)
        outcomes = dict(zip(runs, batch.outcomes(of_call), strict=True))
        if batch.trial and batch.needs_trial(of_call):
            [outcome] = (await self._call_list([batch.trial])).values()
            outcomes[next(run for run in runs if run.job.id == batch.trial.job.id)] = outcome
            if isinstance(outcome, Completed):
                for run in runs:
                    run.is_suspect = True
        return outcomes

    async def _attempt(self, run: Run) -> Outcome:
        outcome: Outcome = Stopped()
        try:
            async with self._target.savepoint():
                outcome = await self._outcome(run)
                if not has_returned(outcome):
                    raise Undo
        except Undo:
            pass
        if isinstance(outcome, Released) and outcome.is_immediate:  # `limit` ends a spin
            return Released(pause=outcome.pause, reason=outcome.reason)
        return outcome

    async def _outcome(self, run: Run) -> Outcome:
        if run.handler.kind != "async":
            with consumer_span(run) as note:
                note(outcome := await self._outcome_of_plain(run))
            return outcome
        if self._target.is_async:
            return await asyncio.create_task(self._outcome_of_async(run))
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            return asyncio.run(self._outcome_of_async(run))
        raise RuntimeError(
            "an event loop runs here: await run_jobs, with an AsyncClient or an asynchronous"
            " connection or session"
        )

    async def _outcome_of_async(self, run: Run) -> Outcome:
        track_offloading(asyncio.get_running_loop())
        run.task = asyncio.current_task()
        outcome = await run_async(run, self._hooks.around)
        await wait_for_offloaded(run)
        return outcome

    async def _outcome_of_plain(self, run: Run) -> Outcome:
        if not self._target.is_async:
            return run_sync(run, [blocking(hook) for hook in self._hooks.around], NO_LOOP)
        loop = asyncio.get_running_loop()
        return await asyncio.to_thread(run_sync, run, self._hooks.around, loop)

    async def _report(self, outcomes: dict[Run, Outcome]) -> list[ReportedJob]:
        stacks, announces = self._settings.keep_stacks, bool(self._hooks.on_retry_expired)
        reports = [report_of(*one, stacks, announces) for one in outcomes.items()]
        async with self._target.savepoint():
            exchange: Exchange = await self._target.call("report_and_claim", reports)
        return exchange.reported

    async def _settle(
        self, run: Run, outcome: Outcome, answer: ReportedJob | None = None
    ) -> Failure | None:
        """`answer`: the server's, if the outcome is already reported."""
        try:
            answer = answer or (await self._report({run: outcome}))[0]
        except REFUSALS as error:
            if (instead := failure_instead(outcome, error)) is None:
                raise
            return await self._settle(run, instead)
        if answer.verdict != "ok" and answer.state is not JobState.COMPLETED:
            kinds = {"lease_lost": LeaseLost, "not_found": UnknownJob}
            message = f"the outcome of job {run.job.id} was refused: {answer.verdict}"
            raise kinds.get(answer.verdict, InvalidState)(message)
        if answer.verdict != "ok" and isinstance(outcome, Completed) and outcome.result:
            stored = await self._target.call("get_job", run.job.id)
            if outcome.is_lost_beside(stored.result):
                self._log.dropped_result(run.job)
        if isinstance(outcome, Unstarted):
            return None
        kind = count_of(outcome, answer)
        getattr(self._ran, kind, self._ran.released).append(run.job.id)
        if (incident := incident_of(run, outcome, answer)) is None:
            return None
        failure = incident.failure(run.job)
        await self._notify(self._hooks.observers_of(failure, incident.is_new_error), failure)
        return failure if isinstance(outcome, Failed) else None

    async def _notify_of_expired(self) -> None:
        hooks = self._hooks
        for queue in self._handlers.queues if hooks.on_retry_expired or hooks.after_expiry else ():
            wanted = [queue], self._handlers.job_types(queue), self._settings.tags
            while jobs := await self._target.call("take_expired_retries", *wanted):
                for job in jobs:
                    run = Run(
                        RunningJob(*FIELDS(job)), self._handlers.find(job), self._state, WORKER_ID
                    )
                    unheard = [] if job.was_announced else hooks.on_retry_expired
                    failure = incident_of_expired(job).failure(run.job)
                    await self._notify([*unheard, *hooks.after_expiry], failure)

    async def _notify(self, observers: list[Observer], failure: Failure) -> None:
        for observer in observers:
            returned = observer(failure)
            if inspect.isawaitable(returned):
                if not self._target.is_async:
                    raise RuntimeError(f"{observer!r} is asynchronous: await run_jobs")
                await returned


def calls_of(runs: Sequence[Run]) -> list[list[Run]]:
    """Groups runs by handler call, in claim order."""
    lists: list[list[Run]] = []
    filling: dict[object, list[Run]] = {}
    for run in runs:
        own = filling.get(group_of(run))
        if own is None or len(own) >= list_size(run):
            lists.append(own := [])
            filling[group_of(run)] = own
        own.append(run)
    return lists


def blocking(hook: Around) -> Around:
    """Returns the hook, and rejects an asynchronous one since there is no event loop."""

    def enter(job: RunningJob) -> Surrounding:
        surrounding = hook(job)
        if isinstance(surrounding, AbstractAsyncContextManager):
            raise RuntimeError(f"{hook!r} is asynchronous: await run_jobs, with an AsyncClient")
        return surrounding

    return enter


NO_LOOP: Any = None
"""Only asynchronous hooks use the loop."""
