"""A Worker in a child process of a Spark task, so that a handler cannot kill the task."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from importlib.machinery import PathFinder
from math import inf
from multiprocessing.connection import Connection, Pipe
from pathlib import Path
from typing import Any, Literal

from pyspark import cloudpickle

from pgbaton.spark._work.notices import Notice
from pgbaton.spark._work.shipping import Pickled, TaskState

PROGRAM = (
    "import sys; sys.path[:] = sys.argv[2:]; del sys.argv[2:];"
    " from pgbaton.spark._work.child import main; main(int(sys.argv.pop()))"
)
LEAST_IDLE_SECONDS = 1.0
MOST_IDLE_SECONDS = 30.0
CRASH = "the process of the handler"

Request = Literal["stop", "retire"]
"""Both end the claims. After "stop", running jobs get only the shutdown_timeout."""


@dataclass(frozen=True)
class Assignment:
    """Asks the child to run a worker."""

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


Message = Exit | Notice | dict[int, Any] | Literal["busy", "idle", "closing", "closed", "kept"]
"""From the child. A dict has additions to accumulators; closing and closed are of the lifespan."""
Interpreter = tuple[subprocess.Popen[bytes], Connection]

_kept: list[Interpreter] = []
"""Those whose threads still had work. Later tasks use them, and they end with this process."""


class WorkerProcess:
    """A new interpreter: a fork would lack the threads of the modules that were imported before."""

    def __init__(self, assignment: Assignment, on_notice: Callable[[Notice], None]) -> None:
        self._accumulators = assignment.accumulators
        self._on_notice = on_notice
        self._started = time.monotonic()
        self._ready_at: float | None = None
        self._idle_since = inf
        self._is_closing = self._is_kept = False
        self._said: Exit | None = None
        _kept[:] = [each for each in _kept if each[0].poll() is None]
        if _kept:
            self._process, self.pipe = _kept.pop()
            self.send(_module_path())
        else:
            self._process, self.pipe = _new_interpreter()
        self.send(assignment)

    @property
    def start_seconds(self) -> float:
        """About how long starting it again would take."""
        seconds = (self._ready_at or self._started) - self._started
        return min(max(LEAST_IDLE_SECONDS, seconds), MOST_IDLE_SECONDS)

    @property
    def idle_seconds(self) -> float:
        return max(0.0, time.monotonic() - self._idle_since)

    def send(self, message: Assignment | Request | list[str]) -> None:
        """A list is the module path for the next assignment."""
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
        if self._is_kept:
            _kept.append((self._process, self.pipe))
            return self._said
        if code is None:
            return None
        self.close()
        if self._said is not None:
            return self._said
        self.kill()  # its jobs are about to run again
        how = f"exited with code {code}" if code >= 0 else f"was killed by {_signal_name(-code)}"
        if self._is_closing:
            return Exit(error=f"the worker's process {how} at the end of lifespan", is_fatal=True)
        return Exit(crash=f"{CRASH} {how}")

    def _note(self, message: Message) -> None:
        if isinstance(message, Exit):
            self._said = message
        elif isinstance(message, Notice):
            self._on_notice(message)
        elif message == "kept":
            self._is_kept = True
        elif isinstance(message, dict):
            for number, term in message.items():
                self._accumulators[number].add(term)
        elif message in ("closing", "closed"):
            self._is_closing = message == "closing"
        else:
            now = time.monotonic()
            self._ready_at = self._ready_at or now
            self._idle_since = now if message == "idle" else inf


def _new_interpreter() -> Interpreter:
    ours, theirs = Pipe()
    with theirs:
        process = subprocess.Popen(
            [sys.executable, "-c", PROGRAM, str(theirs.fileno()), *_module_path()],
            stdin=subprocess.DEVNULL,
            pass_fds=[theirs.fileno()],
            env=_environment(),
            # Spark signals its whole process group, which would cut running jobs short.
            start_new_session=True,
        )
    return process, ours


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
