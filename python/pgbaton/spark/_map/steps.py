"""On the executors: finds the job of each row, and the step that the row needs.

A call must not pay for an answer twice, and must not give a row the answer to other values. So it
first matches each row with a job, by its id and its values. That job then decides:

    The row's job                     Step        The row's state
    has other values                  CHANGED or BLOCKED, which refuse the call, or EDITED
    is unknown                        NEW
    has expired or was erased         FORGOTTEN
    was overtaken by an earlier job   OVERTAKEN
    has completed                     none        completed
    has completed without an answer   UNUSABLE*   EMPTY or MISFIT
    is live                           RENEW**     DEAD_LETTER, WAITING or UNFINISHED
    has ended otherwise               none        that of the job

    * with retry_failed    ** if its id is old
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from pyspark.sql.types import ArrayType, LongType, StructType

from pgbaton.spark._compat import arrow_schema_of
from pgbaton.spark._errors import refusals
from pgbaton.spark._map.changes import Changes, Values, blocking_jobs
from pgbaton.spark._map.ids import edited_id, next_id
from pgbaton.spark._map.known_jobs import Connection, Job, KnownJobs
from pgbaton.spark._work.values.worker import ResultCheck

if TYPE_CHECKING:
    import pyarrow as pa

type OnChangedRow = Literal["fail", "keep", "rerun", "sync"]
SENDING = ("new", "edited", "forgotten", "overtaken", "unusable")
"""The steps that enqueue the row, named for the reason."""
NEW, EDITED, FORGOTTEN, OVERTAKEN, UNUSABLE = SENDING
RENEW, CHANGED, BLOCKED = "renew", "changed", "blocked"
"""The last two refuse the call."""
DEAD_LETTER, EMPTY, MISFIT = FAILED = ("dead letter", "empty", "misfit")
"""The states that the user sees as failed, besides that of a skipped job."""
WAITING, UNFINISHED = "waiting", "unfinished"
"""A row behind another one of its key, and any other that may still run."""
FOUND = (
    StructType()
    .add("id", "string")
    .add("dedup", "string")  # that of the job, which is another one for an edited row
    .add("job", "long")
    .add("outdated", ArrayType(LongType()))  # the dead letters with earlier values of the row
    .add("step", "string")
    .add("rounds", "integer")
    .add("state", "string")
    .add("has_result", "boolean")
    .add("error", "string")
    .add("cause", "string")  # equal for errors that differ only in their numbers and values
)
MOST_RESULTS = 500
"""At once, since each may be large."""
VARYING = re.compile(r"\. It was .*|\w*\d\w*", re.DOTALL)


@dataclass(slots=True)
class Match:
    """A row and its job."""

    id: str
    dedup: str
    job: Job
    change: tuple[str, str] | None = None
    """The step for a row that has changed, and what differs."""
    outdated: list[int] = field(default_factory=list)
    is_overtaken: bool = False


class Verdict(NamedTuple):
    """The columns of FOUND from `step` to `error`."""

    step: str | None
    rounds: int
    """How often this call has sent the row or waited for it, with this step."""
    state: str | None = None
    has_result: bool = False
    error: str | None = None
    """Or what has changed."""


@dataclass(frozen=True)
class StepFinder:
    """Takes rows with id, dedup and rounds, and for a comparison also with their `Values`."""

    jobs: KnownJobs
    changes: Changes | None
    on_changed_row: OnChangedRow
    check_result: ResultCheck | None
    retries_unusable: bool

    @property
    def runs_edits(self) -> bool:
        return self.on_changed_row in ("rerun", "sync")

    def __call__(self, batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
        import pyarrow as pa

        from pgbaton.spark._write.columns import chunks

        schema = arrow_schema_of(FOUND)
        with refusals(), self.jobs.target.connect() as connection:
            for chunk in chunks(batches):
                size = MOST_RESULTS if self.check_result else chunk.num_rows
                for start in range(0, chunk.num_rows, size):
                    with connection.transaction():
                        connection.execute("set local jit = off")
                        found = self._find(connection, chunk.slice(start, size).to_pydict())
                    yield pa.record_batch(list(map(list, zip(*found, strict=True))), schema=schema)

    def _find(self, connection: Connection, rows: dict[str, list[Any]]) -> list[tuple[Any, ...]]:
        is_sync = self.on_changed_row == "sync"
        matches = (self._match_latest if is_sync else self._match)(connection, rows)
        values: list[Values] = []
        if self.changes is not None:
            values = list(map(Values, rows["payload"], rows["key"], rows["tag"], strict=True))
            self._compare(connection, self.changes, matches, values)
        found = []
        for n, (match, rounds) in enumerate(zip(matches, rows["rounds"], strict=True)):
            verdict = self._judge(match, rounds)
            dedup, job = match.dedup, match.job.id
            if is_sync and verdict.step in SENDING and job is not None:
                # The latest job keeps its id, or a crash could make an earlier one the latest.
                text = self.changes.text_of(values[n]) if self.changes else dedup
                dedup, job = next_id(match.id, text, job), None
            cause = verdict.error and VARYING.sub("#", verdict.error)
            found.append((match.id, dedup, job, match.outdated, *verdict, cause))
        return found

    def _match(self, connection: Connection, rows: dict[str, list[Any]]) -> list[Match]:
        jobs = self.jobs.look_up(connection, rows["dedup"], self.check_result is not None)
        return list(map(Match, rows["id"], rows["dedup"], jobs, strict=True))

    def _match_latest(self, connection: Connection, rows: dict[str, list[Any]]) -> list[Match]:
        """Without values to compare, a row keeps its job, even if another call has sent a later."""
        latest = self.jobs.latest(connection, rows["id"])
        if self.changes is not None:
            rows = rows | {"dedup": [each.dedup for each in latest]}
        matches = self._match(connection, rows)
        for match, each in zip(matches, latest, strict=True):
            if match.dedup == each.dedup:
                match.is_overtaken, match.outdated = each.is_overtaken, each.dead_letters
        return matches

    def _compare(
        self, connection: Connection, changes: Changes, matches: list[Match], values: list[Values]
    ) -> None:
        """Notes what has changed in each row, and applies on_changed_row."""
        kept = {
            each.job.id: n for n, each in enumerate(matches) if each.job.id and each.job.is_kept
        }
        changed = changes.find(connection, {job: values[n] for job, n in kept.items()})
        for job, what in changed.items():
            match = matches[kept[job]]
            match.change = EDITED if self.on_changed_row == "sync" else CHANGED, what
            if self.on_changed_row == "sync" and match.job.is_dead_letter:
                match.outdated.append(job)
        if self.on_changed_row == "rerun":
            # The job of the first values may be forgotten before that of later ones.
            later = {
                edited_id(match.id, changes.text_of(own)): match
                for match, own in zip(matches, values, strict=True)
                if match.change or not match.job.is_kept
            }
            self._match_edits(connection, later, blocking_jobs(connection, list(changed)))

    def _match_edits(
        self, connection: Connection, by_edited_id: dict[str, Match], blocking: set[int]
    ) -> None:
        """Gives rows the job of their present values, or an id for one."""
        jobs = self.jobs.look_up(connection, list(by_edited_id), self.check_result is not None)
        for (dedup, match), job in zip(by_edited_id.items(), jobs, strict=True):
            if job.is_kept:
                match.dedup, match.job, match.change = dedup, job, None
            elif match.change and match.job.id in blocking:
                match.change = BLOCKED, match.change[1]
            elif match.change:
                if match.job.id and match.job.is_dead_letter:
                    match.outdated = [match.job.id]
                match.dedup, match.job, match.change = dedup, job, (EDITED, match.change[1])

    def _judge(self, match: Match, rounds: int) -> Verdict:
        """The table at the top of this file. `rounds` keeps a call from sending a row for ever."""
        job = match.job
        is_first_look, may_send_again = rounds == 0, rounds <= 1

        if match.change is not None:
            step, difference = match.change
            return Verdict(step, rounds + 1, error=difference)
        if not job.is_kept and is_first_look:
            return Verdict(NEW if job.id is None else FORGOTTEN, 1)
        # An answer that has expired during the call is not sent again: it would be lost again.
        if job.is_erased and may_send_again:
            return Verdict(FORGOTTEN, rounds + 1)
        if match.is_overtaken and may_send_again:
            return Verdict(OVERTAKEN, rounds + 1)

        if job.state == "completed":
            fault = self.check_result(job.result) if self.check_result else None
            if fault is None:
                return Verdict(None, rounds, "completed", job.has_result)
            state = MISFIT if job.has_result else EMPTY
            if self.retries_unusable and is_first_look:
                return Verdict(UNUSABLE, 1, state, error=fault)
            return Verdict(None, rounds, state, error=fault)
        if job.is_live:
            state = {"failed": DEAD_LETTER, "waiting": WAITING}.get(job.state or "", UNFINISHED)
            return Verdict(RENEW if job.is_old else None, max(rounds, 1), state, error=job.error)
        return Verdict(None, rounds, job.state, error=job.error)
