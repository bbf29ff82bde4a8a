# Written by make sync from _client/aio: change it there.
"""Calls that show what changed, and what stands out."""

from __future__ import annotations

from pgbaton._client.sync.caller import Caller
from pgbaton._serde.arguments import Interval, Name, boolean, integer, interval, name_text, text
from pgbaton.models import (
    Alarm,
    AuditEntry,
    Finding,
    JobTypeStats,
    PayloadChange,
    ReadyWait,
    SlotUsage,
    WorkerStats,
)


class DiagnosisCalls(Caller):
    """Role pgbaton_monitor, except for setting_changes."""

    def job_type_stats(
        self,
        queue: str | None = None,
        period: Interval | None = None,
        earlier_by: Interval | None = None,
        max_rows: int | None = None,
    ) -> list[JobTypeStats]:
        """Figures by job type, in the last period and in an earlier one.

        Args:
            queue (str): only this queue; default all.
            period (timedelta): the length of both periods; default 1 hour.
            earlier_by (timedelta): how long ago the earlier one ended; default one period.
            max_rows (int): maximum number of rows, 1 to 10,000; default 1000.

        Returns:
            list[JobTypeStats]: the busiest first.

        Raises:
            NotPermitted: the role may not monitor the queue.
            psycopg.errors.InvalidParameterValue: an interval or max_rows is out of range.
        """
        return self._rows(
            JobTypeStats,
            "job_type_stats",
            {},
            queue=text(queue),
            period=interval(period),
            earlier_by=interval(earlier_by),
            max_rows=integer(max_rows),
        )

    def worker_stats(
        self,
        queue: str | None = None,
        period: Interval | None = None,
        earlier_by: Interval | None = None,
        max_rows: int | None = None,
    ) -> list[WorkerStats]:
        """Figures by worker, in the last period and in an earlier one.

        Args:
            queue (str): only this queue; default all.
            period (timedelta): the length of both periods; default 1 hour.
            earlier_by (timedelta): how long ago the earlier one ended; default one period.
            max_rows (int): maximum number of rows, 1 to 10,000; default 1000.

        Returns:
            list[WorkerStats]: the busiest first.

        Raises:
            NotPermitted: the role may not monitor the queue.
            psycopg.errors.InvalidParameterValue: an interval or max_rows is out of range.
        """
        return self._rows(
            WorkerStats,
            "worker_stats",
            {},
            queue=text(queue),
            period=interval(period),
            earlier_by=interval(earlier_by),
            max_rows=integer(max_rows),
        )

    def findings(self, queue: str | None = None, with_checks: bool | None = None) -> list[Finding]:
        """What is wrong, with the likely cause and the next step.

        Args:
            queue (str): only this queue; default all queues and the server.
            with_checks (bool): add the rows of `health` at the end, with the kind `check`; default
                false.

        Returns:
            list[Finding]: the most urgent first.

        Raises:
            NotPermitted: the role may not monitor the queue.
        """
        return self._rows(
            Finding, "findings", {}, queue=text(queue), with_checks=boolean(with_checks)
        )

    def alarms(self) -> list[Alarm]:
        """The harm of which someone should be told now: the findings that are an alert, in short.

        Returns:
            list[Alarm]: one for each queue and kind; none while all is well.

        Raises:
            NotPermitted: the role may monitor no queue.
        """
        return self._rows(Alarm, "alarms", {})

    def slot_usage(self) -> list[SlotUsage]:
        """How many slots of the live workers are in use, and what fills them.

        Returns:
            list[SlotUsage]: one for each group of queues that share workers.
        """
        return self._rows(SlotUsage, "slot_usage", {})

    def ready_waits(self, queue: str | None = None) -> list[ReadyWait]:
        """How long each queue's next job has been ready, without its delay or earlier attempts.

        Args:
            queue (str): only this queue; default all.

        Returns:
            list[ReadyWait]: one for each queue, sorted by name.

        Raises:
            NotPermitted: the role may not monitor the queue.
        """
        return self._rows(ReadyWait, "ready_waits", {}, queue=text(queue))

    def why_key_locked(self, queue: str, singleton_key: Name) -> str | None:
        """Names the open transaction that has locked a key, and who waits for it.

        Args:
            queue (str): the key's queue.
            singleton_key (Name): the key.

        Returns:
            str | None: None if the key is not locked.

        Raises:
            NotPermitted: the role may not monitor the queue.
        """
        return self._value(
            lambda why: None if why is None else str(why),
            "why_key_locked",
            {"queue": text(queue), "singleton_key": name_text(singleton_key)},
        )

    def setting_changes(
        self, queue: str | None = None, period: Interval | None = None, max_rows: int | None = None
    ) -> list[AuditEntry]:
        """Changes of settings, limits, pauses and schedules. Needs pgbaton_operator.

        Args:
            queue (str): only this queue; default all.
            period (timedelta): how far back; default 1 day.
            max_rows (int): maximum number of rows; default 100.

        Returns:
            list[AuditEntry]: the latest first. `reason` says what changed.

        Raises:
            NotPermitted: the role may not operate the queue.
            psycopg.errors.InvalidParameterValue: period or max_rows is out of range.
        """
        return self._rows(
            AuditEntry,
            "setting_changes",
            {},
            queue=text(queue),
            period=interval(period),
            max_rows=integer(max_rows),
        )

    def payload_changes(self, job_id: int) -> list[PayloadChange]:
        """The corrections of a job's payload by `retry_with_payload`.

        Args:
            job_id (int): the job's id.

        Returns:
            list[PayloadChange]: oldest first.

        Raises:
            UnknownJob: there is no such job.
        """
        return self._rows(PayloadChange, "payload_changes", {"job_id": integer(job_id)})
