"""The program of a worker process. It talks to its Spark task through a pipe."""

from __future__ import annotations

import asyncio
import inspect
import os
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager, AsyncExitStack, suppress
from dataclasses import replace
from functools import partial
from multiprocessing.connection import Connection
from typing import Any, NoReturn

import psycopg
from pyspark import cloudpickle

from pgbaton._runtime.application import post
from pgbaton._runtime.frames import is_raised_by_us, report_of
from pgbaton._runtime.hooks import as_context_manager, is_asynchronous
from pgbaton._runtime.outcomes import cleaned, message_of
from pgbaton._runtime.output import buffer_by_line, flush_output
from pgbaton._runtime.registry import REGISTRY
from pgbaton._runtime.restart import finalize
from pgbaton._runtime.supervisor import Supervisor
from pgbaton.spark._work.shipping import Accumulators
from pgbaton.spark._work.spec import LIFESPAN_ADVICE, WorkerSpec
from pgbaton.spark._work.worker_process import Assignment, Exit, Message
from pgbaton.tasks import Task
from pgbaton.worker import Worker

SAMPLE_SECONDS = 0.1
DAEMON_SECONDS = 2.0
"""How long the user's daemon threads, such as a sender, may go on after the last job."""


def main(descriptor: int) -> NoReturn:
    os.set_inheritable(descriptor, False)
    buffer_by_line()
    pipe = Connection(descriptor)
    Child(pipe, pipe.recv()).run()
    flush_output()
    os._exit(0)


class Child:
    """Runs one Worker, and tells the task whether it has jobs and how it ended."""

    def __init__(self, pipe: Connection, assignment: Assignment) -> None:
        self._pipe = pipe
        self._assignment = assignment
        self._accumulators = Accumulators(assignment.accumulators)
        self._sending = threading.RLock()
        self._failure: Exit | None = None
        self._has_started = False
        self._activity: Message | None = None
        self._outcomes = 0

    def run(self) -> None:
        self._assignment.task.restore()
        try:
            spec, dsn = self._assignment.spec.load(), self._assignment.dsn.load()
        except BaseException as error:
            return self._send(_failure("the executors cannot load the handler", error, True))
        try:
            ended = Exit(asyncio.run(self._work(spec, dsn)))
        except BaseException as error:
            ended = _failure("a worker failed", error)
        self._send_additions()
        self._send(self._failure or ended)
        # The job of a handler that still runs was released, so that handler must die at once.
        if REGISTRY.is_empty:
            _wait_for_daemons()
            finalize(max(DAEMON_SECONDS, spec.shutdown_seconds))
            self._send_additions()

    async def _work(self, spec: WorkerSpec, dsn: Any) -> int:
        handler = spec.handler
        if not (isinstance(handler, Task) or is_asynchronous(handler)):
            handler = partial(_call, handler, asyncio.get_running_loop())
        spec = replace(spec, handler=handler, lifespan=partial(self._lifespan, spec.lifespan))
        worker = spec.build(dsn, self._assignment.worker_id, self._assignment.isolated_jobs)
        if self._assignment.accumulators:
            worker.around(self._accumulating)
        threading.Thread(
            target=self._serve, args=[worker], name="pgbaton-task", daemon=True
        ).start()
        return (await worker.run_async()).completed

    async def _lifespan(self, make: Callable[[], Any] | None) -> AsyncIterator[Any]:
        stack = AsyncExitStack()
        state = None if make is None else await self._enter(stack, make)
        self._has_started = True
        yield state
        self._send("closing")
        try:
            await stack.aclose()
        except asyncio.CancelledError:
            message = "the end of lifespan was interrupted: pass a longer shutdown_timeout"
            self._failure = Exit(error=message, is_fatal=True)
        except BaseException as error:
            self._failure = _failure("lifespan failed at its end", error, True)
        else:
            self._send("closed")

    async def _enter(self, stack: AsyncExitStack, make: Callable[[], Any]) -> Any:
        try:
            made: Any = as_context_manager(make)()
            if isinstance(made, AbstractAsyncContextManager):
                return await stack.enter_async_context(made)
            if isinstance(made, AbstractContextManager):
                return stack.enter_context(made)
        except Exception as error:
            self._failure = _failure("lifespan failed", error)
            raise
        message = f"lifespan returned {type(made).__name__} instead of yielding: {LIFESPAN_ADVICE}"
        self._failure = Exit(error=message, is_fatal=True)
        raise TypeError(message)

    def _accumulating(self, _: object) -> Iterator[None]:
        """Sends additions before the job is reported, so that a later crash cannot lose them."""
        try:
            yield
        finally:
            self._send_additions()

    def _serve(self, worker: Worker) -> None:
        """Obeys the task until it asks for a stop, or is gone."""
        told = None
        with suppress(EOFError, OSError):
            while True:
                request = self._pipe.recv() if self._pipe.poll(SAMPLE_SECONDS) else None
                if request == "stop":
                    break
                if self._has_started and (run := worker._supervisor) is not None:
                    post(run.loop, self._sample, run)
                    if request == "retire":
                        post(run.loop, run.lifecycle.retire, "has nothing to run")
                if self._activity is not None and self._activity != told:
                    self._send(told := self._activity)
        worker.stop()

    def _sample(self, run: Supervisor) -> None:
        """In the worker's control thread, which must not wait for the pipe."""
        outcomes = sum(each.reporter.counts.total() for each in run.consumers)
        is_idle = all(each.context.slots.is_idle for each in run.consumers)
        self._activity = "idle" if is_idle and outcomes == self._outcomes else "busy"
        self._outcomes = outcomes

    def _send_additions(self) -> None:
        with self._sending:
            if added := self._accumulators.take():
                self._send(added)

    def _send(self, message: Message) -> None:
        with self._sending, suppress(OSError):  # the task may be gone
            self._pipe.send_bytes(cloudpickle.dumps(message))


def _call(handler: Callable[[Any], Any], loop: asyncio.AbstractEventLoop, job: Any) -> Any:
    """Only a call shows that a function, such as a lambda, returns something to await."""
    result = handler(job)
    if result is None or not inspect.isawaitable(result):
        return result
    result, error = asyncio.run_coroutine_threadsafe(_outcome(result), loop).result()
    if error is not None:
        raise error
    return result


async def _outcome(work: Awaitable[Any]) -> tuple[Any, BaseException | None]:
    try:
        return await work, None
    except BaseException as error:  # SystemExit would end the loop
        return None, error


def _failure(what: str, error: BaseException, is_fatal: bool = False) -> Exit:
    text = f"{what}: {message_of(error, with_place=False)}"
    if not (is_raised_by_us(error) or isinstance(error, psycopg.OperationalError)):
        text += "\n" + cleaned("".join(report_of(error)).rstrip())
    return Exit(error=text, is_fatal=is_fatal)


def _wait_for_daemons() -> None:
    deadline = time.monotonic() + DAEMON_SECONDS
    for thread in threading.enumerate():
        if thread.daemon and not thread.name.startswith(("pgbaton", "Dummy-")):
            thread.join(max(0.0, deadline - time.monotonic()))
