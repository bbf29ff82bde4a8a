"""Application hooks: around attempts, on failures, and for the worker's lifespan."""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Sequence
from contextlib import (
    AbstractAsyncContextManager,
    AbstractContextManager,
    AsyncExitStack,
    ExitStack,
    asynccontextmanager,
    contextmanager,
)
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from types import TracebackType
from typing import Any

from pgbaton._client.aio.client import AsyncClient
from pgbaton._runtime import timing
from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._runtime.outcomes import Outcome
from pgbaton._util.safe_log import SafeLog

log = SafeLog(logging.getLogger("pgbaton.worker"))

type Surrounding = AbstractContextManager[Any] | AbstractAsyncContextManager[Any]
type Around = Callable[[RunningJob], Surrounding]
type Lifespan = Callable[[], Surrounding]


@dataclass(frozen=True, slots=True)
class Failure:
    """A failed attempt, as passed to `on_error`, `on_failed_for_good` and `on_retry_expired`."""

    job: RunningJob
    """`job.attempt` of `job.max_attempts`."""
    error: BaseException | None
    """What the handler raised; None if it raised nothing, as when its process was killed, or if
    the exception cannot leave its process."""
    message: str
    """The message stored as the job's error."""
    is_final: bool
    """Whether the job failed permanently; else it runs again, unless it has missed its deadline."""
    missed_deadline: datetime | None = None
    """The job's deadline, if no further attempt can start before it."""
    stack: str = field(default="", kw_only=True, compare=False, repr=False)
    """The traceback as text, also of a handler in another process; empty if there is none."""


type Observer = Callable[[Failure], Any]
type Timer = Callable[[AsyncClient], Awaitable[float]]
"""Awaited before the first claim, and again after the seconds that it returns."""


@dataclass(eq=False)
class Hooks:
    """The hooks registered with a worker."""

    around: list[Around] = field(default_factory=list)
    on_error: list[Observer] = field(default_factory=list)
    on_failed_for_good: list[Observer] = field(default_factory=list)
    on_retry_expired: list[Observer] = field(default_factory=list)
    after_expiry: list[Observer] = field(default_factory=list)
    """Like on_retry_expired, but only once the job has ended."""
    lifespan: Lifespan | None = None
    at_thread_end: list[Callable[[], object]] = field(default_factory=list)
    timers: list[Timer] = field(default_factory=list)
    on_outcome: list[Callable[[RunningJob, Outcome], None]] = field(default_factory=list)
    """Called where the handler ran, before the next job starts there. They must not raise."""

    def observers_of(self, failure: Failure, is_new_error: bool = True) -> list[Observer]:
        """`is_new_error`: an attempt has just failed, as opposed to a job that only expires."""
        return [
            *(self.on_error if is_new_error else ()),
            *(self.on_failed_for_good if failure.is_final else ()),
            *(self.on_retry_expired if failure.missed_deadline else ()),
        ]


def is_asynchronous(function: Any) -> bool:
    """Whether calling the function or callable object returns something to await."""
    function = unbound(function)
    call = None if isinstance(function, type) else function.__call__
    return any(map(inspect.iscoroutinefunction, (function, call)))


def unbound(function: Any) -> Any:
    """What a `functools.partial` calls."""
    while isinstance(function, partial):
        function = function.func
    return function


def as_context_manager(function: Callable[..., Any]) -> Callable[..., Surrounding]:
    """Also accepts a generator function without contextlib's decorator."""
    if inspect.isasyncgenfunction(function):
        return asynccontextmanager(function)
    if inspect.isgeneratorfunction(function):
        return contextmanager(function)
    return function


def enter(
    stack: ExitStack, hooks: Sequence[Around], job: RunningJob, loop: asyncio.AbstractEventLoop
) -> None:
    """Enters the hooks in a handler's thread. Asynchronous hooks run in the event loop."""
    for hook in hooks:
        surrounding = hook(job)
        if isinstance(surrounding, AbstractAsyncContextManager):
            surrounding = ThreadBridge(surrounding, loop)
        stack.enter_context(surrounding)


async def enter_async(stack: AsyncExitStack, hooks: Sequence[Around], job: RunningJob) -> None:
    for hook in hooks:
        surrounding = hook(job)
        if isinstance(surrounding, AbstractAsyncContextManager):
            await stack.enter_async_context(surrounding)
        else:
            stack.enter_context(surrounding)


class ThreadBridge:
    """Lets a thread use an asynchronous context manager, by running it in the event loop."""

    def __init__(
        self, surrounding: AbstractAsyncContextManager[Any], loop: asyncio.AbstractEventLoop
    ) -> None:
        self._surrounding = surrounding
        self._loop = loop

    def __enter__(self) -> Any:
        return self._wait_for(self._enter())

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> bool | None:
        is_taken: bool | None = self._wait_for(self._exit(kind, error, trace))
        return is_taken

    async def _enter(self) -> Any:
        return await self._surrounding.__aenter__()

    async def _exit(self, *error: Any) -> bool | None:
        return await self._surrounding.__aexit__(*error)

    def _wait_for(self, work: Coroutine[Any, Any, Any]) -> Any:
        result, error = asyncio.run_coroutine_threadsafe(_caught(work), self._loop).result()
        if error is not None:
            raise error
        return result


async def _caught(work: Coroutine[Any, Any, Any]) -> tuple[Any, BaseException | None]:
    """Returns the result, or the exception, which could stop the loop if raised (sys.exit)."""
    try:
        return await work, None
    except (SystemExit, KeyboardInterrupt) as error:
        return None, error


class LifespanTask:
    """Runs the lifespan, entering and leaving it in one task, as some context managers require."""

    def __init__(self, make: Lifespan) -> None:
        self._make = make
        self._is_over = asyncio.Event()
        self._state: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        self._task: asyncio.Task[None] | None = None

    async def begin(self) -> Any:
        """Enters the lifespan and returns the state for handlers."""
        self._task = asyncio.create_task(self._live())
        await asyncio.wait([self._task, self._state], return_when=asyncio.FIRST_COMPLETED)
        if not self._state.done():
            self._task.result()
        return self._state.result()

    async def end(self, seconds: float) -> None:
        """Leaves the lifespan, and interrupts it on timeout."""
        if self._task is None:
            return
        self._is_over.set()
        if not self._state.done():  # it has not begun yet
            self._task.cancel()
        if not self._task.done():
            _, late = await asyncio.wait([self._task], timeout=seconds)
            if late:
                log.warning("lifespan shutdown took longer than %.0f s: interrupted", seconds)
                self._task.cancel()
                await asyncio.wait(late, timeout=timing.GRACE)
        if self._task.done() and not self._task.cancelled() and self._state.done():
            self._task.result()

    async def _live(self) -> None:
        async with _entered(self._make()) as made:
            self._state.set_result(made)
            await self._is_over.wait()


@asynccontextmanager
async def _entered(surrounding: Surrounding) -> AsyncIterator[Any]:
    if isinstance(surrounding, AbstractAsyncContextManager):
        async with surrounding as made:
            yield made
    else:
        with surrounding as made:
            yield made
