"""`stream_jobs`: pushes jobs to a consumer while it has capacity."""

from __future__ import annotations

import asyncio
import json
import logging
import uuid
from collections import deque
from collections.abc import AsyncIterator, Iterable
from functools import partial
from typing import Any

import psycopg

from pgbaton._client.aio.caller import AsyncPool
from pgbaton._client.aio.worker import WorkerCalls
from pgbaton._client.calls import Required, Rows
from pgbaton._client.claim_loop import MAX_WAIT, ClaimLoop
from pgbaton._connection.listener import Listener
from pgbaton._connection.policy import Dsn
from pgbaton._serde.arguments import Interval, checked_iterable, required_text
from pgbaton._serde.codec import Encode
from pgbaton.models import ClaimedJob, Exchange, JobReport, Sleep, UnreadableJson

log = logging.getLogger("pgbaton.streams")

UNDELIVERED = "context canceled: the stream ended before the job was delivered"
ENDS_JOBS = {
    "acknowledge_cancellation",
    "complete_announced",
    "complete_claim",
    "complete_job",
    "complete_jobs",
    "fail_job",
    "fail_jobs",
    "mark_job_unknown_stopped",
    "release_jobs",
    "report_and_claim",
    "stop_job",
    "stop_job_with_retry",
}
ENDS_OTHERS = {
    "drop_queue",
    "mark_worker_unresponsive",
    "recover_stale_jobs",
    "report_crash",
    "reset_fifo_key",
    "reset_running_jobs",
    "run_maintenance",
}
CLOSE_TIMEOUT = 10.0
"""Seconds that a closing stream waits for a claim in progress."""
CHECK = 1.0
"""Seconds after which a full stream checks whether its jobs were finished elsewhere."""


class Streams(WorkerCalls):
    """Manages a client's streams, and tells them when the client's own calls finish their jobs."""

    _dsn: Dsn | None = None

    def __init__(self, pool: AsyncPool, encode: Encode | None = None) -> None:
        super().__init__(pool, encode)
        self._streams: set[JobStream] = set()
        self._listeners: dict[Dsn, Listener] = {}

    async def stream_jobs(
        self,
        worker_id: str,
        tags: Iterable[str] = (),
        max_assigned_jobs: int = 10,
        *,
        queues: Iterable[str] | None = None,
        job_types: Iterable[str] | None = None,
        lease: Interval | None = None,
        listen_dsn: str | None = None,
    ) -> AsyncIterator[list[ClaimedJob]]:
        """Pushes jobs to the consumer as soon as they are claimable and it has capacity.

        Each stream has its own capacity. It falls when jobs are assigned, before they are
        delivered, and rises when a job ends, however it ends: immediately after a call of this
        client, and within about a second after any other. Leases are extended while the stream
        lives.

        The stream ends when the iteration does (`break`, better inside `contextlib.aclosing`), when
        its task is cancelled, when the client is closed, or with the error of a call. Jobs that
        were assigned and not delivered are then released with a message that says so.

        Args:
            worker_id (str): the assignee, 1 to 255 bytes, of one process at a time.
            tags (Iterable[str]): only jobs that carry all of them; default all jobs.
            max_assigned_jobs (int): jobs assigned at once; default 10.
            queues (Iterable[str]): the queues to claim from; default all.
            job_types (Iterable[str]): only these job types; default all.
            lease (timedelta): how long a job is held without being extended; default the queue's.
            listen_dsn (str): the DSN for listening to notifications; default the client's dsn. A
                client with a pool or connection has none: it polls every second.

        Returns:
            AsyncIterator[list[ClaimedJob]]: batches of jobs that run now.

        Raises:
            psycopg.errors.InvalidParameterValue: an argument is out of range.
        """
        if worker_id is None or max_assigned_jobs == 0:  # report_and_claim would accept these
            await self.claim_job_batch(worker_id, batch_size=max_assigned_jobs)  # raises
        stream = JobStream(
            self,
            worker_id,
            list(checked_iterable(tags)),
            max_assigned_jobs,
            None if queues is None else list(checked_iterable(queues)),
            None if job_types is None else list(checked_iterable(job_types)),
            lease,
            self._listener(listen_dsn),
        )
        self._streams.add(stream)
        try:
            async for batch in stream.batches():
                yield batch
        finally:
            await stream.end()

    def _siblings(self, stream: JobStream) -> list[JobStream]:
        """The other streams with the same worker id."""
        return [s for s in self._streams if s is not stream and s.worker_id == stream.worker_id]

    def _listener(self, dsn: Dsn | None) -> Listener | None:
        self._check_fork()
        dsn = dsn or self._dsn
        if dsn is None:
            return None
        listener = self._listeners.setdefault(dsn, Listener(dsn))
        if dsn != self._dsn:
            listener.compare_with(self._first_row)
        return listener

    def _reset_after_fork(self) -> None:
        self._streams, self._listeners = set(), {}

    async def _end_streams(self) -> None:
        while self._streams:  # some may be opened meanwhile
            await asyncio.gather(*(stream.end() for stream in self._streams))
        for listener in self._listeners.values():
            await listener.close()

    async def _call(
        self,
        function: str,
        required: Required,
        optional: Required,
        kind: type[Any] | None = None,
    ) -> tuple[list[str], Rows]:
        answer = await super()._call(function, required, optional, kind)
        if self._streams:
            self._note(function, {**required, **optional}, answer[1])
        return answer

    def _note(self, function: str, given: Required, rows: Rows) -> None:
        """Tells the streams which jobs a call finished."""
        if function in ENDS_OTHERS:
            for stream in self._streams:
                stream.check()
        elif function == "report_and_claim":
            outcomes = json.loads(str(given["outcomes"] or "[]"), parse_int=str)
            for outcome, (_, verdict, *_) in zip(outcomes, rows, strict=False):
                for stream in self._streams if verdict == "ok" else ():
                    stream.free([int(outcome["job_id"])], int(outcome["lease_token"]))
            refused = {row[5] for row in rows if row[0] == "refused"}
            completed = (_ids(str(given[n] or "")) for n in ("completed_ids", "completed_tokens"))
            for job_id, own_token in zip(*completed, strict=True):
                for stream in self._streams if job_id not in refused else ():
                    stream.free([job_id], own_token)
        elif function in ENDS_JOBS:
            ids, token = _ended(function, given, rows), given.get("lease_token")
            for stream in self._streams:
                stream.free(ids, None if token is None else int(str(token)))
                if function == "complete_claim":
                    stream.free_claim(int(str(token or 0)))


def _ended(function: str, given: Required, rows: Rows) -> list[int]:
    """The finished jobs: that of a single-job call, which raises on failure, or those marked ok."""
    if function == "complete_announced" and not rows[0][0]:  # it refuses without an error
        return []
    if (job_id := given.get("job_id")) is not None:
        return [int(str(job_id))]
    if given.get("job_ids") is None:
        return []
    return [job_id for _, job_id, verdict in rows if verdict == "ok"]


def _ids(array: str) -> list[int]:
    """Parses an array literal such as {1,2}."""
    return [int(job_id) for job_id in array.strip("{}").split(",") if job_id]


class JobStream(ClaimLoop):
    """One call of stream_jobs."""

    def __init__(
        self,
        client: Streams,
        worker_id: str,
        tags: list[str],
        capacity: int,
        queues: list[str] | None,
        job_types: list[str] | None,
        lease: Interval | None,
        listener: Listener | None,
    ) -> None:
        super().__init__(listener, partial(client.extend_leases, lease=lease))
        self.worker_id = worker_id
        self._client = client
        self._tags, self._queues, self._job_types = tags, queues, job_types
        self._subscriptions = [
            (queue, job_type)
            for queue in ([None] if queues is None else map(required_text, queues))
            for job_type in ([None] if job_types is None else map(required_text, job_types))
        ]
        self._capacity, self._lease = capacity, lease
        # An idle registration has one filter, so streams that share a worker id need distinct names
        # for it.
        is_alone = not client._siblings(self)
        self._sleeper = worker_id if is_alone else f"{worker_id[:200]}/{uuid.uuid4().hex}"
        self._assigned: dict[int, ClaimedJob] = {}
        self._batches: deque[list[ClaimedJob]] = deque()
        self._changed = asyncio.Event()
        self._has_ended = False
        self._pusher: asyncio.Task[None] | None = None
        self._ending: asyncio.Task[None] | None = None

    # Called by the consumer

    async def batches(self) -> AsyncIterator[list[ClaimedJob]]:
        """Yields claimed batches until the stream ends. Raises the background task's error."""
        self._pusher = self._loop.create_task(self._push())
        self._pusher.add_done_callback(lambda _: self._changed.set())
        while not self._has_ended:
            if self._batches:
                yield self._batches.popleft()
            elif self._pusher.done():
                self._pusher.result()
            else:
                self._changed.clear()
                await self._changed.wait()

    async def end(self) -> None:
        """Ends the iteration and releases undelivered jobs."""
        if self._ending is None:
            self._ending = self._loop.create_task(self._finish())
            # In a callback, because the task that waits here may be cancelled again.
            self._ending.add_done_callback(lambda _: self._client._streams.discard(self))
        await asyncio.shield(self._ending)

    async def _finish(self) -> None:
        self._has_ended = True
        self._changed.set()
        self._work.set()
        if self._pusher is not None:
            # Wait for a claim in progress, since its jobs must be released too.
            await asyncio.wait([self._pusher], timeout=CLOSE_TIMEOUT)
            self._pusher.cancel()
            await asyncio.gather(self._pusher, return_exceptions=True)
        await self._stop_listening()
        while self._batches:
            await self._release(self._batches.popleft())

    async def _release(self, batch: list[ClaimedJob]) -> None:
        ids, token = [job.id for job in batch], batch[0].lease_token
        try:
            await self._client.report_and_claim(
                JobReport(id, token, "released", error_message=UNDELIVERED) for id in ids
            )
        except psycopg.Error as error:
            log.warning(
                "could not release jobs %s; they return when their leases expire: %s", ids, error
            )

    # Called after the client's calls

    def free(self, job_ids: Iterable[int], lease_token: int | None = None) -> None:
        """Frees the capacity of finished jobs.

        With a token, only jobs of that claim count: a failed job may be claimed again before the
        call that failed it returns.
        """
        for job_id in job_ids:
            job = self._assigned.get(job_id)
            if job is not None and lease_token in (None, job.lease_token):
                del self._assigned[job_id]
                self._work.set()

    def free_claim(self, lease_token: int) -> None:
        self.free([id for id, job in self._assigned.items() if job.lease_token == lease_token])

    def check(self) -> None:
        """Requests a renewal soon, because jobs of the stream may have been finished."""
        self._is_check_due = True
        self._work.set()

    # The background task

    async def _push(self) -> None:
        while not self._has_ended:
            await self._step()

    def _held(self) -> Iterable[ClaimedJob]:
        return self._assigned.values()

    def _has_capacity(self) -> bool:
        # An invalid capacity must reach the database, which raises the error.
        return len(self._assigned) < self._capacity or not self._assigned

    def _may_sleep(self) -> bool:
        return not self._has_ended

    async def _request_jobs(self) -> Exchange:
        free = self._capacity - len(self._assigned)
        return await self._client.report_and_claim(
            None, self.worker_id, self._subscriptions, self._tags, free, self._lease
        )

    async def _deliver(self, jobs: list[ClaimedJob]) -> None:
        readable = [job for job in jobs if not isinstance(job.payload, UnreadableJson)]
        self._assigned.update((job.id, job) for job in readable)
        if readable:
            self._batches.append(readable)
            self._changed.set()
        if len(readable) < len(jobs):
            await self._fail_unreadable(jobs)
        for sibling in self._client._siblings(self):
            sibling.wake()  # the claim removed the worker's idle registration

    async def _fail_unreadable(self, jobs: list[ClaimedJob]) -> None:
        """Permanently fails the jobs whose payload cannot be decoded; a retry would not help."""
        await self._client.report_and_claim(
            JobReport(job.id, job.lease_token, "failed", None, str(job.payload), retryable=False)
            for job in jobs
            if isinstance(job.payload, UnreadableJson)
        )

    def wake(self) -> None:
        """Makes the stream claim, and register as idle again if there is no work."""
        self._work.set()

    def _on_verdict(self, job: ClaimedJob, verdict: str) -> None:
        if verdict != "cancel_requested":
            self._assigned.pop(job.id, None)

    async def _wait_for_capacity(self) -> None:
        if not await self._sleep(CHECK):
            self._is_check_due = True

    async def _register(self, take_turns: bool) -> Sleep:
        return await self._client.wait_for_jobs(
            self._sleeper, self._queues, self._job_types, self._tags, MAX_WAIT, take_turns
        )
