"""Starts a worker's command again: after a bound was reached, or when source files change."""

from __future__ import annotations

import logging
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import NoReturn

from pgbaton._extras import extra

log = logging.getLogger("pgbaton.worker")

IS_RELOADED = "PGBATON_RELOADED"
"""Set in the environment of the process that the watcher starts."""


def _command() -> list[str]:
    return [sys.executable, *sys.orig_argv[1:]]


def restart() -> NoReturn:
    """Replaces this process by a fresh one with the same command line and process id."""
    logging.shutdown()
    sys.stdout.flush()
    sys.stderr.flush()
    os.execv(sys.executable, _command())


def run_reloading() -> bool:
    """Runs this command in a child, and again whenever a Python file below here changes.

    Returns False at once in that child, and True in the watcher after SIGTERM or SIGINT.
    """
    if os.environ.get(IS_RELOADED):
        return False
    with extra("reload"):
        import watchfiles

    child: subprocess.Popen[bytes] | None = None
    is_stopping = False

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
                environment = {**os.environ, IS_RELOADED: "1"}
                child = subprocess.Popen(_command(), env=environment, start_new_session=True)
                if is_stopping:
                    stop()
    finally:
        if not is_stopping:
            stop()
        if child is not None:
            child.wait()
    return True
