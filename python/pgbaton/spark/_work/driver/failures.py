"""Counts the failed attempts of a call of `process`, and logs each cause once."""

from __future__ import annotations

import logging
import re
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace

from pgbaton._util.log_filter import Block
from pgbaton._util.safe_log import SafeLog
from pgbaton._util.text import quoted
from pgbaton.models import FailedAttempts
from pgbaton.spark._errors import advice_for
from pgbaton.spark._work.driver.database import Database

RECOUNT_SECONDS = 30.0
"""Attempts are read again for at least this long, since they commit out of order."""
MOST_CAUSES = 1000
MOST_LOGGED_PER_PLACE = 20
FRAME = re.compile(r'^[ |]+File ".*", (line \d+, in .*)', re.MULTILINE)
RAISED_FAIL = re.compile(r"^(pgbaton[\w.]*\.)?Fail\b", re.MULTILINE)
log = SafeLog(logging.getLogger("pgbaton.spark"))


class Failures:
    """They are read from the database, so they outlast a lost task."""

    def __init__(self, databases: Sequence[Database], is_brief: bool = False) -> None:
        """`is_brief`: logs one traceback for each line of code, and none for a Fail."""
        self.retries = 0
        self.causes: list[FailedAttempts] = []
        """The most frequent first."""
        self.mistakes: set[tuple[int, str]] = set()
        """The jobs with an error that waiting will not cure, and the attempt if each counts."""
        self._databases = databases
        self._is_brief = is_brief
        self._started = time.monotonic()
        self._settled: list[FailedAttempts] = []
        self._settled_retries = self._settled_final = self._final = 0
        self._settled_until = 0.0
        self._logged: set[str] = set()
        self._places: Counter[tuple[str, ...]] = Counter()

    @property
    def attempts(self) -> int:
        """All that failed."""
        return self.retries + self._final

    @property
    def hopeless_jobs(self) -> int:
        """Those that failed permanently, or those with a mistake. A job may be among both."""
        return max(self._final, len(self.mistakes))

    def refresh(self) -> None:
        until = time.monotonic() - self._started - RECOUNT_SECONDS
        if until > self._settled_until + RECOUNT_SECONDS:
            rows = self._read(until)
            self._settled, self._settled_until = _merged([*self._settled, *rows]), until
            self._settled_retries += sum(row.retries for row in rows)
            self._settled_final += sum(row.attempts - row.retries for row in rows)
        rows = self._read(None)
        self._final = self._settled_final + sum(row.attempts - row.retries for row in rows)
        self.retries = self._settled_retries + sum(row.retries for row in rows)
        self.causes = _merged([*self._settled, *rows])

    def add_retry(self, job_id: int, message: str) -> None:
        """Counts an attempt that the database has no error for, from the next refresh on."""
        row = FailedAttempts(message, 1, 1, job_id, message, None)
        self._settled = _merged([*self._settled, row])
        self._settled_retries += 1

    def _read(self, until: float | None) -> list[FailedAttempts]:
        rows = []
        for database in self._databases:
            for queue, row in database.failed_attempts(self._settled_until, until):
                self._log(queue, row)
                rows.append(row)
        return rows

    def _log(self, queue: str, row: FailedAttempts) -> None:
        """Messages that quote a job's data all differ, so each line of code gets only a few."""
        place = tuple(dict.fromkeys(FRAME.findall(row.stack or "")))
        if row.cause in self._logged or self._places[place] >= MOST_LOGGED_PER_PLACE:
            return
        self._logged.add(row.cause)
        self._places[place] += 1
        stack = row.stack or ""
        if self._is_brief and (self._places[place] > 1 or RAISED_FAIL.search(stack)):
            stack = ""
        details = f"\n{stack}".rstrip() + advice_for(row.message)
        if self._places[place] == MOST_LOGGED_PER_PLACE:
            details += "\nFurther errors from this place are counted, but not logged."
        log.warning(
            "pgbaton: an attempt of job %s in queue %s failed: %s%s",
            *(row.job_id, quoted(queue), row.message, Block(details)),
            extra={"pgbaton_event": "failed", "job_id": row.job_id, "queue": queue},
        )


def _merged(rows: Iterable[FailedAttempts]) -> list[FailedAttempts]:
    causes: dict[str, FailedAttempts] = {}
    for row in rows:
        if (first := causes.setdefault(row.cause, row)) is not row:
            attempts, retries = first.attempts + row.attempts, first.retries + row.retries
            causes[row.cause] = replace(first, attempts=attempts, retries=retries)
    return sorted(causes.values(), key=lambda row: -row.attempts)[:MOST_CAUSES]
