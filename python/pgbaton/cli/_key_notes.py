"""The note of a purge about dead letters that hold keys."""

from __future__ import annotations

from pgbaton.client import Client

SAMPLE = 100
"""How many recent jobs are read for a note."""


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
