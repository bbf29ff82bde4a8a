"""Carries a worker's log records and output to the logging of Spark's Python worker.

The handlers there may be Spark's own, or those of a custom daemon module. Only built-in values
travel, so that the task imports none of the user's modules.
"""

from __future__ import annotations

import logging
import os
import sys
import threading
import time
import traceback
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from multiprocessing.connection import Connection, wait
from types import TracebackType
from typing import Any, TextIO

DRAIN_SECONDS = 5.0
DEEPEST_VALUE = 10
STREAMS = ("stdout", "stderr")

Target = tuple[str, str]
"""A logger's name, and the label of one of its handlers."""
Raised = tuple[str, str, str, list[tuple[str, str, int]]]
"""An exception's module, class and text, with the file, function and line of each frame."""


@dataclass(frozen=True)
class LogSetup:
    """The logging of Spark's Python worker, by the names of its loggers."""

    levels: dict[str, int]
    handlers: dict[str, dict[str, int]]
    """The level of each, by its label."""
    not_propagating: list[str]
    redirected: list[str]
    """The streams that something has replaced."""

    @classmethod
    def capture(cls) -> LogSetup:
        named = list(logging.root.manager.loggerDict.values())
        loggers = [logging.root, *(each for each in named if isinstance(each, logging.Logger))]
        return cls(
            {each.name: each.level for each in loggers if each.level or each is logging.root},
            {each.name: _levels(each.handlers) for each in loggers if each.handlers},
            [each.name for each in loggers if not each.propagate],
            [name for name in STREAMS if getattr(sys, name) is not getattr(sys, f"__{name}__")],
        )


def _levels(handlers: Iterable[logging.Handler]) -> dict[str, int]:
    useful = [each for each in handlers if not isinstance(each, logging.NullHandler)]
    return {_label(each): each.level for each in useful}


def _label(handler: logging.Handler) -> str:
    """The same for the handlers that one module sets up in both processes."""
    return f"{handler!r} {type(handler.formatter).__name__}"


class LogForwarder:
    """In the worker's process.

    It is no logging handler, since `logging.basicConfig` would then do nothing in the user's code.
    """

    def __init__(self, pipe: Connection) -> None:
        self._pipe = pipe
        self._pid = os.getpid()
        self._sending = threading.RLock()
        self._setup = LogSetup({}, {}, [], [])
        call_handlers = logging.Logger.callHandlers

        def forward(logger: logging.Logger, record: logging.LogRecord) -> None:
            if not self._send_record(logger, record) or logger.hasHandlers():
                call_handlers(logger, record)

        logging.Logger.callHandlers = forward  # type: ignore[method-assign, assignment]

    def configure(self, setup: LogSetup) -> None:
        """Levels that the user's code has set in this process stay."""
        self._setup = setup
        for name, level in setup.levels.items():
            logger = logging.getLogger(name)
            if logger.level == (logging.WARNING if logger is logging.root else logging.NOTSET):
                logger.setLevel(level)
        for name in setup.redirected:
            if (stream := getattr(sys, name)) is getattr(sys, f"__{name}__"):
                setattr(sys, name, _ForwardedStream(name, stream, self))

    def send_text(self, name: str, text: str) -> bool:
        return name in self._setup.redirected and self._send(name, text)

    def _send_record(self, logger: logging.Logger, record: logging.LogRecord) -> bool:
        if not (targets := list(self._targets(logger, record.levelno))):
            return False
        try:
            message = targets, _fields(record), _raised(record)
        except Exception:  # such as a wrong format, which logging then reports
            return False
        return self._send("record", message)

    def _targets(self, logger: logging.Logger | None, level: int) -> Iterator[Target]:
        while logger is not None:
            for label, least in self._setup.handlers.get(logger.name, {}).items():
                if level >= least and label not in map(_label, logger.handlers):
                    yield logger.name, label
            if not logger.propagate or logger.name in self._setup.not_propagating:
                return
            logger = logger.parent

    def _send(self, kind: str, content: object) -> bool:
        """False if Spark's Python worker is gone, or in a fork, which must not share the pipe."""
        if os.getpid() == self._pid:
            with self._sending, suppress(OSError):
                self._pipe.send((kind, content))
                return True
        return False


class _ForwardedStream:
    """Stands in for sys.stdout or sys.stderr. Bytes still go to the real stream."""

    def __init__(self, name: str, stream: TextIO, forwarder: LogForwarder) -> None:
        self._name, self._stream, self._forwarder = name, stream, forwarder

    def write(self, text: str) -> int:
        if isinstance(text, str) and self._forwarder.send_text(self._name, _plain(text)):
            return len(text)
        return self._stream.write(text)

    def writelines(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.write(line)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


def _fields(record: logging.LogRecord) -> dict[str, Any]:
    is_structured = isinstance(record.msg, dict) and not record.args
    fields = vars(record) | {"args": None, "exc_info": None}
    fields["msg"] = record.msg if is_structured else record.getMessage()
    if record.exc_info and not record.exc_text:
        fields["exc_text"] = logging.Formatter().formatException(record.exc_info)
    return {name: _plain(value) for name, value in fields.items()}


def _plain(value: Any, depth: int = 0) -> Any:
    if value is None or type(value) in (bool, int, float, str, bytes):
        return value
    if depth < DEEPEST_VALUE and isinstance(value, dict):
        return {str(name): _plain(each, depth + 1) for name, each in value.items()}
    if depth < DEEPEST_VALUE and isinstance(value, list | tuple):
        return [_plain(each, depth + 1) for each in value]
    return "".join(str(value))  # str() may return a subclass


def _raised(record: logging.LogRecord) -> Raised | None:
    if not record.exc_info or (error := record.exc_info[1]) is None:
        return None
    frames = [
        (frame.f_code.co_filename, frame.f_code.co_name, line or 0)
        for frame, line in traceback.walk_tb(record.exc_info[2])
    ]
    return type(error).__module__, type(error).__name__, _plain(str(error)), frames


class LogRelay:
    """In Spark's Python worker. Its own thread reads, so that no log call waits for a query."""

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
                    _pass_on(*self._pipe.recv())
            except (EOFError, OSError):
                return False
        return True

    def _run(self) -> None:
        while wait([self._pipe]) and self.drain():
            time.sleep(0)  # lets a task that ends take the lock
        with self._reading:
            self._pipe.close()


def _pass_on(kind: str, content: Any) -> None:
    try:
        if kind in STREAMS:
            getattr(sys, kind).write(content)
        else:
            _handle(*content)
    except Exception:  # a faulty handler must not stop the relay, which would block the worker
        traceback.print_exc(file=sys.__stderr__)


def _handle(targets: list[Target], fields: dict[str, Any], raised: Raised | None) -> None:
    record = logging.makeLogRecord(fields)
    if raised is not None:
        record.exc_info = _stand_in(*raised)
    if not (kept := logging.getLogger(record.name).filter(record)):
        return
    record = kept if isinstance(kept, logging.LogRecord) else record
    handlers = [
        handler
        for name, label in targets
        for handler in logging.getLogger(name).handlers
        if _label(handler) == label
    ]
    # Spark removes its handler at the end of each task.
    for handler in handlers or filter(None, [logging.lastResort]):
        if record.levelno >= handler.level:
            handler.handle(record)


def _stand_in(module: str, name: str, text: str, frames: list[tuple[str, str, int]]) -> Any:
    """An exc_info with the same names, text and places as the original."""
    stack = None
    for file, function, line in reversed(frames):
        code = compile("__import__('sys')._getframe()", file, "eval").replace(co_name=function)
        stack = TracebackType(stack, eval(code, {}), -1, line)  # noqa: S307
    kind = type(name, (Exception,), {"__module__": module})
    return kind, kind(text).with_traceback(stack), stack
