"""A Worker in a child process of a Spark task, so that a handler cannot kill the task."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from importlib.machinery import PathFinder
from math import inf
from multiprocessing.connection import Pipe
from pathlib import Path
from typing import Any, Literal

from pyspark import cloudpickle

from pgbaton.spark._work.shipping import Pickled, TaskState

PROGRAM = (
    "import sys; sys.path[:] = sys.argv[2:]; del sys.argv[2:];"
    " from pgbaton.spark._work.child import main; main(int(sys.argv.pop()))"
)
LEAST_IDLE_SECONDS = 1.0
MOST_IDLE_SECONDS = 30.0

Request = Literal["stop", "retire"]
"""Both end the claims. After "stop", running jobs get only the shutdown_timeout."""


@dataclass(frozen=True)
class Assignment:
    """The first message to the child."""

    spec: Pickled
    dsn: Pickled
    task: TaskState
    worker_id: str
    isolated_jobs: int

    @property
    def accumulators(self) -> dict[int, Any]:
        return self.spec.accumulators | self.dsn.accumulators


@dataclass(frozen=True)
class Exit:
    """How a worker process ended."""

    completed: int = 0
    error: str | None = None
    is_fatal: bool = False
    """Whether the error fails the call. Otherwise another worker may succeed."""
    crash: str | None = None
    """How the process died, if it did not exit cleanly."""


Message = Exit | dict[int, Any] | Literal["busy", "idle", "closing", "closed"]
"""From the child. A dict has additions to accumulators; the last two are about the lifespan."""


class WorkerProcess:
    """A new interpreter: a fork would lack the threads of the modules that were imported before."""

    def __init__(self, assignment: Assignment) -> None:
        self._accumulators = assignment.accumulators
        self._started = time.monotonic()
        self._start_seconds = self._idle_since = inf
        self._is_closing = False
        self._said: Exit | None = None
        self.pipe, theirs = Pipe()
        with theirs:
            self._process = subprocess.Popen(
                [sys.executable, "-c", PROGRAM, str(theirs.fileno()), *_module_path()],
                stdin=subprocess.DEVNULL,
                pass_fds=[theirs.fileno()],
                env=_environment(),
                # Spark signals its whole process group, which would cut running jobs short.
                start_new_session=True,
            )
        self.send(assignment)

    @property
    def is_idle(self) -> bool:
        """Whether it has had no job for as long as starting it again would take."""
        seconds = min(max(LEAST_IDLE_SECONDS, self._start_seconds), MOST_IDLE_SECONDS)
        return time.monotonic() - self._idle_since > seconds

    def send(self, message: Assignment | Request) -> None:
        with suppress(OSError):  # poll tells why it is gone
            self.pipe.send_bytes(cloudpickle.dumps(message))

    def kill(self) -> None:
        """Kills the worker and the programs that its handlers started."""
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
        self.close()
        if self._said is not None:
            return self._said
        self.kill()  # its jobs are about to run again
        how = f"exited with code {code}" if code >= 0 else f"was killed by {_signal_name(-code)}"
        if self._is_closing:
            return Exit(error=f"the worker's process {how} at the end of lifespan", is_fatal=True)
        return Exit(crash=f"the process of the handler {how}")

    def _note(self, message: Message) -> None:
        if isinstance(message, Exit):
            self._said = message
        elif isinstance(message, dict):
            for number, term in message.items():
                self._accumulators[number].add(term)
        elif message in ("closing", "closed"):
            self._is_closing = message == "closing"
        else:
            now = time.monotonic()
            self._start_seconds = min(self._start_seconds, now - self._started)
            self._idle_since = now if message == "idle" else inf


def _module_path() -> list[str]:
    """The task's. pyspark.zip has no bytecode, so the package that contains it loads faster."""
    zips = [path for path in sys.path if Path(path).name == "pyspark.zip"]
    others = [path for path in sys.path if path not in zips]
    found = PathFinder.find_spec("pyspark", others)
    if found is None or found.origin is None:
        return sys.path
    package = Path(found.origin).parent
    return others if all(Path(path).is_relative_to(package) for path in zips) else sys.path


def _environment() -> dict[str, str]:
    """spark.executor.pyspark.memory limits address space, of which glibc takes 64 MB a thread."""
    import resource  # the driver may run on Windows

    is_limited = resource.getrlimit(resource.RLIMIT_AS)[0] != resource.RLIM_INFINITY
    return ({"MALLOC_ARENA_MAX": "1"} if is_limited else {}) | dict(os.environ)


def _signal_name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"
