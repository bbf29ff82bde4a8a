"""Passes a child's log records and output to the logging of this process."""

from __future__ import annotations

import logging
import sys
import threading
import time
import traceback
from contextlib import suppress
from multiprocessing.connection import Connection, wait
from types import TracebackType
from typing import Any

from pgbaton._runtime.logs.setup import STREAMS, Raised, Target, label_of
from pgbaton._util.safe_log import deliver, filtered, new_record

DRAIN_SECONDS = 5.0


class LogRelay:
    """Its own thread reads, so that no log call waits for a query."""

    def __init__(self, pipe: Connection) -> None:
        self._pipe = pipe
        self._reading = threading.Lock()
        threading.Thread(target=self._run, name="pgbaton logs", daemon=True).start()

    def drain(self) -> bool:
        """Passes on what has been sent. Returns whether more may come."""
        deadline = time.monotonic() + DRAIN_SECONDS
        with self._reading:
            try:
                while time.monotonic() < deadline and self._pipe.poll():
                    pass_on(*self._pipe.recv())
            except EOFError, OSError:
                return False
        return True

    def _run(self) -> None:
        while wait([self._pipe]) and self.drain():
            time.sleep(0)  # lets a task that ends take the lock
        with self._reading:
            self._pipe.close()


def pass_on(kind: str, content: Any) -> None:
    try:
        if kind in STREAMS:
            getattr(sys, kind).write(content)
        else:
            _handle(*content)
    except Exception:  # a faulty stream must not stop the relay, which would block the worker
        with suppress(OSError, ValueError):
            traceback.print_exc(file=sys.__stderr__)


def _handle(targets: list[Target], fields: dict[str, Any], raised: Raised | None) -> None:
    record = new_record(fields["name"], fields["levelno"], "", 0, "", (), None, None)
    vars(record).update(fields)
    logger = logging.getLogger(record.name)
    if logger.disabled or record.levelno <= logger.manager.disable:
        return
    if raised is not None:
        record.exc_info = _stand_in(*raised)
    if (kept := filtered(logger, record)) is None:
        return
    handlers = [
        handler
        for name, label in targets
        for handler in logging.getLogger(name).handlers
        if label_of(handler) == label
    ]
    # Spark removes its handler at the end of each task.
    deliver(kept, handlers or filter(None, [logging.lastResort]))


def _stand_in(module: str, name: str, text: str, frames: list[tuple[str, str, int]]) -> Any:
    """An exc_info with the same names, text and places as the original."""
    stack = None
    for file, function, line in reversed(frames):
        code = compile("__import__('sys')._getframe()", file, "eval").replace(co_name=function)
        stack = TracebackType(stack, eval(code, {}), -1, line)  # noqa: S307
    kind = type(name, (Exception,), {"__module__": module})
    return kind, kind(text).with_traceback(stack), stack
