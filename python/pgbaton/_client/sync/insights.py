# Written by make sync from _client/aio: change it there.
"""Calls that summarize keys, failures and the history of queues."""

from __future__ import annotations

from collections.abc import Iterable

from pgbaton._client.sync.caller import Caller
from pgbaton._serde.arguments import Interval, Name, integer, integers, interval, name_text, text
from pgbaton.models import (
    ExpiryCause,
    ExpiryStat,
    FailureCause,
    JobDeadline,
    KeyBacklog,
    KeyInfo,
    LiveStat,
    PayloadPreview,
    QueueHistoryPoint,
    RetryCause,
    RunnableCount,
)


class InsightCalls(Caller):
    """Role pgbaton_monitor, except for failure_causes."""

    def get_key(self, queue: str, singleton_key: Name, max_rows: int | None = None) -> KeyInfo:
        """The job that holds a key, the jobs that wait behind it, and whether it is paused.

        Args:
            queue (str): the key's queue.
            singleton_key (Name): the key.
            max_rows (int): ids of waiting jobs to return, 1 to 1,000; default 50.

        Returns:
            KeyInfo: without a holder or waiting jobs if the key has none.

        Raises:
            NotPermitted: the role may not monitor the queue.
            psycopg.errors.InvalidParameterValue: the key is empty, or max_rows is out of range.
        """
        return self._row(
            KeyInfo,
            "get_key",
            {"queue": text(queue), "singleton_key": name_text(singleton_key)},
            max_rows=integer(max_rows),
        )

    def busiest_keys(self, queue: str, max_rows: int | None = None) -> list[KeyBacklog]:
        """The keys with the most waiting jobs, chosen from a sample if the backlog is large.

        Args:
            queue (str): the keys' queue.
            max_rows (int): keys to return, 1 to 100; default 10.

        Returns:
            list[KeyBacklog]: the largest backlog first.

        Raises:
            NotPermitted: the role may not monitor the queue.
            psycopg.errors.InvalidParameterValue: max_rows is out of range.
        """
        return self._rows(
            KeyBacklog, "busiest_keys", {"queue": text(queue)}, max_rows=integer(max_rows)
        )

    def failure_causes(
        self, queue: str | None = None, max_jobs: int | None = None
    ) -> list[FailureCause]:
        """Dead letters grouped by their error, ignoring ids and numbers. Needs pgbaton_operator.

        Args:
            queue (str): only this queue; default all.
            max_jobs (int): group this many of the latest, up to 1,000,000; default 100000.

        Returns:
            list[FailureCause]: the most frequent first. `act_on_jobs` takes a cause as a filter.

        Raises:
            NotPermitted: the role may not operate the queue.
            psycopg.errors.InvalidParameterValue: max_jobs is out of range.
        """
        return self._rows(
            FailureCause, "failure_causes", {}, queue=text(queue), max_jobs=integer(max_jobs)
        )

    def runnable_jobs(
        self, queue: str | None = None, most: int | None = None
    ) -> list[RunnableCount]:
        """The number for autoscalers: the jobs that are running or could start now.

        The role pgbaton_worker may call it too.

        Args:
            queue (str): only this queue; default all.
            most (int): caps the jobs that could start in each queue, 1 to 1,000,000; default 1000.

        Returns:
            list[RunnableCount]: one for each queue, by name.

        Raises:
            NotPermitted: the role may neither monitor the queue nor work on it.
            psycopg.errors.InvalidParameterValue: most is out of range.
        """
        return self._rows(RunnableCount, "runnable_jobs", {}, queue=text(queue), most=integer(most))

    def retry_causes(self, queue: str | None = None) -> list[RetryCause]:
        """Why attempts are failing: the jobs that are being retried after a failure, by cause.

        Args:
            queue (str): only this queue; default all.

        Returns:
            list[RetryCause]: the most frequent first; large counts are estimates.

        Raises:
            NotPermitted: the role may not monitor the queue.
        """
        return self._rows(RetryCause, "retry_causes", {}, queue=text(queue))

    def preview_payloads(self, job_ids: Iterable[int]) -> list[PayloadPreview]:
        """The first 200 characters of these jobs' payloads.

        Args:
            job_ids (Iterable[int]): the jobs.

        Returns:
            list[PayloadPreview]: in the given order; unknown jobs are left out.

        Raises:
            psycopg.errors.NullValueNotAllowed: an id is None.
        """
        return self._rows(PayloadPreview, "preview_payloads", {"job_ids": integers(job_ids)})

    def job_deadlines(self, job_ids: Iterable[int]) -> list[JobDeadline]:
        """The deadlines of live or finished jobs.

        Args:
            job_ids (Iterable[int]): the jobs.

        Returns:
            list[JobDeadline]: in the given order; jobs without one, and unknown jobs, are left out.

        Raises:
            psycopg.errors.NullValueNotAllowed: an id is None.
        """
        return self._rows(JobDeadline, "job_deadlines", {"job_ids": integers(job_ids)})

    def expiry_stats(self, queue: str | None = None) -> list[ExpiryStat]:
        """How many jobs missed their deadline.

        Args:
            queue (str): only this queue; default all.

        Returns:
            list[ExpiryStat]: one for each queue, sorted by name.

        Raises:
            NotPermitted: the role may not monitor the queue.
        """
        return self._rows(ExpiryStat, "expiry_stats", {}, queue=text(queue))

    def expiry_causes(
        self, queue: str | None = None, max_jobs: int | None = None
    ) -> list[ExpiryCause]:
        """The jobs that expired after an attempt in the last day, grouped by their last error.

        Args:
            queue (str): only this queue; default all.
            max_jobs (int): how many of each queue's latest to read, up to 1000000; default 1000.

        Returns:
            list[ExpiryCause]: the most frequent first.

        Raises:
            NotPermitted: the role may not monitor the queue.
        """
        return self._rows(
            ExpiryCause, "expiry_causes", {}, queue=text(queue), max_jobs=integer(max_jobs)
        )

    def estimate_live_stats(self, queue: str | None = None) -> list[LiveStat]:
        """`live_stats` at a bounded cost: counts of 10,000 or more are estimates.

        Args:
            queue (str): only this queue; default all.

        Returns:
            list[LiveStat]: sorted by name.

        Raises:
            NotPermitted: the role may not monitor the queue.
        """
        return self._rows(LiveStat, "estimate_live_stats", {}, queue=text(queue))

    def sample_queues(self) -> int:
        """Records this minute's samples for `queue_history`.

        Returns:
            int: how many queues were sampled; those that have this minute's sample are skipped.
        """
        return self._value(int, "sample_queues", {})

    def queue_history(
        self, queue: str, period: Interval | None = None, step: Interval | None = None
    ) -> list[QueueHistoryPoint]:
        """Throughput, backlog, failures and latency of a queue over time.

        Args:
            queue (str): the queue.
            period (timedelta): how far back, from a minute to a day; default 1 hour.
            step (timedelta): between points, from a minute to a day; default 1 minute.

        Returns:
            list[QueueHistoryPoint]: oldest first, one for each step that has a sample.

        Raises:
            NotPermitted: the role may not monitor the queue.
            psycopg.errors.InvalidParameterValue: period or step is out of range.
        """
        return self._rows(
            QueueHistoryPoint,
            "queue_history",
            {"queue": text(queue)},
            period=interval(period),
            step=interval(step),
        )
