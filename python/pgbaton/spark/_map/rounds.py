"""Sends rows and runs their jobs in turns, until no row needs a further step."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from pyspark.sql import DataFrame

from pgbaton.spark._map.messages import Messages
from pgbaton.spark._map.survey import AGAIN, Counts, Survey
from pgbaton.spark._work.row_work import RowWork

MOST_SENDS = 5
"""Of one row in one call, since concurrent calls could overtake each other for ever."""


@dataclass(frozen=True)
class Rounds:
    """The survey has been taken, and the live jobs of its rows have the tag."""

    survey: Survey
    work: RowWork
    messages: Messages
    tag: str
    shares_keys: bool
    """Whether new jobs may wait behind those of rows that are not in the input."""

    def run(
        self,
        send_rows: Callable[[DataFrame], object],
        send_removals: Callable[[DataFrame], object],
        retry_failed: Callable[[], object] | None,
    ) -> Counts:
        survey, counts, rounds = self.survey, self.survey.counts, 0
        has_work = counts.live > counts.outdated + (0 if retry_failed else counts.dead_letters)
        while True:
            has_sent = bool(counts.sending.total())
            survey.send(send_rows, send_removals)
            # After sending, so that a crash cannot leave a row with neither job.
            has_skipped = bool(survey.skip_outdated())
            if not (has_work or has_sent or has_skipped):
                return counts
            rounds += 1
            survey.steps = AGAIN if rounds < MOST_SENDS else ()
            if has_sent and self.shares_keys:
                survey.take()
                survey.take_up()
            if retry_failed and rounds == 1:
                retry_failed()
            self.work.run([self.tag])
            counts = survey.take()
            if self.work.ended_by:
                return counts
            self.messages.again(counts)
            has_work = bool(survey.take_up())  # a concurrent call may have set them aside
