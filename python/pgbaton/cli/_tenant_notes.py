"""Warnings about tenants in queues that have not opted in."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

import psycopg

from pgbaton._client.ignored_tenants import warning
from pgbaton._tenants import tenant_of
from pgbaton.cli._errors import say
from pgbaton.cli._key_notes import SAMPLE
from pgbaton.client import Client
from pgbaton.errors import NotPermitted, UnknownQueue


def note_if_ignored(client: Client, queue: str) -> None:
    with suppress(psycopg.Error):  # the job is enqueued, so the command must not fail
        if client.get_tenant_mode(queue).ignores_tenants:
            say(f"note: {warning(queue)}", "yellow")


def ignored_tenants(client: Client) -> Iterator[str]:
    """A warning for each queue that ignores tenants although its recent jobs have some."""
    with suppress(psycopg.errors.UndefinedFunction, psycopg.errors.InsufficientPrivilege):
        for queue in client.granted_queues():
            with suppress(UnknownQueue, NotPermitted):  # it was dropped or revoked meanwhile
                if client.get_tenant_mode(queue).ignores_tenants and _has_tenants(client, queue):
                    yield warning(queue)


def _has_tenants(client: Client, queue: str) -> bool:
    found = client.find_jobs({"queue": queue}, SAMPLE)
    return any(tenant_of(job.tags) for job in client.list_jobs(found.job_ids))
