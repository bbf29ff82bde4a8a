"""On the driver: what the queue knows of the input, and the enqueueing of the other rows."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

import psycopg
from pyspark.sql import DataFrame
from pyspark.sql import functions as F

from pgbaton._util.text import quoted
from pgbaton.spark._errors import refusals, refused_row
from pgbaton.spark._map.bad_rows import storable
from pgbaton.spark._map.columns import DEDUP, ID, KEY, POSITION, job_values
from pgbaton.spark._map.input_rows import InputRows
from pgbaton.spark._map.known_jobs import KnownJobs
from pgbaton.spark._map.steps import (
    BLOCKED,
    CHANGED,
    DEAD_LETTER,
    EDITED,
    EMPTY,
    FAILED,
    FOUND,
    MISFIT,
    NEW,
    RENEW,
    SENDING,
    UNFINISHED,
    WAITING,
    StepFinder,
)

if TYPE_CHECKING:
    import pyarrow as pa

FEWEST_ROWS_A_TASK = 2000
MOST_CAUSES = 5
FEW_MISFITS = 9


@dataclass
class Counts:
    """Each distinct row counts in one of `sending` and `states`."""

    sending: Counter[str] = field(default_factory=Counter)
    """The rows to enqueue, by the reason."""
    states: Counter[str] = field(default_factory=Counter)
    dead_letters: int = 0
    """Of the failed ones: those that `retry_jobs` retries."""
    unusable: int = 0
    """Of the failed ones: those whose stored result is missing or does not fit."""
    misfits: int = 0
    """The rows whose stored result does not fit, whether or not they run again."""
    outdated: int = 0
    """The dead letters of edited rows, to skip."""
    without_result: int = 0
    """Of the completed ones."""
    id_updates: int = 0
    """The ids to forget or renew."""

    @property
    def left(self) -> int:
        """The rows whose jobs may still run."""
        return self.states[UNFINISHED] + self.states[WAITING]

    @property
    def has_wrong_schema(self) -> bool:
        """Whether no stored result fits, in more rows than could be a few bad ones."""
        return self.misfits > FEW_MISFITS and not self.states["completed"]


class Survey:
    """Keeps a row of `FOUND` for each id on the executors."""

    def __init__(self, rows: InputRows, finder: StepFinder, partitions: int) -> None:
        self.counts = Counts()
        self._rows = rows
        self._finder = finder
        self._partitions = partitions
        self._found: DataFrame | None = None
        self._source: DataFrame | None = None
        self._has_sent = False

    def take(self, has_queue: bool = True) -> Counts:
        """Looks at the rows' jobs as they are now.

        Raises:
            ValueError: the queue knows an id with other values.
        """
        if has_queue:
            self._rows.use(self._take)
        else:
            self._source = self._rows.use(lambda frame: frame)
            self.counts = Counts(Counter({NEW: self._rows.ids}))
        return self.counts

    def prepare(self) -> int:
        """Frees and renews ids. Skips the dead letters of edited rows, and returns how many."""

        def update(frame: DataFrame) -> int:
            has_work = "(step is not null and job is not null) or size(outdated) > 0"
            updates = partial(_update_jobs, self._finder.jobs)
            skipped = self.found(frame).where(has_work).mapInArrow(updates, "n long")
            return sum(row.n for row in skipped.collect())

        return self._rows.use(update) if self.counts.id_updates or self.counts.outdated else 0

    def send(self, enqueue: Callable[[DataFrame], object]) -> None:
        """Enqueues the rows that need a job, in their order. It stores nothing for the others."""
        while not self._rows.use(partial(self._send, enqueue)):
            pass  # a row was set aside
        self._has_sent = True

    def causes(self) -> list[tuple[str, str, int]]:
        """The state, an example and the number of rows for the commonest errors."""

        def commonest(frame: DataFrame) -> list[tuple[str, str, int]]:
            groups = self.found(frame).where("cause is not null").groupBy("state", "cause")
            causes = groups.agg(F.min("error").alias("error"), F.count("*").alias("n"))
            top = causes.orderBy(F.desc("n"), "error").limit(MOST_CAUSES).collect()
            return [(_name(row.state), row.error, row.n) for row in top]

        return self._rows.use(commonest)

    def edit(self) -> str | None:
        """What differs in one of the edited rows."""

        def first(frame: DataFrame) -> str | None:
            edited = self.found(frame).where(F.col("step") == EDITED).take(1)
            return edited[0].error if edited else None

        return self._rows.use(first) if self.counts.sending[EDITED] else None

    def found(self, frame: DataFrame) -> DataFrame:
        """That of the last look, or of a new one if the rows were lost since."""
        if self._found is None or frame is not self._source:
            self._take(frame)
        assert self._found is not None
        return self._found

    def _take(self, frame: DataFrame) -> None:
        finder, is_same = self._finder, frame is self._source
        if self._found is not None and is_same:
            frame.count()  # executors may have been lost meanwhile
            asked = self._found.select("id", "dedup", "rounds")
            finder = replace(finder, changes=None)
        else:
            if self._has_sent and (is_same or not finder.runs_edits):
                finder = replace(finder, changes=None)
            asked = self._asked(frame, with_values=finder.changes is not None)
        found = asked.mapInArrow(finder, FOUND).localCheckpoint()
        self.counts = self._count(found)
        self._found, self._source = found, frame

    def _asked(self, frame: DataFrame, with_values: bool) -> DataFrame:
        columns = [f"{ID} as id", f"{ID} as dedup", f"{int(self._has_sent)} as rounds"]
        if with_values:
            columns += [f"{value} as {name}" for name, value in job_values(frame).items()]
        tasks = max(1, min(self._partitions, self._rows.ids // FEWEST_ROWS_A_TASK))
        asked = storable(frame).selectExpr(*columns).repartition(tasks, "id")
        return asked.dropDuplicates(["id"]) if self._rows.duplicates else asked

    def _count(self, found: DataFrame) -> Counts:
        counts, refused = Counts(), []
        kinds = found.groupBy("step", "state", "has_result", F.col("job").isNotNull())
        counted = kinds.agg(F.count("*"), F.sum(F.size("outdated"))).collect()
        for step, state, has_result, has_job, rows, outdated in counted:
            if step in (CHANGED, BLOCKED):
                refused.append((step, rows))
            elif step in SENDING:
                counts.sending[step] += rows
            else:
                counts.states[_name(state)] += rows
                counts.unusable += rows * (state in (EMPTY, MISFIT))
            counts.dead_letters += rows * (state == DEAD_LETTER)
            counts.misfits += rows * (state == MISFIT)
            counts.outdated += outdated
            counts.without_result += rows * (state == "completed" and not has_result)
            counts.id_updates += rows * (step == RENEW or (step in SENDING and has_job))
        for step, rows in refused:
            [row] = found.where(F.col("step") == step).orderBy("job").take(1)
            raise ValueError(_refusal(self._finder.jobs.queue, row.asDict(), rows))
        return counts

    def _send(self, enqueue: Callable[[DataFrame], object], frame: DataFrame) -> bool:
        """False if the database refused a row, which is now set aside. Nothing was sent then."""
        if frame is not self._source:
            self._take(frame)
        counts, is_sent = self.counts, F.col("step").isin(*SENDING)
        if not counts.sending.total():
            return True
        sent = storable(frame).withColumn(DEDUP, F.col(ID))
        is_all_new = counts.sending[NEW] == self._rows.ids and not self._has_sent
        if not is_all_new:
            chosen = self.found(frame).where(is_sent).selectExpr(f"id as {ID}", f"dedup as {DEDUP}")
            # A broadcast would pass through the driver.
            sent = frame.join(chosen.hint("merge"), ID)
        if KEY not in frame.columns and (self._rows.set_aside or not is_all_new):
            sent = sent.sort(POSITION)
        try:
            enqueue(sent)
        except psycopg.Error as error:
            if (refused := refused_row(error)) is None:
                raise
            self._rows.refuse(sent.where(F.col(DEDUP) == refused.dedup_id), refused.refusal)
            return False
        return True


def _name(state: str | None) -> str:
    return "failed" if state in FAILED else state or "gone"


def _update_jobs(jobs: KnownJobs, batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
    """Each call commits alone, so that the ids are locked in one order."""
    import pyarrow as pa

    with refusals(), jobs.target.connect() as connection:
        for batch in batches:
            rows = batch.to_pylist()
            sent = [row for row in rows if row["step"] in SENDING and row["job"]]
            with connection.transaction():
                jobs.forget(connection, [r["dedup"] for r in sent], [r["job"] for r in sent])
            with connection.transaction():
                jobs.renew(connection, [row["dedup"] for row in rows if row["step"] == RENEW])
            skipped = sum(jobs.skip(connection, job) for row in rows for job in row["outdated"])
            yield pa.record_batch([[skipped]], names=["n"])


def _refusal(queue: str, row: dict[str, object], rows: int) -> str:
    others = f", like {rows - 1:,} more" if rows > 1 else ""
    correction = f"`pgbaton job retry {row['job']} --new-payload JSON`"
    found = (
        f'queue "{queue}" knows the id {quoted(row["id"])} with other values{others}. It differs'
        f" in {row['error']}; see `pgbaton job show {row['job']}`."
    )
    if row["step"] == BLOCKED:
        return (
            f"{found} That job has failed and holds up its key, so the edited row could not run."
            f" To run it in the job's place, first run {correction}. To run it after the other rows"
            f" of its key, run `pgbaton job skip {row['job']}`"
        )
    return (
        f'{found} Pass on_changed_row="sync" if the handler has effects, as on a CRM, and must see'
        ' each change; "rerun" if it only computes an answer, as a model does, so that a value that'
        ' returns is not paid for again; or "keep" to keep the first values and their answer. A new'
        " column that the handler does not need can stay out of payload. To correct a row that"
        f" failed, first run {correction}"
    )
