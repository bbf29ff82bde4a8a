"""Warnings about keys that may not behave as the user expects."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress

import psycopg

from pgbaton._client import ignored_keys as _ignored_keys
from pgbaton.cli._text import one_line
from pgbaton.client import Client
from pgbaton.errors import NotPermitted, UnknownQueue
from pgbaton.models import ListedJob

SAMPLE = 100
"""How many recent jobs are read for a note."""


class FileNames:
    """Statistics about the keys or the tenants of a file, in constant memory."""

    def __init__(self, what: str, consequence: str) -> None:
        self.has_any = False
        self._what = what
        self._consequence = consequence
        self._spaced = 0
        self._first = (0, "")

    def add(self, line: int, name: object) -> None:
        self.has_any |= name is not None
        if isinstance(name, str) and name != name.strip():
            self._first = self._first if self._spaced else (line, name)
            self._spaced += 1

    def notes(self) -> Iterator[str]:
        if self._spaced:
            (line, name), what = self._first, self._what
            more = f" ({self._spaced:,} jobs have such {what}s)" if self._spaced > 1 else ""
            yield (
                f"line {line:,}: the {what} has spaces around it, so it {self._consequence} the"
                f" {what} {one_line(name.strip())!r}{more}; remove the spaces if they are the same"
            )


def ignored_keys(client: Client, jobs_of: Callable[[str], list[ListedJob]]) -> Iterator[str]:
    """A warning for each queue that ignores keys although its recent jobs have some."""
    with suppress(psycopg.errors.UndefinedFunction, psycopg.errors.InsufficientPrivilege):
        for queue in client.granted_queues():
            with suppress(UnknownQueue, NotPermitted):  # it was dropped or revoked meanwhile
                if client.ignores_keys(queue) and _has_keys(jobs_of(queue)):
                    yield _ignored_keys.warning(queue)


def kept_for_keys(client: Client, queue: str | None) -> str:
    """The end of a purge's message about dead letters that it kept; empty if it kept none."""
    kept = sum(job.holds_key for job in client.list_dead_jobs(queue, SAMPLE))
    if not kept:
        return ""
    count = f"{kept} or more" if kept == SAMPLE else kept
    return (
        f"; {count} kept, because they hold keys. Use `pgbaton job retry` or `pgbaton job skip`,"
        " or pass --force to purge them and unblock their keys"
    )


def recent_jobs(client: Client, queue: str) -> list[ListedJob]:
    return client.list_jobs(client.find_jobs({"queue": queue}, SAMPLE).job_ids)


def _has_keys(jobs: list[ListedJob]) -> bool:
    return any(job.singleton_key is not None for job in jobs)
