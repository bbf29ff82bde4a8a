"""The response that sends server-sent events.

Not sse-starlette's: the versions that end streams at shutdown cannot be installed with the
Starlette of FastAPI 0.115.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import aclosing

from starlette.responses import StreamingResponse
from starlette.types import Message, Receive, Scope, Send

from pgbaton.http._responses import log

SEND_TIMEOUT = 30.0
"""Seconds that one write may take before the stream is closed."""
SHUTDOWN_GRACE = 1.0
"""Seconds that a stream has to finish once the gateway is stopping."""
HEADERS = {"Cache-Control": "no-store", "Connection": "keep-alive", "X-Accel-Buffering": "no"}


class Events(StreamingResponse):
    """Sends encoded events until they end, the client leaves or stalls, or `stopping` is set.

    The generator is closed in every case, which releases the jobs that it has not sent.
    """

    def __init__(self, events: AsyncGenerator[bytes], stopping: asyncio.Event) -> None:
        super().__init__(events, headers=HEADERS, media_type="text/event-stream")
        self._events = events
        self._stopping = stopping

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        gone = asyncio.create_task(self.listen_for_disconnect(receive))
        tasks = [gone, *map(asyncio.create_task, (self._stream(send, gone), self._shutdown()))]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
        for task in done:
            task.result()

    async def _stream(self, send: Send, gone: asyncio.Task[None]) -> None:
        async def send_in_time(message: Message) -> None:
            async with asyncio.timeout(SEND_TIMEOUT):
                await send(message)
            # The server drops writes to a closed connection, and the rest would count as sent.
            if gone.done():
                await asyncio.Future()  # until it is cancelled

        try:
            async with aclosing(self._events):
                await self.stream_response(send_in_time)
        except TimeoutError:
            log.info("closed a stream that was not read for %s seconds", SEND_TIMEOUT)

    async def _shutdown(self) -> None:
        await self._stopping.wait()
        await asyncio.sleep(SHUTDOWN_GRACE)
