"""The first moments of a process that runs one of pgbaton's commands.

The package's imports take long enough for a stop request to arrive, and PID 1 never gets a signal
that it has no handler for. An entry point runs only after those imports, which is too late.
"""

from __future__ import annotations

import atexit
import gc
import os
import signal
import sys
import threading
from contextlib import suppress
from functools import cache
from pathlib import Path

from pgbaton._util.signals import STOP_SIGNALS, StopHandler, is_main_thread, restart_system_calls

RESTARTED = "PGBATON_RESTARTED"
"""From a worker to its next run: the process id, then those of the children that it leaves."""


@cache
def original_environment() -> dict[str, str]:
    """As the process got it. Without /proc, as it was when pgbaton was imported."""
    found = dict(os.environ)
    with suppress(OSError, ValueError):  # setproctitle overwrites it
        entries = os.fsdecode(Path("/proc/self/environ").read_bytes()).split("\0")[:-1]
        found = dict(entry.split("=", 1) for entry in entries)
    found.pop(RESTARTED, None)
    return found


@cache
def original_directory() -> Path | None:
    """The working directory when pgbaton was imported; None if it had been deleted."""
    with suppress(OSError):
        return Path.cwd()
    return None


def ignore_stops() -> None:
    """An exit handler: Python then drops its signal handlers, and a repeat would kill it."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def _command() -> list[str]:
    # Not sys.argv, which a child of multiprocessing takes from its parent.
    return sys.orig_argv[-len(sys.argv) :] or [""]


def is_service() -> bool:
    """Whether this process was started for a command of ours that runs until it is stopped."""
    program, *words = _command()
    return _is_service(program, words)


def _is_service(program: str, words: list[str]) -> bool:
    """Whether the command runs until it is stopped."""
    match words:
        case ["pgbaton_worker", *_]:
            return "django" in sys.modules
        case ["worker", "run", *_] | ["serve", *_]:
            return _is_ours(program)
        case ["metrics", *options]:
            return _is_ours(program) and "--once" not in options
        case ["maintain", *options]:
            return _is_ours(program) and any(word.startswith("--every") for word in options)
    return False


def _is_ours(program: str) -> bool:
    return Path(program).name in ("pgbaton", "pgbaton.exe", "pgbaton.cli")


def postpone_garbage_collection() -> None:
    """Changes nothing unless this process is a command of ours that ends by itself.

    Such a command mostly imports modules. That leaves little garbage, but many objects to search.
    """
    if _is_ours(_command()[0]) and not is_service():
        gc.set_threshold(200_000)
        atexit.register(gc.freeze)


def _reap(pid: int) -> None:
    with suppress(ChildProcessError):
        os.waitpid(pid, 0)


def guard_stop_signals() -> None:
    """Changes nothing unless this process is PID 1, one of our services or a restarted worker.

    Another program that is PID 1 keeps its signals; only a SIGTERM that it would never get is
    noted, for `Worker.run`.
    """
    if not is_main_thread():
        return
    program, *words = _command()
    pid, *children = os.environ.get(RESTARTED, "").split() or [""]
    is_restarted = pid == str(os.getpid())
    if is_restarted or _is_service(program, words):
        StopHandler(lambda: sys.exit(0))
        atexit.register(ignore_stops)
        original_environment()
        original_directory()
    elif os.getpid() == 1 and _is_ours(program):
        signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    elif os.getpid() == 1 and signal.getsignal(signal.SIGTERM) is signal.SIG_DFL:
        StopHandler(lambda: None, [signal.SIGTERM])
        restart_system_calls([signal.SIGTERM])
    if is_restarted:
        del os.environ[RESTARTED]
        for child in children:
            threading.Thread(target=_reap, args=[int(child)], daemon=True).start()
        if hasattr(signal, "pthread_sigmask"):
            signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
