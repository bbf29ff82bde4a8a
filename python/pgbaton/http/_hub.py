"""Pushes messages to event streams. All streams of one caller and queue share a claim loop."""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from collections import deque
from collections.abc import Iterator

import psycopg

from pgbaton._client.aio.client import AsyncClient
from pgbaton._client.claim_loop import MAX_WAIT, ClaimLoop
from pgbaton._connection.idle import POLL
from pgbaton._connection.listener import Listener
from pgbaton._connection.loss import is_connection_lost
from pgbaton._connection.policy import retry_delays
from pgbaton._connection.waiting import wait_for_event
from pgbaton.http._deliveries import Delivery, DeliveryId, deliveries_of
from pgbaton.models import ClaimedJob, Exchange, JobReport, Sleep

log = logging.getLogger("pgbaton.http")

MAX_CLAIM = 1000
CHECK = 10.0
"""Maximum seconds between renewals, which also detect messages that were finished elsewhere."""
HEARTBEAT_INTERVAL = 2.0
"""Seconds between heartbeats while messages are held. Heartbeats report cancellations."""


class Stream:
    """The messages of one reader: at most `capacity`, whether sent yet or not."""

    def __init__(self, capacity: int) -> None:
        self.capacity = capacity
        self.held: dict[int, Delivery] = {}
        self.outbox: deque[Delivery | DeliveryId] = deque()
        """Messages to send. An id alone announces that the message was cancelled."""
        self.has_ended = False
        self._changed = asyncio.Event()

    @property
    def free(self) -> int:
        return self.capacity - len(self.held)

    def give(self, delivery: Delivery) -> None:
        self.held[delivery.job.id] = delivery
        self.put(delivery)

    def put(self, item: Delivery | DeliveryId) -> None:
        self.outbox.append(item)
        self._changed.set()

    def end(self) -> None:
        self.has_ended = True
        self._changed.set()

    async def next(self, seconds: float) -> Delivery | DeliveryId | None:
        """The next item to send; None on timeout or once the stream has ended."""
        if not self.outbox and not self.has_ended:
            self._changed.clear()
            await wait_for_event(self._changed, seconds)
        return self.outbox.popleft() if self.outbox and not self.has_ended else None


class Hub(ClaimLoop):
    """Claims and renews messages for its streams, and releases those that it could not send."""

    def __init__(self, client: AsyncClient, listener: Listener, caller: str, queue: str) -> None:
        super().__init__(listener, client.extend_leases, CHECK)
        self._client = client
        self.queue = queue
        self.worker_id = worker_name(f"{socket.gethostname()} {os.getpid()} {caller}: {queue}")
        self.streams: dict[Stream, None] = {}
        self._to_release: list[ClaimedJob] = []
        self._cancelled: set[int] = set()
        self._beat_at = float("-inf")
        self._task: asyncio.Task[None] | None = None

    # Called by request handlers

    async def check(self) -> None:
        """Raises if the queue does not exist or the caller may not consume from it."""
        await self._register(take_turns=False)

    def open(self, capacity: int) -> Stream:
        stream = Stream(capacity)
        self.streams[stream] = None
        self._work.set()
        if self._task is None or self._task.done():
            self._task = self._loop.create_task(self._serve())
        return stream

    def close(self, stream: Stream) -> None:
        """Removes the stream now. Its unsent messages are released in the background.

        The reader may still be working on a sent one, so that waits for its ack or its lease.
        """
        if stream not in self.streams:
            return
        del self.streams[stream]
        unsent = {item.job.id for item in stream.outbox if isinstance(item, Delivery)}
        self._to_release += [held.job for held in stream.held.values() if held.job.id in unsent]
        self._cancelled -= stream.held.keys()
        stream.held.clear()
        self._work.set()

    def find(self, wanted: DeliveryId) -> tuple[Stream, Delivery] | None:
        """The stream that holds the delivery with exactly this id, if any."""
        for stream in self.streams:
            if (held := stream.held.get(wanted.job_id)) and held.id == wanted:
                return stream, held
        return None

    def ended(self, stream: Stream, job_id: int, lease_token: int) -> None:
        """Frees the capacity of a message that was acknowledged, rejected or lost."""
        held = stream.held.get(job_id)
        if held is not None and held.job.lease_token != lease_token:
            return  # it was rejected, and claimed again before the rejection returned
        self._cancelled.discard(job_id)
        if held is not None:
            del stream.held[job_id]
            self._work.set()

    @property
    def is_idle(self) -> bool:
        return not self.streams and (self._task is None or self._task.done())

    async def finish(self) -> None:
        """Ends all streams and waits until their unsent messages are released."""
        for stream in list(self.streams):
            stream.end()
            self.close(stream)
        if self._task is not None:
            await asyncio.gather(self._task, return_exceptions=True)

    # The background task

    async def _serve(self) -> None:
        # A stream may be opened while the listening stops.
        while self.streams or self._to_release:
            await self._serve_streams()
            await self._stop_listening()

    async def _serve_streams(self) -> None:
        delays = retry_delays(POLL)
        while self.streams or self._to_release:
            try:
                await self._step()
                delays = retry_delays(POLL)
            except psycopg.Error as error:
                outages = (psycopg.OperationalError, psycopg.errors.ReadOnlySqlTransaction)
                if not (isinstance(error, outages) or is_connection_lost(error)):
                    log.warning("closing the streams of %s: %s", self.queue, error)
                    self._end_streams()
                    continue
                log.warning("streams of %s are waiting: %s", self.queue, error)
                if not self.streams:
                    self._to_release.clear()  # the leases will expire
                    return
                await asyncio.sleep(next(delays))
            except Exception:
                # Otherwise readers would get pings but never a message.
                log.exception("closing the streams of %s", self.queue)
                self._end_streams()

    def _end_streams(self) -> None:
        for stream in list(self.streams):
            stream.end()
            self.close(stream)
        self._to_release.clear()

    def _has_capacity(self) -> bool:
        return any(stream.free for stream in self.streams)

    def _may_sleep(self) -> bool:
        return bool(self.streams) and not self._to_release

    async def _request_jobs(self) -> Exchange:
        free = sum(stream.free for stream in self.streams)
        return await self._client.report_and_claim(
            None, self.worker_id, [(self.queue, None)], batch_size=min(free, MAX_CLAIM)
        )

    async def _deliver(self, jobs: list[ClaimedJob]) -> None:
        """Distributes the jobs round-robin among the streams with free capacity."""
        deliveries = await deliveries_of(self._client, self.queue, jobs)
        turn = deque(stream for stream in self.streams if stream.free)
        served: dict[Stream, None] = {}
        for delivery in deliveries:
            if not turn:  # streams have ended meanwhile
                self._to_release.append(delivery.job)
                continue
            stream = turn.popleft()
            stream.give(delivery)
            served[stream] = None
            if stream.free:
                turn.append(stream)
        for stream in served:  # the others come first next time
            self.streams[stream] = self.streams.pop(stream)

    async def _release(self) -> None:
        if left := [JobReport(job.id, job.lease_token, "released") for job in self._to_release]:
            await self._client.report_and_claim(left)
            del self._to_release[: len(left)]

    async def _renew(self) -> None:
        await self._release()
        await super()._renew()
        await self._send_heartbeat()

    def _held(self) -> Iterator[ClaimedJob]:
        return (held.job for stream in self.streams for held in stream.held.values())

    def _on_verdict(self, job: ClaimedJob, verdict: str) -> None:
        # The message may have been acknowledged, or its stream closed, during the renewal.
        stream = next((stream for stream in self.streams if job.id in stream.held), None)
        if stream is None:
            return
        if verdict == "cancel_requested":
            self._cancel(stream, job.id)
        else:
            self.ended(stream, job.id, job.lease_token)

    def _cancel(self, stream: Stream, job_id: int) -> None:
        if job_id not in self._cancelled:
            self._cancelled.add(job_id)
            stream.put(stream.held[job_id].id)

    @property
    def _next_beat(self) -> float:
        is_busy = any(stream.held for stream in self.streams)
        return self._beat_at + (HEARTBEAT_INTERVAL if is_busy else MAX_WAIT.total_seconds())

    async def _send_heartbeat(self) -> None:
        """Lists the hub as a worker of the queue, and learns which messages were cancelled."""
        now = self._loop.time()
        if not self.streams or now < self._next_beat:
            return
        capacity = sum(stream.capacity for stream in self.streams)
        cancelled = await self._client.worker_heartbeat(self.worker_id, capacity)
        self._beat_at = now
        for stream in self.streams:
            for job_id in stream.held.keys() & cancelled:
                self._cancel(stream, job_id)

    async def _wait_for_capacity(self) -> None:
        await self._sleep(MAX_WAIT.total_seconds())

    async def _sleep(self, seconds: float) -> bool:
        return await super()._sleep(min(seconds, self._next_beat - self._loop.time()))

    async def _register(self, take_turns: bool) -> Sleep:
        return await self._client.wait_for_jobs(
            self.worker_id, [self.queue], max_wait=MAX_WAIT, take_turns=take_turns
        )


def worker_name(text: str) -> str:
    """The gateway's worker id, cut to the limit of 255 bytes."""
    return f"http {text}".encode()[:255].decode(errors="ignore")
