"""Calls handlers inside their hooks."""

from __future__ import annotations

import asyncio
import contextvars
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack, ExitStack

from pgbaton._runtime.handlers.hooks import Around, enter, enter_async
from pgbaton._runtime.handlers.stacks import task_locator, thread_locator
from pgbaton._runtime.handlers.tracing import consumer_span
from pgbaton._runtime.jobs.run import CURRENT, Run
from pgbaton._runtime.outcomes import (
    Completed,
    Failed,
    Outcome,
    Stopped,
    is_unstored,
    of_error,
    of_result,
)


def run_sync(run: Run, around: Sequence[Around], loop: asyncio.AbstractEventLoop) -> Outcome:
    """Runs a handler in a fresh context, so its context variables do not leak to the next job."""
    if run.handler.timeout is not None:
        run.locate = thread_locator()
    run.context = context = contextvars.copy_context()
    return context.run(_call_sync, run, around, loop)


def _call_sync(run: Run, around: Sequence[Around], loop: asyncio.AbstractEventLoop) -> Outcome:
    CURRENT.set(run.job)
    run.is_called = True
    result = None  # stays None if a hook suppresses the handler's exception
    unstored = None
    try:
        if not around:
            return of_result(run.handler.function(run.job))
        with ExitStack() as stack:
            try:
                enter(stack, around, run.job, loop)
                result = run.handler.function(run.job)
            except Exception as error:
                if not is_unstored(error):
                    raise
                unstored = of_error(error)
            finally:  # before the hooks reset their variables
                run.context = contextvars.copy_context()
        return unstored or of_result(result)
    except BaseException as error:  # sys.exit in a handler ends the handler only
        return of_error(error, run.handler.rules)


class ProcessError(Exception):
    """Represents a handler's exception that could not be sent back from its process."""


def run_within(
    run: Run,
    around: Sequence[Around],
    loop: asyncio.AbstractEventLoop,
    run_it: Callable[[], Outcome],
) -> Outcome:
    """Runs a process handler inside the hooks, which see the exception that it raised."""
    run.context = context = contextvars.copy_context()
    return context.run(_call_within, run, around, loop, run_it)


def _call_within(
    run: Run,
    around: Sequence[Around],
    loop: asyncio.AbstractEventLoop,
    run_it: Callable[[], Outcome],
) -> Outcome:
    CURRENT.set(run.job)
    outcome: Outcome = Completed()
    raised: BaseException | None = None
    try:
        with ExitStack() as stack:
            try:
                enter(stack, around, run.job, loop)
                outcome = run_it()
            finally:
                run.context = contextvars.copy_context()
            if isinstance(outcome, Failed) and not outcome.has_returned:
                raised = outcome.error or ProcessError(outcome.message)
                raise raised
        return outcome if raised is None else Completed()
    except BaseException as error:
        return outcome if error is raised else of_error(error, run.handler.rules)


async def run_async(run: Run, around: Sequence[Around]) -> Outcome:
    """Raises only a tracer's errors, and a cancellation that precedes the handler's start."""
    with consumer_span(run) as note:
        outcome = await run_async_untraced(run, around)
        note(outcome)
        return outcome


async def run_async_untraced(run: Run, around: Sequence[Around]) -> Outcome:
    CURRENT.set(run.job)
    run.is_called = True
    if run.handler.timeout is not None:
        run.locate, run.context = task_locator(), contextvars.copy_context()
    result = unstored = None
    try:
        if not around:
            try:
                return of_result(await run.handler.function(run.job))
            finally:
                run.has_seen_cancel |= run.is_task_cancelled
                run.context = contextvars.copy_context()
        async with AsyncExitStack() as stack:
            try:
                await enter_async(stack, around, run.job)
                run.context = contextvars.copy_context()  # for the warning of a timeout
                result = await run.handler.function(run.job)
            except Exception as error:
                if not is_unstored(error):
                    raise
                unstored = of_error(error)
            finally:  # before the hooks exit, since the handler sees no later cancellation
                run.has_seen_cancel |= run.is_task_cancelled
                run.context = contextvars.copy_context()
        return unstored or of_result(result)
    except asyncio.CancelledError as error:
        return of_error(error) if run.cancel_reason is None else Stopped()
    except BaseException as error:  # SystemExit would end the loop
        return of_error(error, run.handler.rules)
