"""Calls that an async handler has passed to an executor, as with `asyncio.to_thread`.

Cancelling the handler does not stop one that has begun, so the job has to wait for it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextlib import suppress
from functools import partial
from typing import Any

from pgbaton._runtime.handlers.application import post
from pgbaton._runtime.jobs.run import CURRENT, Run, RunningJob


def track_offloading(loop: asyncio.AbstractEventLoop) -> None:
    """Wraps the loop's `run_in_executor`, once. Calls from outside a handler pass through."""
    if not isinstance(loop.run_in_executor, _RunInExecutor):
        loop.run_in_executor = _RunInExecutor(loop)  # type: ignore[assignment, method-assign]


async def wait_for_offloaded(run: Run) -> None:
    """Ignores cancellations, since they would not stop the calls either."""
    with suppress(asyncio.CancelledError):
        await asyncio.sleep(0)  # a call that was cancelled just now has yet to be noted
    for ended in run.offloaded:
        while not ended.is_set():
            with suppress(asyncio.CancelledError):
                await ended.wait()


class _RunInExecutor:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._original = loop.run_in_executor

    def __call__(
        self, executor: Executor | None, func: Callable[..., Any], *args: Any
    ) -> asyncio.Future[Any]:
        if (job := CURRENT.get(None)) is None:
            return self._original(executor, func, *args)
        if executor is None:  # a loop does not reveal its default executor
            call: Future[Any] = Future()
            awaited = self._original(None, _call, call, partial(func, *args))
        else:
            call = executor.submit(func, *args)
            awaited = asyncio.wrap_future(call, loop=self._loop)
        awaited.add_done_callback(partial(self._note, job, call))
        return awaited

    def _note(self, job: RunningJob, call: Future[Any], awaited: asyncio.Future[Any]) -> None:
        """A call that the handler gave up by itself does not count."""
        if awaited.cancelled() and job._run.cancel_reason and not call.cancel():
            ended = asyncio.Event()
            job._run.offloaded += (ended,)
            call.add_done_callback(lambda _: post(self._loop, ended.set))


def _call(call: Future[None], function: Callable[[], Any]) -> Any:
    if not call.set_running_or_notify_cancel():
        return None
    try:
        return function()
    finally:
        call.set_result(None)
