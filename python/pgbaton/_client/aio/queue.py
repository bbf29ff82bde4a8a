"""Calls that make and manage queues: functions/queue."""

from __future__ import annotations

from collections.abc import Iterable

from pgbaton._client.aio.caller import Caller
from pgbaton._serde.arguments import (
    DEFAULT,
    Argument,
    Default,
    Interval,
    Name,
    boolean,
    integer,
    interval,
    intervals,
    name_text,
    text,
)
from pgbaton.models import OnExhausted, QueueInfo, QueueLimits, QueuePolicy


class QueueCalls(Caller):
    """Role pgbaton_operator."""

    async def create_queue(
        self,
        queue: str,
        policy: QueuePolicy | str | None = None,
        on_exhausted: OnExhausted | str | None = None,
        max_attempts: int | Default | None = DEFAULT,
        retry_delay: Interval | None = None,
        retry_backoff: bool | None = None,
        retry_delay_max: Interval | None = None,
        backoff_schedule: Iterable[Interval] | None = None,
        lease: Interval | None = None,
        retention: Interval | None = None,
        dead_letter_retention: Interval | None = None,
        max_lanes: int | None = None,
        description: str | None = None,
        longest_wait: Interval | None = None,
        max_lost_leases: int | None = None,
    ) -> None:
        """Creates a queue; does nothing when it exists with the same settings.

        Args:
            queue (str): the queue's name, 1 to 63 bytes without control characters.
            policy (QueuePolicy): the rule for jobs that share a singleton_key: no restriction
                (standard), one at a time in enqueue order (fifo), one runs (singleton),
                one waits for its first attempt (short), one runs, one waits for its
                first attempt and one for a retry (stately), or one waits or runs (exclusive);
                default standard. Except in fifo, jobs without a key count as jobs of one key.
            on_exhausted (OnExhausted): what a failed job of a fifo queue does to its key: block
                (it holds it) or continue (the next job runs); default block.
            max_attempts (int): maximum attempts per job, None is unlimited; default 20.
            retry_delay (timedelta): wait before a retry; default 1 second.
            retry_backoff (bool): whether the wait grows exponentially, with jitter, from
                retry_delay up to retry_delay_max; default true.
            retry_delay_max (timedelta): longest such wait; default 15 minutes.
            backoff_schedule (list[timedelta]): wait after the 1st, 2nd, ... attempt instead of
                the above; the last one repeats. Default: none.
            lease (timedelta): how long a claim holds a job; default 5 minutes.
            retention (timedelta): how long finished jobs are kept; default 14 days.
            dead_letter_retention (timedelta): how long failed jobs are kept; default forever.
            max_lanes (int): maximum combinations of priority, job_type and tags; default 10000.
            description (str): free text for operators; default none.
            longest_wait (timedelta): how long its jobs may wait for a worker, or under a limit or
                a pause, before that is an alarm; default as for the whole database.
            max_lost_leases (int): a job that loses its lease this often, as by killing its
                workers, becomes a dead letter; 3 to 1000, default no limit.

        Raises:
            QueueExists: it exists with other settings.
            psycopg.errors.InvalidParameterValue: a setting is out of range.
        """
        await self._run(
            "create_queue",
            {"queue": text(queue), **_nullable(max_attempts)},
            policy=text(policy),
            on_exhausted=text(on_exhausted),
            retry_delay=interval(retry_delay),
            retry_backoff=boolean(retry_backoff),
            retry_delay_max=interval(retry_delay_max),
            backoff_schedule=intervals(backoff_schedule),
            lease=interval(lease),
            retention=interval(retention),
            dead_letter_retention=interval(dead_letter_retention),
            max_lanes=integer(max_lanes),
            description=text(description),
            longest_wait=interval(longest_wait),
            max_lost_leases=integer(max_lost_leases),
        )

    async def create_fifo_queue(
        self,
        queue: str,
        on_exhausted: OnExhausted | str | None = None,
        max_attempts: int | Default | None = DEFAULT,
        retry_delay: Interval | None = None,
        retry_backoff: bool | None = None,
        retry_delay_max: Interval | None = None,
        backoff_schedule: Iterable[Interval] | None = None,
        lease: Interval | None = None,
        retention: Interval | None = None,
        dead_letter_retention: Interval | None = None,
        max_lanes: int | None = None,
        description: str | None = None,
        longest_wait: Interval | None = None,
        max_lost_leases: int | None = None,
    ) -> None:
        """Creates a queue whose jobs of one singleton_key run one at a time in enqueue order.

        Does nothing when it exists with the same settings.

        Args:
            queue (str): the queue's name, 1 to 63 bytes without control characters.
            on_exhausted (OnExhausted): what a failed job does to its key: block (it holds it
                until retry_job, skip_job or delete_job) or continue (the next job runs);
                default block.
            max_attempts (int): maximum attempts per job, None is unlimited; default 20.
            retry_delay (timedelta): wait before a retry; default 1 second.
            retry_backoff (bool): whether the wait grows exponentially, with jitter, from
                retry_delay up to retry_delay_max; default true.
            retry_delay_max (timedelta): longest such wait; default 15 minutes.
            backoff_schedule (list[timedelta]): wait after the 1st, 2nd, ... attempt instead of
                the above; the last one repeats. Default: none.
            lease (timedelta): how long a claim holds a job; default 5 minutes.
            retention (timedelta): how long finished jobs are kept; default 14 days.
            dead_letter_retention (timedelta): how long failed jobs are kept; default forever.
            max_lanes (int): maximum combinations of priority, job_type and tags; default 10000.
            description (str): free text for operators; default none.
            longest_wait (timedelta): how long its jobs may wait for a worker, or under a limit or
                a pause, before that is an alarm; default as for the whole database.
            max_lost_leases (int): a job that loses its lease this often, as by killing its
                workers, becomes a dead letter; 3 to 1000, default no limit.

        Raises:
            QueueExists: it exists with other settings.
            psycopg.errors.InvalidParameterValue: a setting is out of range.
        """
        await self._run(
            "create_fifo_queue",
            {"queue": text(queue), **_nullable(max_attempts)},
            on_exhausted=text(on_exhausted),
            retry_delay=interval(retry_delay),
            retry_backoff=boolean(retry_backoff),
            retry_delay_max=interval(retry_delay_max),
            backoff_schedule=intervals(backoff_schedule),
            lease=interval(lease),
            retention=interval(retention),
            dead_letter_retention=interval(dead_letter_retention),
            max_lanes=integer(max_lanes),
            description=text(description),
            longest_wait=interval(longest_wait),
            max_lost_leases=integer(max_lost_leases),
        )

    async def update_queue(
        self,
        queue: str,
        policy: QueuePolicy | str | None = None,
        on_exhausted: OnExhausted | str | None = None,
        max_attempts: int | None = None,
        retry_delay: Interval | None = None,
        retry_backoff: bool | None = None,
        retry_delay_max: Interval | None = None,
        backoff_schedule: Iterable[Interval] | None = None,
        lease: Interval | None = None,
        retention: Interval | None = None,
        dead_letter_retention: Interval | None = None,
        max_lanes: int | None = None,
        description: str | None = None,
        longest_wait: Interval | None = None,
        max_lost_leases: int | None = None,
    ) -> None:
        """Changes the settings that are given; the others, or None, stay as they are.

        No setting can be reset to None here. Changes apply immediately to jobs that do not override
        them.

        Args:
            queue (str): the queue's name.
            policy (QueuePolicy): only while the queue has no live jobs; set_fifo_mode turns
                order on and off with jobs in it.
            on_exhausted (OnExhausted): what a failed job of a fifo queue does to its key.
            max_attempts (int): maximum attempts per job.
            retry_delay (timedelta): wait before a retry.
            retry_backoff (bool): whether the wait grows exponentially.
            retry_delay_max (timedelta): longest such wait.
            backoff_schedule (list[timedelta]): wait after each attempt instead of the above.
            lease (timedelta): how long a claim holds a job.
            retention (timedelta): how long finished jobs are kept.
            dead_letter_retention (timedelta): how long failed jobs are kept.
            max_lanes (int): maximum combinations of priority, job_type and tags.
            description (str): free text for operators.
            longest_wait (timedelta): how long its jobs may wait before that is an alarm.
            max_lost_leases (int): how often a job may lose its lease; 3 to 1000.

        Raises:
            QueueNotEmpty: the policy would change while there are live jobs.
            psycopg.errors.InvalidParameterValue: a setting is out of range.
        """
        await self._run(
            "update_queue",
            {"queue": text(queue)},
            policy=text(policy),
            on_exhausted=text(on_exhausted),
            max_attempts=integer(max_attempts),
            retry_delay=interval(retry_delay),
            retry_backoff=boolean(retry_backoff),
            retry_delay_max=interval(retry_delay_max),
            backoff_schedule=intervals(backoff_schedule),
            lease=interval(lease),
            retention=interval(retention),
            dead_letter_retention=interval(dead_letter_retention),
            max_lanes=integer(max_lanes),
            description=text(description),
            longest_wait=interval(longest_wait),
            max_lost_leases=integer(max_lost_leases),
        )

    async def set_fifo_mode(self, queue: str, enabled: bool, force: bool | None = None) -> None:
        """Turns strict order per singleton_key on or off; waits for open producers.

        On: existing jobs are queued in enqueue order, and one job of each key holds it. Off: all
        waiting jobs become claimable.

        Args:
            queue (str): the queue's name.
            enabled (bool): on or off.
            force (bool): off even when jobs wait for another one of their key; default false.

        Raises:
            InvalidState: its policy is neither standard nor fifo.
            QueueNotEmpty: off, with waiting jobs, without force.
        """
        await self._run(
            "set_fifo_mode",
            {"queue": text(queue), "enabled": boolean(enabled)},
            force=boolean(force),
        )

    async def set_queue_limits(
        self,
        queue: str,
        max_running: int | None = None,
        key_limit: int | None = None,
        rate_count: int | None = None,
        rate_interval: Interval | None = None,
        rate_burst: int | None = None,
        key_rate_count: int | None = None,
        key_rate_interval: Interval | None = None,
        key_rate_burst: int | None = None,
    ) -> None:
        """Sets all limits of a queue, over all workers; None is no limit.

        Lowering a limit stops no job: none starts until the running jobs, or the starts within the
        interval, are below it. Jobs that have to wait keep their position and use no attempt.

        Args:
            queue (str): the queue's name.
            max_running (int): how many of its jobs may run at once, 1 to 1000.
            key_limit (int): the same for each singleton_key, 1 to 1000, in a queue of policy
                singleton, where it is 1 without a limit.
            rate_count (int): how many jobs may start in any interval of the length of
                rate_interval, wherever it begins; each attempt is a start. 1 to 1000000.
            rate_interval (timedelta): above 0, at most 31 days.
            rate_burst (int): how many of these may start within interval * burst / count; a divisor
                of rate_count, which it is by default.
            key_rate_count (int): how many jobs of each singleton_key may start in any interval of
                the length of key_rate_interval, in a queue of policy fifo or singleton. 1 to 100. A
                job that may not start yet is deferred until it may.
            key_rate_interval (timedelta): above 0, at most 31 days.
            key_rate_burst (int): the same as rate_burst, for each key.

        Raises:
            InvalidState: key_limit needs the policy singleton; a per-key rate needs singleton or
                fifo.
            psycopg.errors.InvalidParameterValue: a limit is out of range, or a rate is incomplete.
        """
        await self._run(
            "set_queue_limits",
            {"queue": text(queue)},
            max_running=integer(max_running),
            key_limit=integer(key_limit),
            rate_count=integer(rate_count),
            rate_interval=interval(rate_interval),
            rate_burst=integer(rate_burst),
            key_rate_count=integer(key_rate_count),
            key_rate_interval=interval(key_rate_interval),
            key_rate_burst=integer(key_rate_burst),
        )

    async def list_queue_limits(self) -> list[QueueLimits]:
        """The queues that have limits, with what runs now and when the next job may start.

        Returns:
            list[QueueLimits]: sorted by name.
        """
        return await self._rows(QueueLimits, "list_queue_limits", {})

    async def list_queues(self) -> list[QueueInfo]:
        """All queues with their settings.

        Returns:
            list[QueueInfo]: sorted by name.
        """
        return await self._rows(QueueInfo, "list_queues", {})

    async def pause_queue(self, queue: str) -> None:
        """Stops a queue from handing out jobs until resume_queue.

        It still accepts new jobs, and claimed jobs can finish.

        Args:
            queue (str): the queue's name.
        """
        await self._run("pause_queue", {"queue": text(queue)})

    async def resume_queue(self, queue: str) -> None:
        """Lets a queue hand out jobs again after pause_queue.

        Args:
            queue (str): the queue's name.
        """
        await self._run("resume_queue", {"queue": text(queue)})

    async def set_setting(
        self, name: str, value: str | None = None, queue: str | None = None
    ) -> None:
        """Stores a setting for all sessions. It needs no superuser.

        Args:
            name (str): longest_wait, the interval after which health() reports a job that waits
                for a worker; max_lost_leases, as for create_queue; or key_warning, which is off
                for a queue whose keys are only labels.
            value (str): the new value; None restores the default.
            queue (str): the queue; only longest_wait can also be set without one.

        Raises:
            psycopg.errors.InvalidParameterValue: the name or the value is invalid.
        """
        await self._run("set_setting", {"name": text(name)}, value=text(value), queue=text(queue))

    async def pause_key(self, queue: str, singleton_key: Name) -> None:
        """Stops a key from handing out jobs until resume_key.

        The queue still accepts its jobs, and a running job can finish.

        Args:
            queue (str): a queue with the policy fifo, singleton or stately.
            singleton_key (Name): the key.

        Raises:
            InvalidState: jobs do not hold keys under the queue's policy.
        """
        await self._run(
            "pause_key", {"queue": text(queue), "singleton_key": name_text(singleton_key)}
        )

    async def resume_key(self, queue: str, singleton_key: Name) -> None:
        """Lets a key hand out jobs again after pause_key.

        Args:
            queue (str): the queue's name.
            singleton_key (Name): the key.

        Raises:
            InvalidState: jobs do not hold keys under the queue's policy.
        """
        await self._run(
            "resume_key", {"queue": text(queue), "singleton_key": name_text(singleton_key)}
        )

    async def drop_queue(self, queue: str, force: bool | None = None) -> None:
        """Removes a queue with its history, subscriptions, schedules and grants.

        Args:
            queue (str): the queue's name.
            force (bool): also its live jobs; a worker's later calls about them get not_found.
                Default false.

        Raises:
            QueueNotEmpty: it has live jobs, without force.
        """
        await self._run("drop_queue", {"queue": text(queue)}, force=boolean(force))

    async def grant_queue(self, role: str, queue: str, action: str) -> None:
        """Restricts a database role and its members to the queues and actions granted to it.

        A role without any such grant may do on every queue what its membership in the roles of
        pgbaton allows. Superusers are not restricted.

        Args:
            role (str): the database role.
            queue (str): name of the queue.
            action (str): enqueue, work, operate or monitor.

        Raises:
            NotPermitted: the caller is itself queue-restricted.
            psycopg.errors.UndefinedObject: there is no such role.
            psycopg.errors.InvalidParameterValue: the action is unknown.
        """
        await self._run(
            "grant_queue", {"role": text(role), "queue": text(queue), "action": text(action)}
        )

    async def revoke_queue(self, role: str, queue: str, action: str) -> bool:
        """Revokes a grant; a role that loses its last one is no longer queue-restricted.

        Args:
            role (str): the database role.
            queue (str): name of the queue.
            action (str): enqueue, work, operate or monitor.

        Returns:
            bool: whether it existed.

        Raises:
            NotPermitted: the caller is itself queue-restricted.
            psycopg.errors.InvalidParameterValue: the action is unknown.
        """
        return await self._value(
            bool,
            "revoke_queue",
            {"role": text(role), "queue": text(queue), "action": text(action)},
        )


def _nullable(max_attempts: int | Default | None) -> dict[str, Argument]:
    return {} if max_attempts is DEFAULT else {"max_attempts": integer(max_attempts)}
