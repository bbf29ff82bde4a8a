"""A Worker in a child process of a Spark task, so that a handler cannot kill the task."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from math import inf

from pyspark import cloudpickle

from pgbaton.spark._work.shared.notices import Notice
from pgbaton.spark._work.shared.plan import LEAD
from pgbaton.spark._work.shared.protocol import CRASH, Assignment, Exit, Message, Request
from pgbaton.spark._work.shared.usage import Usage
from pgbaton.spark._work.task.forks import fork

LEAST_IDLE_SECONDS = 2.0
"""A start also costs a Spark job and what lifespan does, such as a login."""
MOST_IDLE_SECONDS = 30.0
BUSY_SECONDS = 0.5
"""How long a worker may take to say that it has claimed a job."""
SLOW_START = (
    "its imports or the start of lifespan had not finished. Give calls such as a login a timeout"
)


class WorkerProcess:
    """No fork of the task, which would lack the threads of modules that were imported before."""

    def __init__(self, assignment: Assignment, on_notice: Callable[[Notice], None]) -> None:
        self.usage = Usage()
        self.has_run_jobs = False
        self._accumulators = assignment.accumulators
        self._on_notice = on_notice
        self._started = time.monotonic()
        self._ready_at: float | None = None
        self._idle_since = self._retire_at = inf
        self._has_opened = self._is_closing = self._is_killed = False
        self._said: Exit | None = None
        self._process, self.pipe = fork(assignment.task)
        self.send(assignment)

    @property
    def start_seconds(self) -> float:
        """About how long starting it again would take."""
        seconds = (self._ready_at or self._started) - self._started
        return min(max(LEAST_IDLE_SECONDS, seconds), MOST_IDLE_SECONDS)

    @property
    def opening_seconds(self) -> float:
        """How long it has been importing or in the start of lifespan; 0 after that."""
        return 0.0 if self._has_opened else time.monotonic() - self._started

    @property
    def idle_seconds(self) -> float:
        return max(0.0, time.monotonic() - self._idle_since)

    def has_idled_enough(self, due_in: float) -> bool:
        """It stays for a job that is due so soon that the driver would replace it at once.

        The next job may also be far because this worker has just claimed one, and not yet said so.
        """
        now = time.monotonic()
        is_far = due_in and self.idle_seconds + due_in > (1 + LEAD) * self.start_seconds
        self._retire_at = min(self._retire_at, now + BUSY_SECONDS) if is_far else inf
        return now >= self._retire_at

    def send(self, message: Assignment | Request) -> None:
        with suppress(OSError):  # poll tells why it is gone
            self.pipe.send_bytes(cloudpickle.dumps(message))

    def limit_orphan(self, seconds: float) -> None:
        """If Spark ends this process, the fork server kills the worker so much later."""
        self._process.limit_orphan(seconds)

    def kill(self) -> None:
        """Kills the worker and the programs that its handlers started."""
        self._is_killed = True
        if self._process.pid is not None:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self._process.pid, signal.SIGKILL)

    def close(self) -> None:
        """A worker that still runs stops by itself."""
        self.pipe.close()

    def poll(self) -> Exit | None:
        """Reads its messages; None while it runs."""
        code = self._process.poll()
        until = time.monotonic() + 0.1 if code is None else inf
        with suppress(EOFError, OSError):
            while self.pipe.poll() and time.monotonic() < until:
                self._note(self.pipe.recv())
        if code is None:
            return None
        self._process.logs.drain()
        self.close()
        if self._said is not None:
            return self._said
        if self._is_killed and not self._has_opened:
            seconds = f"{self.opening_seconds:,.0f} s"
            return Exit(error=f"a worker was stopped after {seconds}: {SLOW_START}")
        self.kill()  # its jobs are about to run again
        how = f"exited with code {code}" if code >= 0 else f"was killed by {_signal_name(-code)}"
        if self._is_closing:
            return Exit(end_error=f"the worker's process {how} at the end of lifespan")
        return Exit(crash=f"{CRASH} {how}")

    def _note(self, message: Message) -> None:
        if isinstance(message, Exit):
            self._said = message
        elif isinstance(message, Notice):
            self._on_notice(message)
        elif isinstance(message, Usage):
            self.usage.add(message)
        elif isinstance(message, dict):
            for number, term in message.items():
                self._accumulators[number].add(term)
        elif message in ("opened", "closing", "closed"):
            self._has_opened, self._is_closing = True, message == "closing"
        else:
            now = time.monotonic()
            self._ready_at = self._ready_at or now
            self._idle_since = now if message == "idle" else inf
            self._retire_at = inf
            self.has_run_jobs = self.has_run_jobs or message == "busy"


def _signal_name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"
