"""The driver's side of one database in a call of `process`."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from psycopg.pq import TransactionStatus

from pgbaton._connection.policy import Dsn, resolve
from pgbaton._util.safe_log import SafeLog
from pgbaton.client import Client
from pgbaton.models import FailedAttempts, JobProgress, JobStatus
from pgbaton.spark._dsn import Target
from pgbaton.spark._work.shared.notices import Inbox
from pgbaton.spark._work.shared.plan import Plan

HEARTBEAT_SECONDS = 5.0
FAILOVER_PARAMETERS = ("host", "hostaddr", "port", "target_session_attrs", "load_balance_hosts")
log = SafeLog(logging.getLogger("pgbaton.spark"))


class Database:
    """Reads what became of the call's jobs, and tells the tasks that the driver is alive."""

    def __init__(
        self, dsn: Dsn, plan: Plan, horizon: timedelta, rates_as_delays: bool = False
    ) -> None:
        text = resolve(dsn)
        target, given = Target.resolve(text), conninfo_to_dict(text)
        has_standbys = "," in f"{given.get('host')}{given.get('hostaddr')}"
        hosts = {k: str(given[k]) for k in FAILOVER_PARAMETERS if has_standbys and k in given}
        self.dsn: Dsn = dsn if callable(dsn) else partial(_conninfo, target, hosts)
        with target.connect() as connection:
            self.since = _now(connection)
        self._opened = time.monotonic()
        self._plan = plan
        self.horizon = horizon
        self._rates_as_delays = rates_as_delays
        self._job_types: Sequence[str | None] = plan.job_types or [None]
        self._reading = Client(self.dsn)
        self._beating = Client(self.dsn)  # a long count must not delay a heartbeat
        self.inbox = Inbox(self._reading, plan.driver_id)

    def time_of(self, moment: float) -> datetime:
        """The database's time at a moment of `time.monotonic`."""
        return self.since + timedelta(seconds=moment - self._opened)

    def progress(self, since: datetime | None = None, quick: bool = False) -> list[JobProgress]:
        return self._progress(self._reading, since, quick)

    def exact_progress(self) -> list[JobProgress]:
        """From one snapshot, so that a job that completes meanwhile is counted once."""
        connection: Any
        with self._reading._pool.connection() as connection, ExitStack() as stack:
            if connection.info.transaction_status == TransactionStatus.IDLE:
                stack.enter_context(connection.transaction())
            connection.execute("set transaction isolation level repeatable read")
            return self._progress(Client(connection=connection), self.since, False)

    def is_far(self, job: JobStatus) -> bool:
        """Whether it is due only after the horizon."""
        return job.wait is None or job.wait > self.horizon

    def any_jobs(self) -> list[JobProgress]:
        """Some live jobs of the queues, whatever their type and tags."""
        return self._reading.queue_progress(self._plan.queues, quick=True)

    def due_in(self) -> float:
        return self._plan.due_in(self._reading, self._plan.driver_id)

    def statuses(self, rows: Sequence[JobProgress]) -> dict[int, JobStatus]:
        """Those of the rows' examples, by id."""
        return self.statuses_of([row.job_id for row in rows])

    def statuses_of(self, job_ids: Sequence[int]) -> dict[int, JobStatus]:
        return {status.job_id: status for status in self._reading.job_statuses(job_ids)}

    def retry_first(self, job_ids: Sequence[int]) -> list[int]:
        """Puts those that wait for a retry ahead of untried jobs, and returns their ids."""
        move = self._reading.retry_first
        return [job for queue in self._plan.queues for job in move(queue, job_ids)]

    def failed_attempts(self, start: float, end: float | None) -> list[tuple[str, FailedAttempts]]:
        """With their queues. The period is given in seconds from the start of the call."""
        since = self.since + timedelta(seconds=start)
        until = None if end is None else self.since + timedelta(seconds=end)
        read = partial(
            self._reading.failed_attempts, since=since, until=until, tags=self._plan.tags
        )
        return [
            (queue, row)
            for queue in self._plan.queues
            for job_type in self._job_types
            for row in read(queue, job_type=job_type)
        ]

    @contextmanager
    def registered(self, deadline: float) -> Iterator[None]:
        """Workers run only inside this block, and only until the deadline."""
        has_ended = threading.Event()

        def keep_alive() -> None:
            while (left := deadline - time.monotonic()) > 0:
                if has_ended.wait(min(left, HEARTBEAT_SECONDS)):
                    break
                try:
                    self._beating.worker_heartbeat(self._plan.driver_id, 0)
                except psycopg.Error as error:
                    log.warning("pgbaton: the driver's heartbeat failed: %s", error)
            self.unregister(self._plan.driver_id)  # if it fails, the tasks miss the heartbeats

        self._beating.worker_heartbeat(self._plan.driver_id, 0)
        thread = threading.Thread(target=keep_alive, name="pgbaton heartbeat", daemon=True)
        thread.start()
        try:
            yield
        finally:
            has_ended.set()
            thread.join()

    def may_have_worker(self, task: int) -> bool:
        """Once the driver has unregistered, False is final."""
        try:
            return self._reading.worker_last_seen(self._plan.task_id(task)) is not None
        except psycopg.Error:
            return True

    def unregister(self, *names: str) -> None:
        with suppress(psycopg.Error):
            for name in names:
                self._beating.unregister_worker(name)

    def close(self) -> None:
        self._reading.close()
        self._beating.close()

    def _progress(self, client: Client, since: datetime | None, quick: bool) -> list[JobProgress]:
        read = partial(client.queue_progress, self._plan.queues)
        return [
            row
            for job_type in self._job_types
            for row in read(
                job_type, self._plan.tags, since, self.horizon, quick, self._rates_as_delays
            )
        ]


def _now(connection: psycopg.Connection[Any]) -> datetime:
    """The owner of the schema may have moved pgbaton's clock with `testing.advance_clock`."""
    is_owner = "select has_function_privilege('pgbaton._now()', 'execute')"
    [(may_ask,)] = connection.execute(is_owner).fetchall()
    clock = "select pgbaton._now()" if may_ask else "select clock_timestamp()"
    now: datetime = connection.execute(clock, binary=True).fetchall()[0][0]
    return now


def _conninfo(target: Target, hosts: dict[str, str]) -> str:
    """With the current password, and with all hosts instead of the one that answered first."""
    return make_conninfo(target.conninfo(), **hosts)
