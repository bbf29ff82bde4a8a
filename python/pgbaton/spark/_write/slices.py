"""Commits a write slice by slice, after spark_commit has cut it."""

from __future__ import annotations

import time
from contextlib import closing
from dataclasses import dataclass, field, replace
from typing import Any

import psycopg

from pgbaton.spark._errors import is_transient
from pgbaton.spark._write.protocol import NO_TIME_LIMITS, Commit, Counts

# Small enough to take well under a second, even if each row has a new key and a dedup id.
SLICE_ROWS = 2000
# A slice that waits for one key holds locks on others. After this long it releases them, and pauses
# for the same time.
LOCK_WAIT_MS = 500
COMMIT_SLICE = (
    "select inserted, deduped, enqueued, done from pgbaton.spark_commit_slice(%s, %s, %s, %s)"
)
LOCK_TIMEOUT = "select setting::integer from pg_settings where name = 'lock_timeout'"


def commit_slices(commit: Commit, cut: Counts) -> Counts:
    """What all slices did; `cut` is what spark_commit returned. Reconnects while it progresses."""
    progress, failed_at = _Progress(commit), 0
    while not progress.is_done:
        try:
            with closing(commit.write.target.connect()) as connection:
                progress.finish(connection)
        except psycopg.Error as error:
            is_stopped = error.sqlstate in ("55P03", "57014")  # lock_timeout, or cancelled
            if is_stopped or not is_transient(error) or progress.slice == failed_at:
                raise
            failed_at = progress.slice
    inserted = sum(jobs for jobs, _ in progress.counts.values())
    deduped = sum(duplicates for _, duplicates in progress.counts.values())
    already = max(cut.already, progress.enqueued - inserted)
    return replace(cut, inserted=inserted, deduped=deduped, already=already)


@dataclass
class _Progress:
    commit: Commit
    slice: int = 1
    counts: dict[int, tuple[int, int]] = field(default_factory=dict)  # inserted and deduped
    enqueued: int = 0
    is_done: bool = False

    def finish(self, connection: psycopg.Connection[Any]) -> None:
        """Retries a slice that waits for a lock, until the session's own lock_timeout is spent."""
        with connection.transaction():
            [(patience_ms,)] = connection.execute(LOCK_TIMEOUT)
        since = time.monotonic()
        while not self.is_done:
            try:
                self._commit_next(connection)
                since = time.monotonic()
            except psycopg.errors.LockNotAvailable:
                if 0 < patience_ms <= (time.monotonic() - since) * 1000:
                    raise
                time.sleep(LOCK_WAIT_MS / 1000)

    def _commit_next(self, connection: psycopg.Connection[Any]) -> None:
        write = self.commit.write
        with connection.transaction():
            connection.execute(NO_TIME_LIMITS)
            connection.execute("select set_config('lock_timeout', %s, true)", [str(LOCK_WAIT_MS)])
            [(inserted, deduped, self.enqueued, is_done)] = connection.execute(
                COMMIT_SLICE, [self.commit.run_id, write.queue, write.write_id, self.slice]
            )
            # If only the reply to COMMIT is lost, the repeat adds nothing and these counts hold.
            if inserted or deduped:
                self.counts[self.slice] = (inserted, deduped)
        self.slice, self.is_done = self.slice + 1, is_done
