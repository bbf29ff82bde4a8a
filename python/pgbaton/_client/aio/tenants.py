"""Calls for the tenants of a queue."""

from __future__ import annotations

from pgbaton._client.aio.caller import Caller
from pgbaton._serde.arguments import Interval, Name, boolean, integer, interval, name_text, text
from pgbaton.models import ListedTenantFailures, TenantInfo, TenantMode


class TenantCalls(Caller):
    """Role pgbaton_operator for changes, and pgbaton_monitor for reading."""

    async def set_tenant_mode(self, queue: str, enabled: bool | None = None) -> None:
        """Lets the tenants of a queue take turns. Jobs that are already enqueued stay as they are.

        Args:
            queue (str): the queue's name.
            enabled (bool): false turns it off, and removes the tenants' limits and pauses; default
                true.
        """
        await self._run("set_tenant_mode", {"queue": text(queue)}, enabled=boolean(enabled))

    async def get_tenant_mode(self, queue: str) -> TenantMode:
        """Whether a queue has tenants, their default limits, and the queue's own timed pause.

        Args:
            queue (str): the queue's name.

        Returns:
            TenantMode: also for a queue without tenants.
        """
        return await self._row(TenantMode, "get_tenant_mode", {"queue": text(queue)})

    async def set_tenant_limits(
        self,
        queue: str,
        tenant: Name | None = None,
        max_running: int | None = None,
        rate_count: int | None = None,
        rate_interval: Interval | None = None,
    ) -> None:
        """Sets the limits of a tenant, across all workers. Omitted ones are removed.

        Args:
            queue (str): the queue's name.
            tenant (Name): its name; default each tenant that has no limits of its own.
            max_running (int): its jobs that may run at once, up to 1,000; default unlimited.
            rate_count (int): its jobs that may start within rate_interval; default unlimited.
            rate_interval (timedelta): the length of that sliding window; default none.

        Raises:
            InvalidState: the queue has no tenants.
            psycopg.errors.InvalidParameterValue: the name or a limit is out of range.
        """
        await self._run(
            "set_tenant_limits",
            {"queue": text(queue)},
            tenant=name_text(tenant),
            max_running=integer(max_running),
            rate_count=integer(rate_count),
            rate_interval=interval(rate_interval),
        )

    async def pause_tenant(self, queue: str, tenant: Name, duration: Interval) -> None:
        """Hands out no job of a tenant for some time. It never shortens a pause.

        Args:
            queue (str): the queue's name.
            tenant (Name): its name.
            duration (timedelta): up to 31 days.

        Raises:
            InvalidState: the queue has no tenants.
            psycopg.errors.InvalidParameterValue: the name or the duration is out of range.
        """
        await self._run(
            "pause_tenant",
            {"queue": text(queue), "tenant": name_text(tenant), "duration": interval(duration)},
        )

    async def resume_tenant(self, queue: str, tenant: Name) -> None:
        """Ends the pause of a tenant, if it has one.

        Args:
            queue (str): the queue's name.
            tenant (Name): its name.

        Raises:
            InvalidState: the queue has no tenants.
        """
        await self._run("resume_tenant", {"queue": text(queue), "tenant": name_text(tenant)})

    async def list_tenants(
        self,
        queue: str,
        after: str | None = None,
        max_rows: int | None = None,
        tenant: Name | None = None,
    ) -> list[TenantInfo]:
        """The tenants of a queue, with their backlog, running jobs, limits and pauses.

        Args:
            queue (str): the queue's name.
            after (str): the last name of the previous page; default the first page.
            max_rows (int): 1 to 1,000; default 100.
            tenant (Name): only this one; default all.

        Returns:
            list[TenantInfo]: by name, in byte order.
        """
        return await self._rows(
            TenantInfo,
            "list_tenants",
            {"queue": text(queue)},
            after=text(after),
            max_rows=integer(max_rows),
            tenant=name_text(tenant),
        )

    async def list_tenant_failures(
        self,
        queue: str,
        after: str | None = None,
        max_rows: int | None = None,
        tenant: Name | None = None,
    ) -> list[ListedTenantFailures]:
        """The retrying, snoozed and failed jobs of each tenant of a page of `list_tenants`.

        Args:
            queue (str): the queue's name.
            after (str): the last name of the previous page; default the first page.
            max_rows (int): 1 to 1,000; default 100.
            tenant (Name): only this one; default all.

        Returns:
            list[ListedTenantFailures]: by name, in byte order.
        """
        return await self._rows(
            ListedTenantFailures,
            "list_tenant_failures",
            {"queue": text(queue)},
            after=text(after),
            max_rows=integer(max_rows),
            tenant=name_text(tenant),
        )
