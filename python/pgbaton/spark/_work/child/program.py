"""The program of a worker process. It talks to its Spark task through a pipe."""

from __future__ import annotations

import asyncio
import importlib
import os
import threading
from collections import deque
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, nullcontext, suppress
from dataclasses import replace
from functools import partial
from multiprocessing.connection import Connection
from typing import Any, NoReturn

import psycopg
from pyspark import cloudpickle

from pgbaton._runtime.frames import is_raised_by_us, report_of
from pgbaton._runtime.handlers.application import post
from pgbaton._runtime.handlers.hooks import is_asynchronous
from pgbaton._runtime.jobs.registry import REGISTRY
from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._runtime.logs.forwarder import LogForwarder
from pgbaton._runtime.outcomes import Fail, Released, cleaned, message_of
from pgbaton._runtime.supervisor import Supervisor
from pgbaton._runtime.system import process_end
from pgbaton._runtime.system.output import buffer_by_line, flush_output
from pgbaton._runtime.system.restart import finalize
from pgbaton.spark._work.child.lifespan import Lifespan, NoContext
from pgbaton.spark._work.child.meter import Meter
from pgbaton.spark._work.child.mistakes import Mistakes
from pgbaton.spark._work.child.places import PausableLoop
from pgbaton.spark._work.child.plain_calls import PlainCalls
from pgbaton.spark._work.child.timeouts import Timeouts
from pgbaton.spark._work.child.tracebacks import few_tracebacks
from pgbaton.spark._work.shared.notices import Notice
from pgbaton.spark._work.shared.protocol import Assignment, Exit, Message
from pgbaton.spark._work.shared.shipping import Accumulators
from pgbaton.spark._work.shared.spec import WorkerSpec
from pgbaton.tasks import Task
from pgbaton.worker import Worker
from pgbaton.worker._internals import WorkerInternals

SAMPLE_SECONDS = 0.1
THREAD_SECONDS = 10.0
"""How long the exit waits for threads that are no daemons."""


def main(descriptor: int, log_descriptor: int) -> NoReturn:
    """Runs one worker, and exits."""
    for each in (descriptor, log_descriptor):
        os.set_inheritable(each, False)
    buffer_by_line()
    importlib.invalidate_caches()  # Spark may have added files since the fork server started
    pipe = Connection(descriptor)
    logs = LogForwarder(Connection(log_descriptor, readable=False).send)
    Child(pipe, logs, pipe.recv()).run()
    flush_output()
    os._exit(0)


class Child:
    """Runs one Worker, and tells the task whether it has jobs and how it ended."""

    def __init__(self, pipe: Connection, logs: LogForwarder, assignment: Assignment) -> None:
        self._pipe = pipe
        self._logs = logs
        self._runner = asyncio.Runner()
        self._loop = PausableLoop(self._runner)
        self._assignment = assignment
        self._accumulators = Accumulators(assignment.accumulators)
        self._sending = threading.RLock()
        self._failure: Exit | None = None
        self._has_started = False
        self._activity: Message | None = None
        self._outcomes = 0
        self._notices: deque[Notice] = deque()
        self._timeouts = Timeouts(self._notices.append)
        self._worker: Worker | None = None
        self._meter = Meter(assignment.allowance, self._send, self._notices.append, self._close)
        self._end_error: str | None = None

    def run(self) -> None:
        ended = self._run_worker()
        self._meter.flush()
        self._send_additions()
        self._send_notices()
        process_end.announce()  # if a handler still runs, the process ends right after this
        self._send(replace(self._failure or ended, end_error=self._end_error))
        # The job of a handler that still runs was released, so that handler must die at once.
        if REGISTRY.is_empty:
            self._runner.close()
            finalize(THREAD_SECONDS)
            self._send_additions()

    def _run_worker(self) -> Exit:
        self._assignment.task.restore()
        if self._assignment.task.logging is not None:
            self._logs.configure(self._assignment.task.logging)
        try:
            spec, dsn = self._assignment.spec.load(), self._assignment.dsn.load()
        except BaseException as error:
            return _failure("the executors cannot load the handler", error, True)
        try:
            with few_tracebacks() if spec.rows else nullcontext():
                return Exit(self._loop.run(self._work(spec, dsn)))
        except BaseException as error:
            return _failure("a worker failed", error)

    async def _work(self, spec: WorkerSpec, dsn: Any) -> int:
        handler, lifespan = spec.handler, Lifespan(spec, self._loop)
        calls = PlainCalls(lifespan, self._loop, lambda: _retire(worker, "needs a new lifespan"))
        caller = calls.call if spec.has_thread_handler else None
        if caller and not isinstance(handler, Task):
            handler = partial(calls.call_and_await, handler)
        if spec.rows and spec.on_removed and not is_asynchronous(spec.on_removed):
            on_removed = partial(calls.call_and_await, spec.on_removed)
            spec = replace(spec, rows=replace(spec.rows, on_removed=on_removed))
        spec = replace(spec, handler=handler, lifespan=partial(self._lifespan, lifespan))
        worker: Worker = spec.build(
            dsn, self._assignment.worker_id, self._assignment.isolated_jobs, caller
        )
        self._worker = worker
        WorkerInternals(worker).own_process()
        WorkerInternals(worker).hooks.on_outcome.append(self._meter.note)
        if spec.rows:
            worker.around(self._meter.around)
        if self._assignment.accumulators:
            worker.around(self._accumulating)
        if spec.handler_options["timeout"] or (isinstance(handler, Task) and handler.timeout):
            worker.around(self._timeouts.around)
        if spec.stop_after_failures:
            mistakes = Mistakes(self._notices.append, spec.stop_after_failures, bool(spec.rows))
            WorkerInternals(worker).hooks.on_outcome.append(mistakes.note)
        threading.Thread(
            target=self._serve, args=[worker], name="pgbaton-task", daemon=True
        ).start()
        counts = await worker.run_async()
        self._timeouts.note_end()
        return counts.completed

    async def _lifespan(self, lifespan: Lifespan) -> AsyncIterator[Any]:
        stack = AsyncExitStack()
        try:
            state = await lifespan.enter(stack)
        except NoContext as error:
            self._failure = Exit(error=str(error), is_wrong_setup=True)
            raise
        except Exception as error:
            is_fatal = isinstance(error, Fail) and error.permanent
            self._failure = replace(_failure("lifespan failed", error), is_fatal=is_fatal)
            raise
        self._has_started = True
        self._send("opened")
        yield state
        self._send("closing")
        try:
            await stack.aclose()
        except asyncio.CancelledError:
            self._end_error = "the end of lifespan was interrupted: pass a longer shutdown_timeout"
        except BaseException as error:
            self._end_error = _failure("lifespan failed at its end", error).error
        else:
            self._send("closed")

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
                if self._has_started and (run := WorkerInternals(worker).supervisor) is not None:
                    post(run.loop, self._sample, run)
                    if request == "retire":
                        _retire(worker, "has nothing to run")
                if self._activity is not None and self._activity != told:
                    self._send(told := self._activity)
                self._meter.flush()
                self._send_notices()
        worker.stop()

    def _close(self, job: RunningJob) -> None:
        """Running jobs finish. Those that were claimed ahead go back, as after a pause."""
        if self._worker is not None and (run := WorkerInternals(self._worker).supervisor):
            _retire(self._worker, "has used its share of the calls")
            for each in run.consumers:
                each.context.pauses.note(job, Released(pause="queue"))

    def _sample(self, run: Supervisor) -> None:
        """In the worker's control thread, which must not wait for the pipe."""
        outcomes = sum(each.reporter.counts.total() for each in run.consumers)
        is_idle = all(each.context.slots.is_idle for each in run.consumers)
        self._activity = "idle" if is_idle and outcomes == self._outcomes else "busy"
        self._outcomes = outcomes
        self._timeouts.look_at([slot for each in run.consumers for slot in each.context.slots.hung])

    def _send_notices(self) -> None:
        with self._sending:
            while self._notices:
                self._send(self._notices.popleft())

    def _send_additions(self) -> None:
        with self._sending:
            if added := self._accumulators.take():
                self._send(added)

    def _send(self, message: Message) -> None:
        with self._sending, suppress(OSError):  # the task may be gone
            self._pipe.send_bytes(cloudpickle.dumps(message))


def _retire(worker: Worker, reason: str) -> None:
    if (run := WorkerInternals(worker).supervisor) is not None:
        post(run.loop, run.lifecycle.retire, reason)


def _failure(what: str, error: BaseException, is_wrong_setup: bool = False) -> Exit:
    text = f"{what}: {message_of(error, with_place=False)}"
    if not (is_raised_by_us(error) or isinstance(error, psycopg.OperationalError)):
        text += "\n" + cleaned("".join(report_of(error).format()).rstrip())
    return Exit(error=text, is_wrong_setup=is_wrong_setup)
