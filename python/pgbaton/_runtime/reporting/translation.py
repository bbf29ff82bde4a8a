"""Outcomes in the terms of the worker protocol; shared by workers and `testing.run_jobs`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial

from psycopg.errors import UntranslatableCharacter

from pgbaton._runtime.handlers.hooks import Failure
from pgbaton._runtime.jobs.run import Run, RunningJob
from pgbaton._runtime.outcomes import (
    Completed,
    Failed,
    Interrupted,
    Outcome,
    Released,
    Unstarted,
    cleaned,
    unstored,
)
from pgbaton.models import ExpiredJob, JobReport, JobState, ReportedJob


def report_of(run: Run, outcome: Outcome, keep_stacks: bool, announces: bool = True) -> JobReport:
    """`announces`: the caller raises the alarm if the job misses its deadline."""
    job = run.job
    if isinstance(outcome, Completed):
        report = JobReport(job.id, job.lease_token, result=outcome.result)
    else:
        report = _of_unfinished(run, outcome, keep_stacks, announces)
    if run.progress is run.stored_progress:
        return report
    return replace(report, claimed_at=job.claimed_at, **run.progress or {})


def is_about_text(refusal: Exception) -> bool:
    """Whether an encoding lacks a character, which is all that can be wrong with a progress."""
    return isinstance(refusal, UntranslatableCharacter | UnicodeError)


def _of_unfinished(run: Run, outcome: Outcome, keep_stacks: bool, announces: bool) -> JobReport:
    job = run.job
    report = partial(
        JobReport,
        job.id,
        job.lease_token,
        rest_started=run.rest_started,
        retry_group=run.retry_group,
        isolate=run.is_suspect,
        expire_early=run.handler.expire_early,
        announces_expiry=announces,
    )
    if isinstance(outcome, Failed):
        return report(
            "failed",
            error_message=outcome.message,
            error_stack=(outcome.report or None) if keep_stacks else None,
            retryable=not outcome.is_permanent,
            run_in=outcome.retry_in,
            min_run_in=outcome.min_retry_in or None,
        )
    if not isinstance(outcome, Released):
        return report("cancelled")
    if isinstance(outcome, Unstarted):
        return report("unstarted")
    if isinstance(outcome, Interrupted):
        if outcome.is_abandoned:
            return report("abandoned", error_message=outcome.reason)
        return report("interrupted", error_message=outcome.reason)
    if outcome == Released():
        return report("released")
    return report(
        "deferred", run_in=outcome.run_in, pause=outcome.pause, error_message=outcome.reason
    )


def count_of(outcome: Outcome, answer: ReportedJob) -> str:
    """The field of `Counts` for a stored outcome."""
    if isinstance(outcome, Completed):
        return "completed"
    state = answer.state
    if state is JobState.STOPPED and answer.missed_deadline:  # it expired early
        return "failed"
    if state is JobState.STOPPED or not isinstance(outcome, Failed | Released):
        return "stopped"
    if state is JobState.FAILED:
        return "failed"
    return "retried" if isinstance(outcome, Failed) else "given_back"


@dataclass(frozen=True, slots=True)
class Incident:
    """What the log and the hooks must hear about a job."""

    failed: Failed
    is_final: bool = False
    missed_deadline: datetime | None = None
    is_new_error: bool = True
    """False if no attempt has just failed, and the job only misses its deadline."""

    def failure(self, job: RunningJob) -> Failure:
        failed, deadline = self.failed, self.missed_deadline
        return Failure(
            job, failed.error, failed.message, self.is_final, deadline, stack=failed.report
        )


def incident_of(run: Run, outcome: Outcome, answer: ReportedJob) -> Incident | None:
    """None if the stored outcome is no cause for alarm."""
    is_final, deadline = answer.state is JobState.FAILED, answer.missed_deadline
    if isinstance(outcome, Failed):
        is_cancelled = answer.state is JobState.STOPPED and deadline is None
        return None if is_cancelled else Incident(outcome, is_final, deadline)
    if not isinstance(outcome, Released):
        return None
    if is_final and isinstance(outcome, Interrupted) and run.is_last_attempt:
        return None if outcome.is_abandoned else Incident(Failed(outcome.reason or ""), is_final)
    if is_final:  # in a stately queue
        return Incident(Failed("another job of its key waits to be retried"), is_final)
    if deadline is None:
        return None
    is_snooze = not isinstance(outcome, Interrupted) and outcome != Released()
    what = (outcome.reason or "it was snoozed") if is_snooze else "it was interrupted"
    return Incident(Failed(what), missed_deadline=deadline, is_new_error=False)


def incident_of_expired(job: ExpiredJob) -> Incident:
    failed = Failed(job.last_error or "it was snoozed or interrupted")
    return Incident(failed, missed_deadline=job.expires_at, is_new_error=False)


def failure_instead(outcome: Outcome, error: Exception) -> Failed | None:
    """The failure to report when the database refuses an outcome's result or delay."""
    if isinstance(outcome, Completed):
        return unstored(str(error))
    if isinstance(outcome, Released) and not isinstance(outcome, Unstarted):
        return Failed(cleaned(f"its delay could not be stored: {error}"))
    if isinstance(outcome, Failed) and (outcome.retry_in is not None or outcome.min_retry_in):
        message = f"{outcome.message} (its delay could not be stored: {error})"
        return Failed(cleaned(message), report=outcome.report)
    return None
