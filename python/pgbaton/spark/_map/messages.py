"""What a call tells its user before and after the work."""

from __future__ import annotations

import logging
import sys
import time
from collections.abc import Mapping, Sequence

from pgbaton._util.safe_log import SafeLog
from pgbaton._util.text import printable, quoted
from pgbaton.spark._map.backlog import Backlog
from pgbaton.spark._map.input_rows import InputRows
from pgbaton.spark._map.steps import (
    EDITED,
    FORGOTTEN,
    NEW,
    OVERTAKEN,
    UNFINISHED,
    UNUSABLE,
    WAITING,
)
from pgbaton.spark._map.survey import Counts
from pgbaton.spark._remaining import duration_text, excerpt
from pgbaton.spark._work.row_work import RowWork

REASONS = {
    EDITED: "edited",
    FORGOTTEN: "to run again since their answer has expired or was deleted",
    OVERTAKEN: "to run again since earlier values ran after them",
    UNUSABLE: "to run again since their answer is missing or does not fit",
}
WRONG_SCHEMA = (
    "none of the stored results fits result_schema. Correct the schema and repeat the call, which"
    " runs no row again. To replace all of these results, use a new queue"
)
log = SafeLog(logging.getLogger("pgbaton.spark"))


class Messages:
    """Lines on stderr, like the progress. What needs the user's action is logged as a warning."""

    def __init__(self, queue: str) -> None:
        self._title = f"map_rows {queue!r}"
        self._started = time.monotonic()
        self._reused = 0

    def before(
        self, counts: Counts, backlog: Backlog, rows: InputRows, retries: bool, edit: str | None
    ) -> None:
        states = counts.states.copy()
        self._reused = states.pop("completed", 0)
        parts = [f"{counts.sending[NEW]:,} new", f"{self._reused:,} already answered"]
        parts.append(f"{counts.left:,} left by earlier calls")
        del states[UNFINISHED], states[WAITING]
        states["set aside"] = rows.set_aside
        retried = counts.dead_letters if retries else 0
        failed = {
            "failed and retried": retried,
            "failed earlier": states.pop("failed", 0) - retried - counts.unusable,
            "whose stored result is missing or does not fit": counts.unusable,
        }
        again = {REASONS[step]: counts.sending[step] for step in REASONS}
        size = _size(counts, rows.set_aside, rows.duplicates)
        line = f"{size}: {', '.join(parts + _listed(again | failed | states))}"
        if edit:
            line += f"\n  an edited row differs in {edit}"
        if backlog.others:
            line += (
                f"\n  it also runs {_many(backlog.others, 'row')} that earlier calls left in the"
                " queue, and that are not in this input"
            )
        self._print(line)
        if rows.unordered:
            self.warn(
                f"order_by is null in {_many(rows.unordered[0], 'row')} of keys that have several,"
                f" such as {quoted(rows.unordered[1])}, so they may run out of order. A cast"
                " gives null for text that it cannot read. If the nulls are meant, fill them in"
            )

    def again(self, counts: Counts) -> None:
        for step, rows in counts.sending.items():
            self._reused = max(0, self._reused - rows)
            why = "whose answers were deleted meanwhile"
            if step == OVERTAKEN:
                why = "since earlier values ran after them"
            self._print(f"running {_many(rows, 'row')} again, {why}")

    def after(
        self,
        counts: Counts,
        rows: InputRows,
        causes: Sequence[tuple[str, str, int]],
        budget: RowWork,
    ) -> None:
        states = counts.states.copy()
        states["set aside"] = rows.set_aside
        states["gone"] += counts.sending.total()
        completed = states.pop("completed", 0)
        calls = f"{'at least ' * budget.has_losses}{_many(budget.calls, 'handler call')}"
        lines = [
            f"{duration_text(time.monotonic() - self._started)}, {calls},"
            f" {_many(min(self._reused, completed), 'answer')} reused;"
            f" {_size(counts, rows.set_aside)}:"
            f" {', '.join([f'{completed:,} completed', *_listed(states)])}",
            *(f"{number:,} {state}: {excerpt(error)}" for state, error, number in causes),
        ]
        retried = sorted(budget.errors, key=lambda each: -each.retries)[:3]
        lines += [
            f"{_many(each.retries, 'attempt')} retried after: {excerpt(each.message)}"
            for each in retried
            if each.retries
        ]
        lines += [_many(budget.snoozes, "snooze")] * bool(budget.snoozes)
        lines += budget.waiting_for if counts.left and budget.ended_by != "max_calls" else []
        self._print("\n  ".join(lines))
        if counts.left and budget.ended_by == "max_calls":
            self.warn(f"stopped at max_calls={budget.max_calls:,}. Repeat the call to go on")
        elif counts.left and budget.ended_by == "stall":
            stall = duration_text(budget.stall_timeout.total_seconds())
            self.warn(f"stopped, since no row has finished for {stall}. Repeat the call to go on")
        elif counts.left and budget.ended_by == "timeout":
            self.warn("stopped at its timeout. Repeat the call to go on")
        if rows.set_aside:
            self.warn(
                f"{_many(rows.set_aside, 'row')} cannot be stored and came back as failed, such as"
                f" {rows.first_aside}"
            )
        if counts.has_wrong_schema:
            self.warn(WRONG_SCHEMA)
        if states["gone"]:
            self.warn(
                f"the answers of {_many(states['gone'], 'row')} are gone. Repeat the call to run"
                " them again. If the call took longer than the queue's retention, raise that first"
            )

    def without_results(self, rows: int) -> None:
        self.warn(
            f"{_many(rows, 'row')} completed without a result: the handler returned None or only"
            " nulls, or left them out of its list. To run them again, pass strict_results=True and"
            " retry_failed=True"
        )

    def _print(self, text: str) -> None:
        print(f"pgbaton: {self._title}: {text}", file=sys.stderr, flush=True)

    def warn(self, text: str) -> None:
        log.warning("pgbaton: %s: %s", self._title, printable(text))


def _size(counts: Counts, set_aside: int, duplicates: int = 0) -> str:
    rows = _many(counts.sending.total() + counts.states.total() + set_aside, "row")
    return f"{rows} and {_many(duplicates, 'duplicate')}" if duplicates else rows


def _listed(counts: Mapping[str, int]) -> list[str]:
    return [f"{rows:,} {name}" for name, rows in counts.items() if rows]


def _many(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'s' * (number != 1)}"
