# Written by make sync from _client/aio: change it there.
"""Calls that only look: functions/monitor."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import timedelta

from pgbaton._client.calls import unchanged
from pgbaton._client.sync.outcomes import OutcomeCalls
from pgbaton._serde.arguments import (
    Interval,
    JobSearch,
    Json,
    boolean,
    integer,
    integers,
    interval,
    job_filter,
    text,
    texts,
)
from pgbaton.models import (
    FifoStat,
    FoundJobs,
    HealthCheck,
    JobAttempt,
    JobDependency,
    JobInfo,
    JobOutcome,
    JobStats,
    JobTotal,
    KvEntry,
    ListedJob,
    LiveStat,
    QueueStat,
    WorkerInfo,
)


class MonitorCalls(OutcomeCalls):
    """Role pgbaton_monitor."""

    def job_outcomes(self, job_ids: Iterable[int]) -> list[JobOutcome]:
        """The outcomes of these jobs, for those that have finished.

        Args:
            job_ids (Iterable[int]): the jobs' ids.

        Returns:
            list[JobOutcome]: in the given order, each once; those that wait or run are left out. A
                state of None means that the job does not exist: it was never committed, or
                retention removed it.

        Raises:
            psycopg.errors.NullValueNotAllowed: a list contains None.
        """
        return self._rows(JobOutcome, "job_outcomes", {"job_ids": integers(job_ids)})

    def job_dependencies(self, job_id: int, max_rows: int | None = None) -> list[JobDependency]:
        """A job's dependencies and dependents, current and past.

        Args:
            job_id (int): the job's id.
            max_rows (int): maximum rows in each direction, up to 10,000; default 100.

        Returns:
            list[JobDependency]: its dependencies first, then its dependents.

        Raises:
            UnknownJob: there is no such job.
            psycopg.errors.InvalidParameterValue: max_rows is out of range.
        """
        return self._rows(
            JobDependency,
            "job_dependencies",
            {"job_id": integer(job_id)},
            max_rows=integer(max_rows),
        )

    def wait_for_outcomes(
        self, job_ids: Iterable[int], max_wait: timedelta | None = None
    ) -> list[JobOutcome]:
        """Waits until these jobs have finished, and returns their outcomes.

        It polls after 10 ms, then backs off to twice a second. The connection is free between
        polls, so many callers can wait on one client, and it works through PgBouncer. Enqueue and
        commit first.

        Args:
            job_ids (Iterable[int]): the jobs' ids.
            max_wait (timedelta): the longest wait, up to a day; default 30 seconds.

        Returns:
            list[JobOutcome]: as from job_outcomes; fewer than requested if max_wait passed before
                all had finished. You can call it again.

        Raises:
            psycopg.errors.NullValueNotAllowed: a list contains None.
            ValueError: max_wait is negative, or more than a day.
        """
        return self._poll_outcomes("wait_for_outcomes", job_ids, max_wait)

    def get_job(self, job_id: int) -> JobInfo:
        """The details of a job, live or finished.

        Args:
            job_id (int): the job's id.

        Returns:
            JobInfo: what was enqueued, its state, last claim, result, last error, progress.

        Raises:
            UnknownJob: there is no such job.
        """
        return self._row(JobInfo, "get_job", {"job_id": integer(job_id)})

    def job_attempts(
        self, job_id: int, max_rows: int | None = None, with_lost: bool | None = None
    ) -> list[JobAttempt]:
        """The attempts of a job: when, by whom, with which error and stack.

        Args:
            job_id (int): the job's id.
            max_rows (int): maximum number of rows, 1 to 1,000; default 100.
            with_lost (bool): also give the worker, times and reason of each lost attempt;
                default true.

        Returns:
            list[JobAttempt]: the latest first.

        Raises:
            UnknownJob: there is no such job.
            psycopg.errors.InvalidParameterValue: max_rows is out of range.
        """
        return self._rows(
            JobAttempt,
            "job_attempts",
            {"job_id": integer(job_id)},
            max_rows=integer(max_rows),
            with_lost=boolean(with_lost),
        )

    def find_jobs(
        self,
        filter: JobSearch | None = None,
        max_rows: int | None = None,
        after: str | None = None,
        oldest_first: bool | None = None,
    ) -> FoundJobs:
        """Ids of the jobs, live or finished, that match a filter.

        One call examines a bounded number of jobs: continue with next_after until it is None.

        Args:
            filter (JobSearch): a dict of conditions that a job must all meet; default {}, all jobs.
            max_rows (int): maximum number of ids, 1 to 10,000; default 50.
            after (str): next_after of the previous call, with the same filter; default none. A job
                id continues from that job's place in the list.
            oldest_first (bool): default false, the latest first, by time of enqueue. A search for
                dead letters only is ordered by time of failure, and one for the finished jobs of a
                singleton_key by when they ran.

        Returns:
            FoundJobs: the ids, and the cursor for the next call.

        Raises:
            psycopg.errors.InvalidParameterValue: an unknown key, or a value out of range.
        """
        return self._row(
            FoundJobs,
            "find_jobs",
            {},
            filter=job_filter(filter),
            max_rows=integer(max_rows),
            after=text(after),
            oldest_first=boolean(oldest_first),
        )

    def list_jobs(self, job_ids: Iterable[int]) -> list[ListedJob]:
        """Summaries of jobs, without payloads; pass the ids from find_jobs.

        Args:
            job_ids (Iterable[int]): the jobs' ids.

        Returns:
            list[ListedJob]: in the given order; unknown jobs are left out.

        Raises:
            psycopg.errors.NullValueNotAllowed: a list contains None.
        """
        return self._rows(ListedJob, "list_jobs", {"job_ids": integers(job_ids)})

    def get_job_stats(self, tags: Iterable[str] | None = None) -> JobStats:
        """Counts jobs, live and finished.

        Args:
            tags (Iterable[str]): those that carry all of them; default {}, all jobs.

        Returns:
            JobStats: the counts.

        Raises:
            psycopg.errors.InvalidParameterValue: a tag is empty or above 255 bytes.
        """
        return self._row(JobStats, "get_job_stats", {}, tags=texts(tags))

    def queue_stats(self, queue: str | None = None) -> list[QueueStat]:
        """Job counts of each queue by state, and the age of its next job.

        Args:
            queue (str): only this queue; default all.

        Returns:
            list[QueueStat]: sorted by name.
        """
        return self._rows(QueueStat, "queue_stats", {}, queue=text(queue))

    def live_stats(self, queue: str | None = None, most: int | None = None) -> list[LiveStat]:
        """Live job counts of each queue by state, and the age of its next job.

        Unlike that of queue_stats, its cost does not grow with the history.

        Args:
            queue (str): only this queue; default all.
            most (int): count no further than this in each queue, 1 to 1,000,000, for a bounded
                cost: a count equal to `most` is a lower bound; default none, count all.

        Returns:
            list[LiveStat]: sorted by name.
        """
        return self._rows(LiveStat, "live_stats", {}, queue=text(queue), most=integer(most))

    def job_totals(
        self, queue: str | None = None, max_age: Interval | None = None
    ) -> list[JobTotal]:
        """Cumulative totals of each queue, for monitoring counters: they never decrease.

        They are counted from the history, so jobs removed before they were counted are missing.

        Args:
            queue (str): only this queue; default all.
            max_age (timedelta): how old the answer may be; default 1 minute. Counting takes at
                most a twentieth of the time, so on a large history it may be older.

        Returns:
            list[JobTotal]: sorted by name.

        Raises:
            psycopg.errors.InvalidParameterValue: max_age is out of range.
        """
        return self._rows(JobTotal, "job_totals", {}, queue=text(queue), max_age=interval(max_age))

    def wake_ups(self) -> int | None:
        """The number of notifications sent to idle workers so far; it never decreases.

        Returns:
            int | None: the total of all queues; None for a queue-restricted role.
        """
        woken: int | None = self._value(unchanged, "wake_ups", {})
        return woken

    def list_workers(self, queue: str | None = None) -> list[WorkerInfo]:
        """Workers that sent a heartbeat within the last day, are idle, or hold jobs.

        Args:
            queue (str): only workers that hold its jobs, wait for them or are restricted to it;
                default all.

        Returns:
            list[WorkerInfo]: sorted by name; for a queue-restricted role, those that hold jobs of
            its queues.

        Raises:
            NotPermitted: the role may not monitor the queue.
        """
        return self._rows(WorkerInfo, "list_workers", {}, queue=text(queue))

    def fifo_stats(self, queue: str | None = None) -> list[FifoStat]:
        """Keys of FIFO queues: how many jobs each has, which holds it, and for how long.

        Args:
            queue (str): only this queue; default all.

        Returns:
            list[FifoStat]: sorted by queue, the largest backlog first.
        """
        return self._rows(FifoStat, "fifo_stats", {}, queue=text(queue))

    def health(self) -> list[HealthCheck]:
        """Runs health checks on the server and the queues.

        Returns:
            list[HealthCheck]: each with a sentence that says what was seen and what to do.
        """
        return self._rows(HealthCheck, "health", {})

    def kv_get(self, key: Iterable[str]) -> Json:
        """The payload that was stored under a key path when its job failed permanently.

        Args:
            key (Iterable[str]): the parts of the path.

        Returns:
            Json: the payload; None if there is none.
        """
        return self._value(unchanged, "kv_get", {"key": texts(key)})

    def kv_list(self, prefix: Iterable[str]) -> list[KvEntry]:
        """The entries whose key paths start with a prefix.

        Args:
            prefix (Iterable[str]): the first parts; an empty list lists all.

        Returns:
            list[KvEntry]: sorted by path.

        Raises:
            psycopg.errors.NullValueNotAllowed: the prefix is None.
        """
        return self._rows(KvEntry, "kv_list", {"prefix": texts(prefix)})

    def ignores_keys(self, queue: str) -> bool:
        """Whether a singleton_key in this queue deserves a warning. Any role may ask.

        Args:
            queue (str): the queue's name.

        Returns:
            bool: true if its policy is standard and its setting key_warning is not off.
        """
        return self._value(bool, "ignores_keys", {"queue": text(queue)})

    def granted_queues(self, action: str | None = None) -> list[str]:
        """The queues on which the caller may perform an action.

        All of them, unless grant_queue restricted one of its roles.

        Args:
            action (str): enqueue, work, operate or monitor; default monitor.

        Returns:
            list[str]: sorted by name.

        Raises:
            psycopg.errors.InvalidParameterValue: the action is unknown.
        """
        return self._values(str, "granted_queues", {}, action=text(action))

    def version(self) -> str:
        """Version of pgbaton in the database.

        Returns:
            str: for example 0.1.0.
        """
        return self._value(str, "version", {})
