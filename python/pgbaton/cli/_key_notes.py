"""Warnings about keys that may not behave as the user expects."""

from __future__ import annotations

from collections.abc import Iterator

from pgbaton.cli._text import one_line
from pgbaton.client import Client

SAMPLE = 100
"""How many recent jobs are read for a note."""


class FileNames:
    """Statistics about the keys or the tenants of a file, in constant memory."""

    def __init__(self, what: str, consequence: str) -> None:
        self._what = what
        self._consequence = consequence
        self._spaced = 0
        self._first = (0, "")

    def add(self, line: int, name: object) -> None:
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
