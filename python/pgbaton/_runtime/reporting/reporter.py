"""Collects outcomes, and handles the server's verdicts on them."""

from __future__ import annotations

import logging
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import psycopg

from pgbaton._connection.loss import LOGIN_ERRORS
from pgbaton._runtime import timing
from pgbaton._runtime.jobs.run import Run
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.outcomes import Completed, Outcome, Released, Unstarted, with_cause
from pgbaton._runtime.reporting.failures import FailureHooks
from pgbaton._runtime.reporting.snoozes import ImmediateSnoozes
from pgbaton._runtime.reporting.translation import (
    count_of,
    failure_instead,
    incident_of,
    is_about_text,
    report_of,
)
from pgbaton._runtime.shared.context import Context
from pgbaton._runtime.shared.log import log
from pgbaton._serde.json_text import JsonText
from pgbaton._util.bisection import Bisection
from pgbaton.models import Exchange, JobReport, JobState, ReportedJob

REFUSALS = (psycopg.Error, TypeError, ValueError)
"""Errors that mean an outcome cannot be stored or sent."""
Pending = tuple[Slot, Run, Outcome]


class Reporter:
    """The fetcher sends what is pending along with its next claim."""

    def __init__(self, context: Context, failure_hooks: FailureHooks) -> None:
        self.pending: list[Pending] = []
        self.is_urgent = False
        """A pending outcome asks for a pause, which other workers should learn of at once."""
        self.counts: Counter[str] = Counter()
        self._context = context
        self._database = context.database
        self._failure_hooks = failure_hooks
        self._snoozes = ImmediateSnoozes()
        self._may_read_from = 0.0

    def add(self, slot: Slot, run: Run, outcome: Outcome) -> None:
        if type(outcome) is Released and outcome.is_immediate:
            outcome = self._snoozes.paced(run.job.id, outcome)
        slot.unreported.add(run)
        self.pending.append((slot, run, outcome))

    def take(self) -> list[Pending]:
        taken, self.pending = self.pending, []
        self.is_urgent = False
        return _still_unreported(taken)

    def reports(self, sent: Sequence[Pending]) -> list[JobReport]:
        keep_stacks = self._context.settings.keep_stacks
        if self._context.settings.keep_retry_stacks:
            sent = [(slot, run, with_cause(outcome)) for slot, run, outcome in sent]
        return [report_of(run, one, keep_stacks) for _, run, one in sent]

    def split(self, sent: list[Pending], free: int) -> tuple[list[Pending], list[Pending]]:
        """Those to send as outcomes, and the mere completions, to send as arrays."""
        # The server has faster paths for key batches and for a single outcome. But if a slot is
        # to spare it may hand the key over or find the worker idle, and both are cheaper with ids.
        is_single = len(sent) == 1 and free <= 1
        if is_single or self._context.settings.key_batch_size > 1:
            return sent, []
        own: list[Pending] = []
        plain: list[Pending] = []
        for one in sent:
            (plain if type(one[2]) is Completed and one[1].progress is None else own).append(one)
        plain.sort(key=lambda one: one[1].job.id)  # saves the server a statement
        return own, plain

    def results(self, plain: Sequence[Pending]) -> list[JsonText | None] | None:
        """Those of the mere completions; None if there is none."""
        results = [outcome.result for _, _, outcome in plain if type(outcome) is Completed]
        return results if any(results) else None

    async def settle(
        self,
        sent: Sequence[Pending],
        exchange: Exchange,
        is_repeated: bool,
        plain: Sequence[Pending] = (),
    ) -> None:
        """`is_repeated`: an earlier call, whose answer was lost, may have stored them."""
        answers = list(zip(sent, exchange.reported, strict=True))
        if exchange.refused or log.isEnabledFor(logging.DEBUG):
            for one in plain:
                job = one[1].job
                stored = ReportedJob(job.id, "ok", JobState.COMPLETED)
                answers.append((one, exchange.refused.get((job.id, job.lease_token), stored)))
        else:
            for slot, run, _ in plain:
                slot.unreported.discard(run)
            self.counts["completed"] += len(plain)
        for (slot, run, outcome), answer in answers:
            slot.unreported.discard(run)
            if answer.verdict == "ok" or await self._was_stored(run, outcome, answer, is_repeated):
                self._count(run, outcome, answer)
                continue
            slot.lose()
            message = f"{answer.verdict}, so its outcome {type(outcome).__name__} was dropped"
            if isinstance(outcome, Completed) and outcome.result is not None:
                message += ", with the result that the handler returned"
            elif not isinstance(outcome, Completed) and answer.state is JobState.COMPLETED:
                message += ", since the job is already completed"
            run.in_context(
                self._context.log.dropped, run.job, f": {message}", outcome, verdict=answer.verdict
            )

    async def send_alone(self, sent: Sequence[Pending]) -> None:
        """Without a claim. Outcomes that the database refuses are found by bisection."""
        parts = Bisection(sent)
        for part in filter(None, map(_still_unreported, parts)):
            try:
                exchange, is_repeated = await self._send(part)
            except REFUSALS as error:
                if not parts.split(part):
                    await self._replace(part[0], error)
            else:
                await self.settle(part, exchange, is_repeated)

    async def _send(self, sent: Sequence[Pending]) -> tuple[Exchange, bool]:
        """The answer, and whether the call had to be repeated."""
        calls = 0

        async def call() -> Exchange:
            nonlocal calls
            calls += 1
            return await self._database.client.report_and_claim(self.reports(sent))

        exchange = await self._database.retrying(call)
        return exchange, calls > 1

    async def _replace(self, refused: Pending, error: Exception) -> None:
        slot, run, outcome = refused
        if run.progress is not run.stored_progress and is_about_text(error):
            run.stored_progress = run.progress
            self._context.log.dropped_progress(run.job, error)
            return await self.send_alone([refused])
        if isinstance(outcome, Released) and is_about_text(error):
            escaped = (outcome.reason or "").encode("ascii", "backslashreplace").decode()
            if escaped and escaped != outcome.reason:
                return await self.send_alone([(slot, run, replace(outcome, reason=escaped))])
        failure = failure_instead(outcome, error)
        has_gone_on = run.rest_started or (run.next is not None and run.next.is_called)
        if failure and isinstance(outcome, Completed) and outcome.result and has_gone_on:
            return await self.send_alone([(slot, run, run.drop_result(failure))])
        message = f"its outcome could not be stored: {error}"
        self._context.log.problem(logging.ERROR, "not stored", run.job, message)
        slot.lose()
        if failure is not None:
            await self.send_alone([(slot, run, failure)])
        slot.unreported.clear()  # the rest of its key batch is back in the queue

    async def _was_stored(
        self, run: Run, outcome: Outcome, answer: ReportedJob, is_repeated: bool
    ) -> bool:
        """Whether an earlier call, or a handler that completed its own job, stored the outcome.

        Warns if the handler returned a result that its own completion did not store.
        """
        if isinstance(outcome, Completed) != (answer.state is JobState.COMPLETED):
            return False
        if not isinstance(outcome, Completed) or (is_repeated and outcome.result is None):
            return is_repeated
        if time.monotonic() < self._may_read_from:
            return is_repeated
        try:
            found = await self._database.retrying(lambda: self._database.client.get_job(run.job.id))
        except psycopg.Error as error:  # the role may not read jobs
            # Each refusal would have the dsn function ask its secret store.
            if isinstance(error, LOGIN_ERRORS) and callable(self._context.settings.dsn):
                self._may_read_from = time.monotonic() + timing.REFUSAL_MEMORY
            return is_repeated
        is_ours = found.claimed_at == run.job.claimed_at
        if is_ours and outcome.is_lost_beside(found.result):
            self._context.log.dropped_result(run.job)
        return is_ours or is_repeated

    def _count(self, run: Run, outcome: Outcome, answer: ReportedJob) -> None:
        kind = count_of(outcome, answer)
        if kind != "given_back" or not isinstance(outcome, Unstarted) or outcome.is_counted:
            self.counts[kind] += 1
        if kind != "completed" and (incident := incident_of(run, outcome, answer)):
            self._failure_hooks.notify(run, incident)
        elif isinstance(outcome, Released) and outcome.instead_of and kind != "stopped":
            message = (
                "starts again in a new process, since one that had run other jobs died or ran out"
                " of memory"
            )
            self._context.log.job(logging.WARNING, "new process", run.job, message)
        elif log.isEnabledFor(logging.DEBUG):
            self._context.log.job(
                logging.DEBUG, "ended", run.job, f"ended: {type(outcome).__name__}"
            )


def _still_unreported(pending: list[Pending]) -> list[Pending]:
    """Leaves out the outcomes that follow a refused one in their key batch."""
    return [(slot, run, outcome) for slot, run, outcome in pending if run in slot.unreported]
