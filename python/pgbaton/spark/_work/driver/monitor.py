"""What the driver of `process` tells its user: warnings, progress lines and the final state."""

from __future__ import annotations

import logging
import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

import psycopg

from pgbaton._util.log_filter import Block
from pgbaton._util.safe_log import SafeLog
from pgbaton._util.text import quoted
from pgbaton.models import JobProgress
from pgbaton.spark._errors import advice_for
from pgbaton.spark._remaining import (
    UNFINISHED,
    blocked_by,
    count,
    duration_text,
    excerpt,
    expired_text,
)
from pgbaton.spark._work.driver.database import Database
from pgbaton.spark._work.driver.failures import Failures
from pgbaton.spark._work.driver.reasons import Reason, waiting_for
from pgbaton.spark._work.shared.notices import Notice
from pgbaton.spark._work.shared.plan import Plan, pause_after

WATCH_SECONDS = 1.0
URGENT_WATCH_SECONDS = 0.2
"""While failures may stop the call."""
RESTART_SECONDS = 30.0
"""For this long after a crash, it is named as the reason why ready jobs wait."""
TIMEOUT_ADVICE = (
    "A thread cannot be stopped: the job completes if the handler returns within five minutes,"
    " and loses the attempt otherwise. Give its calls a timeout of their own, or use `async def`"
)
NO_TYPE_ADVICE = (
    "it was enqueued without a type. Pass job_type=lit({!r}) to enqueue, or job_type='' to process"
)
EARLIER_ADVICE = (
    ", counted in failed_earlier and not in failed: retry or skip each, and call"
    " raise_if_incomplete() on the result of process to fail the program until then"
)
EARLIER_ROWS_ADVICE = ": pass retry_failed=True to run them again, or use `pgbaton job skip`"
RATE_LINES = 4
"""The rate is that since so many progress lines ago."""
SNOOZE_REASONS = {"delayed", "queue pause", "tenant pause"}
log = SafeLog(logging.getLogger("pgbaton.spark"))


@dataclass
class State:
    """The jobs of all databases at one time."""

    rows: list[JobProgress] = field(default_factory=list)
    blocked_by: list[str] = field(default_factory=list)
    waiting_for: list[Reason] = field(default_factory=list)


class Monitor:
    def __init__(self, plan: Plan, databases: Sequence[Database]) -> None:
        self.failures = Failures(databases, is_brief=plan.is_for_rows)
        self.start_error: str | None = None
        """Why ready jobs wait, while workers cannot start."""
        self.waits: set[str] = set()
        """The kinds of reasons why no task runs; empty while one does."""
        self._plan = plan
        self._databases = databases
        self._next_watch = 0.0
        self._warned: set[object] = set()
        self._noted: set[str] = set()
        self._crashes: set[str] = set()
        self._restarting_until = 0.0
        self._hold: str | None = None
        self._snooze: Notice | None = None
        self._shown_snooze: Notice | None = None
        self._finished = deque([(time.monotonic(), 0)], RATE_LINES)

    def state(self, with_history: bool = True, is_exact: bool = False) -> State:
        state, has_crashed = State(), time.monotonic() < self._restarting_until
        for database in self._databases:
            since = database.since if with_history else None
            rows = database.exact_progress() if is_exact else database.progress(since)
            statuses = database.statuses(rows)
            state.rows += rows
            state.blocked_by += blocked_by(rows, statuses)
            state.waiting_for += waiting_for(
                self._plan, rows, statuses, has_crashed, database.horizon, self.start_error
            )
        return state

    def watch(self, is_idle: bool, is_urgent: bool = False) -> None:
        """Logs new errors, and an unexpected reason why no task runs."""
        if (started := time.monotonic()) < self._next_watch:
            return
        with suppress(psycopg.Error):  # the work goes on without it
            for database in self._databases:
                self.note(database.inbox.take())
            self.failures.refresh()
            reasons = self.state(with_history=False).waiting_for if is_idle else []
            self.waits = {each.kind for each in reasons}
            for reason in reasons:
                if reason.is_unexpected or (
                    self._plan.is_for_rows and reason.kind == "queue pause"
                ):
                    self.warn(reason.sentence, (reason.queue, reason.kind))
        now = time.monotonic()
        least = URGENT_WATCH_SECONDS if is_urgent and not is_idle else WATCH_SECONDS
        self._next_watch = now + pause_after(now - started, least)

    def note(self, notices: Sequence[Notice], crashes: Sequence[str] = ()) -> None:
        """Takes what the tasks report; a notice may come twice."""
        self._crashes.update(crashes)
        for notice in notices:
            if notice.id in self._noted:
                continue
            self._noted.add(notice.id)
            if notice.kind == "lost attempt":
                self.failures.add_retry(notice.job_id, notice.message)
            elif notice.kind == "mistake":
                self.failures.mistakes.add((notice.job_id, notice.message))
            elif notice.kind == "snooze":
                self._snooze = notice
            elif notice.kind == "timeout":
                job = f"job {notice.job_id} in queue {quoted(notice.queue)}"
                self.warn(f"{job}: {notice.message}. {TIMEOUT_ADVICE}", notice.message)
            elif notice.kind == "crash":
                self._restarting_until = time.monotonic() + RESTART_SECONDS
                self.warn(notice.message, notice.kind)
            else:
                self.warn(notice.message)

    def note_hold(self, why: str | None) -> None:
        """Why the driver starts no task for ready jobs; None if it does."""
        self._hold = why
        if why:
            self.warn(why)

    def warn(self, text: str, subject: object = None) -> None:
        """Once for each subject, which is the first line by default."""
        if (subject := subject or text.partition("\n")[0]) not in self._warned:
            self._warned.add(subject)
            log.warning("pgbaton: %s", Block(text + advice_for(text)))

    def counts(self, state: State) -> str:
        rows = state.rows
        rare = [f" {n:,} {each}," for each in ("scheduled", "expired") if (n := count(rows, each))]
        return (
            f"{count(rows, 'completed'):,} completed, {count(rows, 'failed'):,} failed,"
            f" {count(rows, 'blocked'):,} blocked, {count(rows, *UNFINISHED):,} left,"
            f"{''.join(rare)} {self.failures.retries:,} retries"
        )

    def line(self, show: Callable[[str], None]) -> str:
        """The end of a progress line. `show` gets its counts."""
        try:
            state = self.state(is_exact=True)
        except psycopg.Error:
            return ", no answer from the database"
        rows, causes = state.rows, self.failures.causes[:3]
        show(counts := self.counts(state))
        errors = [f"{each.attempts:,} x {excerpt(each.message)}" for each in causes]
        usual = ("ready", "starting", "running") if count(rows, "running") or self._hold else ()
        waits = [each.sentence for each in state.waiting_for if each.kind not in usual]
        lines = [f", {counts}{self._pace(rows)}", *errors, self._hold, *waits, self._snoozed(state)]
        return "\n  ".join(filter(None, [*lines, *state.blocked_by]))

    def _pace(self, rows: Sequence[JobProgress]) -> str:
        now, finished = time.monotonic(), count(rows, "completed", "failed", "expired")
        then, before = self._finished[0]
        has_stalled = finished <= self._finished[-1][1]
        self._finished.append((now, finished))
        if has_stalled or (rate := (finished - before) / (now - then)) <= 0:
            return ""
        speed = f"{rate:,.{0 if rate >= 10 else 1}f} a second"
        speed = speed if rate >= 1 else f"{60 * rate:.1f} a minute"
        left = count(rows, *UNFINISHED)
        return f"; {speed}" + (f", about {duration_text(left / rate)} to go" if left else "")

    def _snoozed(self, state: State) -> str | None:
        """The latest message, if it is new or jobs still wait for a time."""
        snooze, shown, self._shown_snooze = self._snooze, self._shown_snooze, self._snooze
        still_waits = any(each.kind in SNOOZE_REASONS for each in state.waiting_for)
        if snooze is None or (snooze is shown and not still_waits):
            return None
        return f"job {snooze.job_id} was snoozed: {excerpt(snooze.message)}"

    def conclude(self, state: State) -> None:
        """Logs the last errors, and the jobs that the call leaves behind."""
        self.failures.refresh()
        for crash in sorted(self._crashes - {each.message for each in self.failures.causes}):
            self.warn(f"{crash}, and no single job was found to cause it: see the executors' logs")
        for cause in state.blocked_by:
            if self._plan.is_for_rows and "a failed job holds their key" in cause:
                cause = cause.replace("blocked", "waiting", 1)  # the rows' state
            log.warning("pgbaton: %s", cause)
        if scheduled := count(state.rows, "scheduled"):
            log.warning(
                "pgbaton: %s left scheduled, because a delay, snooze, pause or rate ends beyond the"
                " horizon: pass a longer horizon, or call %s again later",
                f"{scheduled:,} job{'s' * (scheduled != 1)}",
                "map_rows" if self._plan.is_for_rows else "process",
            )
        if expired := count(state.rows, "expired"):
            log.warning("pgbaton: %s", expired_text(expired))
        if earlier := count(state.rows, "failed_earlier"):
            log.warning(
                "pgbaton: %s from before this call%s",
                f"{earlier:,} dead letter{'s' * (earlier != 1)}",
                EARLIER_ROWS_ADVICE if self._plan.is_for_rows else EARLIER_ADVICE,
            )
        if not (state.rows or self._plan.is_for_rows) and (self._plan.job_types or self._plan.tags):
            self._warn_of_filter()

    def _warn_of_filter(self) -> None:
        for database in self._databases:
            for job in database.statuses(database.any_jobs()[:1]).values():
                advice = "check the spelling"
                if self._plan.job_types and "" not in self._plan.job_types and not job.job_type:
                    advice = NO_TYPE_ADVICE.format(self._plan.job_types[0])
                log.warning(
                    "pgbaton: no job has the job_type %s and tags %s, but job %s has %s and %s: %s",
                    " or ".join(map(quoted, self._plan.job_types or [job.job_type])),
                    *(list(self._plan.tags), job.job_id, quoted(job.job_type), job.job_tags),
                    advice,
                )
