"""Passes failures to the log and to the hooks `on_error` and `on_failed_for_good`."""

from __future__ import annotations

import asyncio
import contextvars
from collections.abc import Callable
from functools import partial

from pgbaton._runtime.application import post
from pgbaton._runtime.context import Context
from pgbaton._runtime.events import log
from pgbaton._runtime.hooks import Failure, Observer, is_asynchronous
from pgbaton._runtime.outcomes import Failed
from pgbaton._runtime.running import RunningJob


class Observers:
    """What a hook raises is only logged: the attempt has failed already."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.running: set[asyncio.Task[None]] = set()

    def tell(self, job: RunningJob, failed: Failed, is_final: bool) -> None:
        self._context.log.failure(job, failed, is_final)
        failure = Failure(job, failed.error, failed.message, is_final)
        for observer in self._context.app.hooks.observers_of(failure):
            task = self._context.spawn(self._call(observer, failure))
            self.running.add(task)
            task.add_done_callback(self.running.discard)

    async def _call(self, observer: Observer, failure: Failure) -> None:
        if is_asynchronous(observer):
            await self._context.app.call(_in_loop(observer, failure))
            return
        loop, done = asyncio.get_running_loop(), asyncio.Event()

        def in_thread() -> Callable[[], None]:
            try:
                contextvars.copy_context().run(observer, failure)
            except BaseException:
                _log_error(observer)
            return partial(post, loop, done.set)

        self._context.threads.run(in_thread)
        await done.wait()


async def _in_loop(observer: Observer, failure: Failure) -> None:
    task = asyncio.current_task()
    try:
        await observer(failure)
    except BaseException as error:  # SystemExit would end the loop
        if isinstance(error, asyncio.CancelledError) and task and task.cancelling():
            raise
        _log_error(observer)


def _log_error(observer: Observer) -> None:
    log.exception("the hook %r failed", observer, extra={"pgbaton_event": "hook"})
