"""The failures of a page of tenants, as the command line and the dashboard show them."""

from __future__ import annotations

from pgbaton._client.aio.client import AsyncClient
from pgbaton.models import ListedTenantFailures, TenantInfo

COUNTS = ("retrying", "failed", "snoozed")


async def failures_of(
    client: AsyncClient, queue: str, page: list[TenantInfo], after: str | None
) -> list[ListedTenantFailures]:
    """A row for each tenant of the page that follows `after`. What is unknown is at least 0."""
    if not page:
        return []
    only = page[0].name if len(page) == 1 else None
    rows = await client.list_tenant_failures(queue, after, len(page), only)
    listed = {row.name: row for row in rows}
    return [
        listed.get(tenant.name) or ListedTenantFailures(tenant.name, 0, 0, 0, list(COUNTS))
        for tenant in page
    ]


def troubled(rows: list[ListedTenantFailures]) -> list[dict[str, object]]:
    return [
        {name: getattr(row, name) for name in ("name", *COUNTS)}
        for row in rows
        if row.retrying or row.failed or row.snoozed
    ]


def lower_bounds(rows: list[ListedTenantFailures]) -> dict[str, list[str]]:
    return {row.name: row.lower_bounds for row in rows if row.lower_bounds}
