"""The application's event loop, as seen from the worker's control thread."""

from __future__ import annotations

import asyncio
import contextvars
import signal
import socket
from collections.abc import Callable, Coroutine, Iterator
from contextlib import ExitStack, contextmanager, suppress
from threading import Thread
from typing import Any

from pgbaton._runtime.handlers.hooks import Hooks
from pgbaton._util.signals import is_main_thread, restart_system_calls


class Application:
    """Where async handlers, async hooks and the lifespan run. Created in that loop."""

    def __init__(self, hooks: Hooks) -> None:
        self.hooks = hooks
        self.loop = asyncio.get_running_loop()
        self.state: Any = None
        """What the lifespan yielded."""
        self._context = contextvars.copy_context()
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def has_tasks(self) -> bool:
        return bool(self._tasks)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Starts a task with a fresh context. Call it in the application's loop."""
        task = self.loop.create_task(work, context=self._context.copy())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def spawn_handler(self, work: Coroutine[Any, Any, None]) -> None:
        """Like `spawn`, for work that calls `forget` when it ends, which saves a loop iteration."""
        self._tasks.add(self.loop.create_task(work, context=self._context.copy()))

    def forget(self, task: asyncio.Task[Any]) -> None:
        self._tasks.discard(task)

    async def call[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Runs work in the application's loop. Call it from the control thread."""
        try:
            future = asyncio.run_coroutine_threadsafe(work, self.loop)
        except RuntimeError:  # the loop is closed
            work.close()
            raise
        return await asyncio.wrap_future(future)


def run_loop[T](work: Coroutine[Any, Any, T], has_stragglers: Callable[[], bool]) -> T:
    """Like `asyncio.run`, which would wait for a handler that ignores its cancellation."""
    runner = asyncio.Runner()
    try:
        return runner.run(work)
    finally:
        if has_stragglers():
            asyncio.set_event_loop(None)
            Thread(target=runner.close, name="pgbaton-loop", daemon=True).start()
        else:
            runner.close()


@contextmanager
def woken_by_signals() -> Iterator[None]:
    """Python runs a signal's handler in the main thread, whose loop must wake up for that."""
    with ExitStack() as stack:
        if is_main_thread():
            restart_system_calls()
            loop = asyncio.get_running_loop()
            reader, writer = map(stack.enter_context, socket.socketpair())
            writer.setblocking(False)
            with suppress(NotImplementedError):  # Windows' loop wakes up by itself
                loop.add_reader(reader, reader.recv, 4096)
                stack.callback(loop.remove_reader, reader)
                before = signal.set_wakeup_fd(writer.fileno(), warn_on_full_buffer=False)
                stack.callback(signal.set_wakeup_fd, before)
        yield


def post(loop: asyncio.AbstractEventLoop, call: Callable[..., object], *arguments: Any) -> None:
    """Schedules a call from any thread, unless the loop is closed."""
    with suppress(RuntimeError):
        loop.call_soon_threadsafe(call, *arguments)
