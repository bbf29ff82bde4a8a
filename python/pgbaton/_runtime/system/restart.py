"""Starts a worker's command again: after a bound was reached, or when source files change."""

from __future__ import annotations

import atexit
import logging
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NoReturn

from pgbaton._runtime import timing
from pgbaton._runtime.system import process_end
from pgbaton._runtime.system.output import flush_files
from pgbaton._runtime.system.startup import (
    RESTARTED,
    ignore_stops,
    original_directory,
    original_environment,
)
from pgbaton._util.extras import extra
from pgbaton._util.safe_log import SafeLog
from pgbaton._util.signals import STOP_SIGNALS, StopHandler, is_main_thread, is_stop_requested

log = SafeLog(logging.getLogger("pgbaton.worker"))

IS_RELOADED = "PGBATON_RELOADED"
"""Set in the environment of the process that the watcher starts."""


class _TooSlow(BaseException):
    """Not an Exception, so that the interrupted code does not retry."""


def _command() -> list[str]:
    return [sys.executable, *sys.orig_argv[1:]]


def restart() -> NoReturn:
    """Ends this process as an exit would, and starts it again as it was started, with its id.

    After a stop request it only exits.
    """
    handler = StopHandler(lambda: None) if is_main_thread() else None
    atexit.unregister(ignore_stops)
    finalize(timing.RESTART_THREAD_TIMEOUT)
    environment = original_environment()
    if handler is not None and hasattr(signal, "pthread_sigmask"):
        environment = {**environment, RESTARTED: " ".join(map(str, [os.getpid(), *_children()]))}
        # A request from here on stays pending until the next run has its handler.
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        for number in STOP_SIGNALS:  # if another thread takes it, exec must not forget it
            signal.signal(number, signal.SIG_DFL)
    if handler is not None and handler.requests.has_any:
        ignore_stops()
        sys.exit(0)
    if directory := original_directory():
        with suppress(OSError):
            os.chdir(directory)
    os.execve(sys.executable, _command(), environment)


def finalize(thread_timeout: float) -> None:
    """The steps of the interpreter's exit, for which Python has no public call."""
    process_end.disarm()
    if is_main_thread():
        with _interrupted_every(thread_timeout):
            threading._shutdown()  # type: ignore[attr-defined]
    with _interrupted_every(timing.RESTART_EXIT_TIMEOUT):
        atexit._run_exitfuncs()
        flush_files()
    process_end.announce()


@contextmanager
def _interrupted_every(seconds: float) -> Iterator[None]:
    """Nothing serves the queues meanwhile, so no step may wait for ever."""
    if not is_main_thread() or not hasattr(signal, "setitimer"):
        yield
        return

    def interrupt(*_: object) -> None:
        raise _TooSlow(f"interrupted after {seconds:.0f} s, to restart the worker")

    signal.signal(signal.SIGALRM, interrupt)
    signal.setitimer(signal.ITIMER_REAL, seconds, seconds)
    try:
        yield
    except _TooSlow:
        message = "no longer waiting for what has not ended in %.0f s"
        log.warning(message, seconds, extra={"pgbaton_event": "restart"})
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


def _children() -> set[int]:
    """Such as the resource tracker of multiprocessing, which ends when exec closes its pipe."""
    module = sys.modules.get("multiprocessing.resource_tracker")
    tracker = getattr(getattr(module, "_resource_tracker", None), "_pid", None)
    found = {tracker} if tracker else set()  # known also without /proc
    for stat in Path("/proc").glob("[0-9]*"):
        with suppress(OSError, IndexError):
            if int((stat / "stat").read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                found.add(int(stat.name))
    return found


def run_reloading() -> bool:
    """Runs this command in a child, and again whenever a Python file below here changes.

    Returns False at once in that child, and True in the watcher after SIGTERM or SIGINT.
    """
    if os.environ.get(IS_RELOADED):
        return False
    with extra("reload"):
        import watchfiles

    child: subprocess.Popen[bytes] | None = None
    is_stopping = is_stop_requested()

    def stop(*_: object) -> None:
        nonlocal is_stopping
        is_stopping = True
        if child is not None:
            child.terminate()

    for name in ("SIGINT", "SIGTERM", "SIGHUP"):
        if hasattr(signal, name):
            signal.signal(getattr(signal, name), stop)
    logging.getLogger("watchfiles").setLevel(logging.WARNING)
    # The first child starts on the first timeout, when changes are noticed already.
    watching = watchfiles.watch(
        Path.cwd(),
        watch_filter=watchfiles.PythonFilter(),
        rust_timeout=200,
        yield_on_timeout=True,
        ignore_permission_denied=True,
    )
    try:
        for changes in watching:
            if child is not None and changes and not is_stopping:
                log.info(
                    "%s changed: reloading", min(changes)[1], extra={"pgbaton_event": "reload"}
                )
                child.terminate()
                child.wait()
                child = None
            if is_stopping:
                break
            if child is None:
                # In its own session, or it would get each Ctrl-C twice.
                environment = {**original_environment(), IS_RELOADED: "1"}
                child = subprocess.Popen(
                    _command(), env=environment, cwd=original_directory(), start_new_session=True
                )
                if is_stopping:
                    stop()
    finally:
        if not is_stopping:
            stop()
        if child is not None:
            child.wait()
    return True
