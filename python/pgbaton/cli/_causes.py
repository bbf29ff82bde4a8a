"""Shows why a job waits, with the commands that help."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime

from pgbaton._util.text import printable
from pgbaton.cli._actions import command_of
from pgbaton.cli._text import duration, one_line, when
lazy from pgbaton.models import WaitCause

EVENTS = {"failed", "finished", "expired", "missed deadline"}
"""The kinds whose `since` is when something happened, and not the start of a wait."""
ERROR_WIDTH = 300


def cause_lines(causes: Sequence[WaitCause]) -> Iterator[str]:
    """A headline for each cause, and below it the error, the advice and the commands."""
    for cause in causes:
        yield printable(f"{cause.headline}{_times(cause)}.")
        if cause.error:
            yield f"  Error: {one_line(cause.error, ERROR_WIDTH)}"
        if cause.advice:
            yield f"  {printable(cause.advice)}"
        others = cause.alternatives
        commands = [
            command_of(cause.action, cause.arguments),
            *(
                command_of(other["action"], other["arguments"])
                for other in (json.loads(others) if isinstance(others, str) else others)
            ),
        ]
        if cause.action is not None:
            yield "  " + " or ".join(filter(None, commands))


def _times(cause: WaitCause) -> str:
    now = datetime.now(UTC)
    parts = []
    if cause.since is not None and cause.kind in EVENTS:
        parts.append(when(cause.since, now))
    elif cause.since is not None and cause.since <= now:
        parts.append(f"for {duration(now - cause.since)}")
    if cause.until is not None and cause.until > now:
        parts.append(f"{duration(cause.until - now)} left")
    return f" ({', '.join(parts)})" if parts else ""
