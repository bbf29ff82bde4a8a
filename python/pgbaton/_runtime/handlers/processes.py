"""Processes for handlers that need a core of their own, or may crash."""

from __future__ import annotations

import asyncio
import faulthandler
import fcntl
import multiprocessing
import os
import pickle
import resource
import signal
import sys
import time
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager, nullcontext, suppress
from contextvars import copy_context
from dataclasses import replace
from functools import partial
from multiprocessing import resource_tracker
from multiprocessing.connection import Connection
from threading import Lock, RLock, Thread, Timer
from typing import Any

from pgbaton._client.tracing import outgoing, within
from pgbaton._runtime import timing
from pgbaton._runtime.handlers.django_process import DjangoSetup, fresh_connections
from pgbaton._runtime.handlers.isolation import is_unexplained
from pgbaton._runtime.handlers.process_logs import ProcessLogs
from pgbaton._runtime.handlers.stacks import of_dump
from pgbaton._runtime.jobs.link import Link, answered
from pgbaton._runtime.jobs.run import CURRENT, FIELDS, Handler, Run, RunningJob
from pgbaton._runtime.logs.relay import pass_on
from pgbaton._runtime.logs.setup import LogSetup
from pgbaton._runtime.outcomes import (
    Failed,
    Outcome,
    Released,
    Stopped,
    has_returned,
    of_error,
    of_result,
    packed,
    unpacked,
)
from pgbaton._runtime.system.memory import (
    address_space,
    is_out_of_memory,
    peak_address_space,
    resident_memory,
)
from pgbaton._runtime.system.output import buffer_by_line, flush_output
from pgbaton._util.signals import STOP_SIGNALS, StopHandler, restart_system_calls
from pgbaton.models import ClaimedJob, Progress

CONTEXT = multiprocessing.get_context("spawn")
NO_MEMORY = Failed("the handler ran out of memory")
DUMP_SIGNAL = signal.SIGVTALRM
"""Makes a process write its stack and die, even while native code holds the GIL."""


class Child:
    """A process that runs one job at a time, and leads the group of the programs it starts."""

    def __init__(self) -> None:
        self._pipe, theirs = CONTEXT.Pipe()
        lifeline, self._lifeline = CONTEXT.Pipe(duplex=False)
        self._dump, dump = CONTEXT.Pipe(duplex=False)
        self._is_killed = False
        self.is_fresh = True
        """It has run no job yet."""
        self.is_exhausted = False
        """Its job ran out of memory, or it died, which is how native code and the kernel say so."""
        self.has_unread_answer = False
        """It would take that for its next job."""
        self.has_failed_setup = False
        """Django cannot be set up a second time."""
        self._size = self._growth = 0
        logs = replace(LogSetup.capture(), redirected=[])
        arguments = theirs, lifeline, dump, logs, DjangoSetup.capture()
        self._process = CONTEXT.Process(target=serve, args=arguments, daemon=True)
        with _stop_signals_blocked():
            self._process.start()
        theirs.close()
        lifeline.close()
        dump.close()

    def run(self, run: Run) -> Outcome:
        """Waits for the outcome; a process that ends without one failed the job."""
        self.is_fresh = False
        try:
            self._pipe.send((run.handler, FIELDS(run.job), run.worker_id, outgoing(None)))
            while True:
                what, values = self._pipe.recv()
                if what == "outcome":
                    return unpacked(*values)
                if what == "memory":
                    self.is_exhausted = True
                elif what == "progress":
                    run.note_progress(values)
                elif what == "is_stopping":
                    self._pipe.send((what, run.job.worker_stopping))  # the handler sees it
                elif what == "read_progress":
                    answer = run.link.read_progress(run.job)
                    self._pipe.send((what, answer.exception() or answer.result()))
                elif what == "unread":
                    self.has_unread_answer = True
                elif what == "failed_setup":
                    self.has_failed_setup = True
                else:
                    pass_on(what, values)
        except EOFError, OSError:
            self._process.join()
            if run.cancel_reason == "timeout":
                with suppress(OSError):  # closed by a shutdown
                    if self._dump.poll():
                        run.stack = of_dump(os.read(self._dump.fileno(), 65536).decode("latin-1"))
            if run.cancel_reason is not None:
                return Stopped()
            self.is_exhausted = True
            return Failed(f"the process of the handler {self._how_it_ended()}")

    def has_room(self, limit: int) -> bool:
        """Whether another job should fit. Call it once before each job but the first.

        Growth in two jobs in a row is taken for a leak that will go on, and in one for a cache.
        """
        before, self._size = self._size, address_space(self.pid)
        earlier, self._growth = self._growth, self._size - before if before else 0
        if (leak := min(earlier, self._growth)) <= 0:
            return self._size < limit
        return peak_address_space(self.pid) + 2 * leak <= limit

    def interrupt(self, run: Run) -> None:
        if run.cancel_reason != "timeout" or self._is_killed:
            return self.kill()
        with suppress(ProcessLookupError):
            os.kill(self.pid, DUMP_SIGNAL)
        try:
            Timer(timing.STACK_TIMEOUT, self.kill).start()
        except RuntimeError:  # out of threads
            self.kill()

    def kill(self) -> None:
        """The leader first: it may not have made its group yet."""
        if not self._is_killed:
            self._process.kill()
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self.pid, signal.SIGKILL)
            self._is_killed = True

    @property
    def pid(self) -> int:
        assert self._process.pid is not None
        return self._process.pid

    @property
    def is_alive(self) -> bool:
        return self._process.is_alive()

    def close(self) -> None:
        self.kill()
        self._process.join()
        self._pipe.close()
        self._lifeline.close()
        self._dump.close()
        if os.getpid() == 1:
            self._reap_group()

    def dismiss(self) -> None:
        """Lets an idle process exit by itself, so that it writes what it has buffered."""
        with suppress(OSError):
            self._pipe.send_bytes(b"")
        self._process.join(timing.CHILD_EXIT_TIMEOUT)
        self.close()

    def _reap_group(self) -> None:
        """PID 1 inherits the programs that were killed along with the process."""
        deadline = time.monotonic() + 1
        with suppress(ChildProcessError):
            while time.monotonic() < deadline:
                if not os.waitpid(-self.pid, os.WNOHANG)[0]:
                    time.sleep(0.005)

    def _how_it_ended(self) -> str:
        code = self._process.exitcode or 0
        if code < 0:
            return f"was killed by {signal.Signals(-code).name}"
        return f"exited with code {code}"


@contextmanager
def _stop_signals_blocked() -> Iterator[None]:
    """Blocks stop signals, so that a process started here gets none before it can ignore them."""
    resource_tracker.ensure_running()  # starting it later would unblock the signals
    before = signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


class Processes:
    """One process per concurrent job. Each is reused while its memory is within the bounds."""

    def __init__(self, max_memory: int | None) -> None:
        self._max_memory = max_memory
        self._released: deque[int] = deque(maxlen=1000)
        """The jobs that wait for a fresh process. Other workers may have taken some."""
        self._lock = Lock()
        self._idle: list[Child] = []
        self._all: set[Child] = set()
        self._dismissals: list[Thread] = []
        self._is_closed = False

    def run(self, run: Run) -> Outcome:
        """Runs a job in a process and waits for its outcome.

        Only a fresh process shows that a job exceeds its memory_limit. In any other, earlier jobs
        may have left too little, so the job is released, and gets a fresh one when it comes back.
        A second call without a claim would evade rate limits and pauses. A last attempt must not
        start twice, so it gets a fresh process at once.
        """
        limit = run.handler.memory_limit
        child = self._start() if self._needs_fresh(run) else self._take(limit)
        may_repeat = limit is not None and not child.is_fresh
        outcome = self._run_in(child, run)
        is_over = has_returned(outcome) or run.cancel_reason or self._is_closed
        if may_repeat and child.is_exhausted and not is_over:
            with self._lock:
                self._released.append(run.job.id)
            return Released(instead_of=outcome if isinstance(outcome, Failed) else NO_MEMORY)
        return outcome

    def _needs_fresh(self, run: Run) -> bool:
        """If so, it takes the place of an idle process."""
        with self._lock:
            if run.job.id in self._released:
                self._released.remove(run.job.id)
            elif run.handler.memory_limit is None or not run.is_last_attempt:
                return False
            if self._idle:
                self._retire(self._idle.pop(0))
            return True

    def _retire(self, child: Child) -> None:
        """Call it with the lock held."""
        self._all.discard(child)
        if not (child.is_alive and self._dismiss(child)):
            child.close()

    def _run_in(self, child: Child, run: Run) -> Outcome:
        run.interrupt = partial(child.interrupt, run)
        if run.cancel_reason is not None:  # asked to stop before there was anything to kill
            child.kill()
        else:
            run.is_called = True
        has_answered = is_spent = False
        try:
            outcome = child.run(run)
            has_answered, is_spent = True, self._is_spent(child, run.handler, outcome)
            return outcome
        finally:
            run.interrupt = None
            # One that was killed this moment still looks alive.
            self._put_back(child, has_answered and run.cancel_reason is None, is_spent)

    def _is_spent(self, child: Child, handler: Handler, outcome: Outcome) -> bool:
        """Whether there is a reason, such as its memory, to give it no further job."""
        if child.is_exhausted or child.has_unread_answer or child.has_failed_setup:
            return True
        limit = handler.memory_limit
        if limit is not None and is_unexplained(outcome) and address_space(child.pid) > limit / 2:
            return True  # the error may hide a failed allocation
        return self._max_memory is not None and resident_memory(child.pid) > self._max_memory

    def close(self) -> None:
        """Kills the busy processes. The running loop does not close before the others are gone."""
        with self._lock:
            self._is_closed = True
            busy = self._all.difference(self._idle)
            busy.update([child for child in self._idle if not self._dismiss(child)])
            self._all, self._idle = set(), []
        for child in busy:
            child.close()
        try:  # the loop may still be renewing the leases of other queues
            asyncio.get_running_loop().run_in_executor(None, self._await_dismissals)
        except RuntimeError:
            self._await_dismissals()

    def _dismiss(self, child: Child) -> bool:
        """Call it with the lock held. Returns False if no thread can be started."""
        thread = Thread(target=child.dismiss, name="pgbaton-dismissal", daemon=True)
        try:
            thread.start()
        except RuntimeError:
            return False
        self._dismissals = [*filter(Thread.is_alive, self._dismissals), thread]
        return True

    def _await_dismissals(self) -> None:
        for thread in self._dismissals:
            thread.join()

    def _take(self, limit: int | None) -> Child:
        with self._lock:
            while self._idle:
                child = self._idle.pop()
                if child.is_alive and (limit is None or child.has_room(limit)):
                    return child
                self._retire(child)
        return self._start()

    def _start(self) -> Child:
        child = Child()
        with self._lock:
            self._all.add(child)
        return child

    def _put_back(self, child: Child, is_good: bool, is_spent: bool) -> None:
        with self._lock:
            is_good = is_good and child.is_alive and not self._is_closed
            if is_good and not is_spent:
                self._idle.append(child)
                return
            self._all.discard(child)
            if is_good and self._dismiss(child):
                return
        child.close()


class ReportingRun(Run):
    """A run in a child process, which sends its progress and outcome to the worker over a pipe.

    The handler's own threads take turns on the pipe. Progress from threads that outlive the handler
    is dropped, since the worker would attribute it to the next job.
    """

    def __init__(self, job: RunningJob, handler: Handler, pipe: Connection) -> None:
        super().__init__(job, handler, link=ProcessLink(self))
        self._pipe = pipe
        self._turn = RLock()  # a finalizer may log at any point

    def note_progress(self, values: dict[str, Any]) -> None:
        super().note_progress(values)
        self.tell("progress", values)

    def tell(self, what: str, values: object = None) -> bool:
        """Returns whether the worker is still listening."""
        with self._turn:
            if is_running := self.state != "ended":
                self._pipe.send((what, values))
            return is_running

    def ask(self, what: str) -> Any:
        """The worker's answer; None after the run."""
        with self._turn:
            try:
                if not self.tell(what):
                    return None
                return next(answer for to, answer in iter(self._pipe.recv, None) if to == what)
            except BaseException:  # such as from the handler's own alarm
                self.tell("unread")
                raise

    def end(self, outcome: Outcome) -> None:
        flush_output()
        with self._turn:
            self.state = "ended"
            self._pipe.send(("outcome", packed(outcome)))


class ProcessLink(Link):
    """Asks the thread that waits for this process."""

    def __init__(self, run: ReportingRun) -> None:
        self._run = run

    @property
    def is_stopping(self) -> bool:
        return bool(self._run.ask("is_stopping"))

    def read_progress(self, job: ClaimedJob) -> Future[Progress]:
        answer = self._run.ask("read_progress")
        return super().read_progress(job) if answer is None else answered(answer)


def _end_group_with_worker(lifeline: Connection) -> None:
    """Nothing is written to the lifeline: it becomes readable when the worker is gone."""

    def kill_when_readable(seconds: float | None) -> None:
        if lifeline.poll(seconds):
            os.killpg(os.getpid(), signal.SIGKILL)

    os.setsid()
    if hasattr(fcntl, "F_SETSIG"):  # Linux sends the signal itself, even if the GIL is held
        fcntl.fcntl(lifeline, fcntl.F_SETOWN, -os.getpid())
        fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
        fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC)
        kill_when_readable(0)
    else:
        Thread(target=kill_when_readable, args=[None], daemon=True).start()


def _prepare_for_programs(*pipes: Connection) -> None:
    """Ignores stop signals, which are the worker's to answer even if all its processes get them.

    What a handler starts inherits neither that nor the worker's pipes.
    """

    def close_pipes() -> None:
        for pipe in pipes:
            pipe.close()

    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    StopHandler(lambda: None)  # unlike SIG_IGN, a handler is reset by exec
    restart_system_calls()
    signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
    for pipe in pipes:
        os.set_inheritable(pipe.fileno(), False)
    os.register_at_fork(after_in_child=close_pipes)
    multiprocessing.current_process().daemon = False  # a daemon may not use multiprocessing


def serve(
    pipe: Connection,
    lifeline: Connection,
    dump: Connection,
    setup: LogSetup,
    django: DjangoSetup | None,
) -> None:
    """Runs jobs in the child until the worker sends an empty message or closes the pipe."""
    _end_group_with_worker(lifeline)
    _prepare_for_programs(pipe, lifeline, dump)
    buffer_by_line()
    faulthandler.register(DUMP_SIGNAL, dump.fileno(), all_threads=False, chain=True)
    run: ReportingRun | None = None

    def send_record(message: tuple[str, object]) -> None:
        if run is None or not run.tell(*message):
            raise BrokenPipeError("the worker reads only during a job")

    logs = ProcessLogs(send_record, setup)
    while True:
        try:
            sent = pipe.recv_bytes()
        except EOFError:
            return
        if not sent:
            return
        try:
            if django is not None:
                django.apply()
                django = None
            handler, fields, worker_id, span = pickle.loads(sent)  # noqa: S301
        except BaseException as error:  # raised by importing an app or the handler's module
            flush_output()
            if django is not None:
                pipe.send(("failed_setup", None))
            pipe.send(("outcome", packed(of_error(error))))
            continue
        logs.restore_levels()
        run = ReportingRun(RunningJob(*fields), handler, pipe)
        run.worker_id = worker_id
        with within(span):
            run.end(copy_context().run(_outcome, run))
        logs.note_imports()


def _outcome(run: ReportingRun) -> Outcome:
    handler, job = run.handler, run.job
    CURRENT.set(job)
    # No hook runs here, and Sentry would keep one job's user and breadcrumbs for the next.
    scope = getattr(sys.modules.get("sentry_sdk"), "isolation_scope", nullcontext)
    try:
        with scope(), fresh_connections(), _memory_limit(handler.memory_limit):
            result = handler.function(job)
    except BaseException as error:
        if is_out_of_memory(error):
            run.tell("memory")
        return of_error(error, handler.rules)
    return of_result(result)


@contextmanager
def _memory_limit(limit: int | None) -> Iterator[None]:
    """Applies the memory limit, and lifts it before an error is formatted."""
    soft, hard = resource.getrlimit(resource.RLIMIT_AS)
    if limit is not None:
        resource.setrlimit(resource.RLIMIT_AS, (limit, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_AS, (soft, hard))
