"""The logging of `worker run`, which gives way to the application's."""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator, Iterator
from contextlib import (
    AbstractAsyncContextManager,
    AsyncExitStack,
    asynccontextmanager,
    contextmanager,
    suppress,
)
from typing import TYPE_CHECKING, Any

from pgbaton._runtime.logs.setup import has_basic_format, is_implicit
from pgbaton._runtime.settings import DefaultInt
from pgbaton._util.log_filter import LOGGERS
from pgbaton._util.safe_log import FORMAT, handlers_of, is_console

if TYPE_CHECKING:
    from pgbaton._runtime.handlers.hooks import Lifespan


class _Witness(logging.NullHandler):
    """Notices dictConfig and fileConfig, which close every handler that exists."""

    was_closed = False

    def close(self) -> None:
        self.was_closed = True
        super().close()


class DefaultLogging:
    """Logs to stderr, unless the application has decided what the console shows.

    Args:
        level: the name of the level of --log.
        is_explicit: --log was passed, so the log is printed in any case.
    """

    def __init__(self, level: str, is_explicit: bool) -> None:
        self._level = logging.getLevelNamesMapping()[level]
        self._is_explicit = is_explicit
        self._consoles: list[logging.Handler] = []
        """Those of the root logger. What their filters drop is not printed in their place."""
        self._ours = logging.StreamHandler()
        self._ours.setFormatter(logging.Formatter(FORMAT))

    @contextmanager
    def importing(self) -> Iterator[None]:
        """The root logger gets no handler meanwhile, or a `basicConfig` would do nothing."""
        root, witness, default = logging.root, _Witness(), DefaultInt(self._level)
        earlier = list(root.handlers)  # of a program that calls this command
        if not earlier:
            root.setLevel(default)
        last_resort, logging.lastResort = logging.lastResort, self._ours
        try:
            yield
        finally:
            logging.lastResort = last_resort
        if root.level is default:
            root.setLevel(self._level)
            for handler in list(filter(is_implicit, root.handlers)):
                root.removeHandler(handler)
        if self._is_explicit:
            root.setLevel(self._level)
        self._ours.addFilter(lambda record: not self._is_printed(record))
        if not any(
            one in earlier or _replaces_default(one, witness.was_closed)
            for one in root.handlers
            if not isinstance(one, logging.NullHandler)
        ):
            root.addHandler(self._ours)
        self._keep_log()

    def around(self, lifespan: Lifespan) -> Lifespan:
        """The same lifespan, whose start may configure logging again."""

        @asynccontextmanager
        async def live() -> AsyncIterator[Any]:
            async with AsyncExitStack() as stack:
                if isinstance(made := lifespan(), AbstractAsyncContextManager):
                    state = await stack.enter_async_context(made)
                else:
                    state = stack.enter_context(made)
                self._keep_log()
                yield state

        return live

    def _keep_log(self) -> None:
        """Makes an explicit --log print. By default, dictConfig disables the loggers that exist."""
        for name in LOGGERS:
            logging.getLogger(name).disabled = False
        root = logging.root
        if self._is_explicit:
            self._consoles = list(filter(is_console, root.handlers))
            root.setLevel(min(root.level, self._level))
            root.addHandler(self._ours)

    def _is_printed(self, record: logging.LogRecord) -> bool:
        """Whether a handler of the application writes the record to the console."""
        for one in handlers_of(logging.getLogger(record.name)):
            if one is not self._ours and record.levelno >= one.level and is_console(one):
                with suppress(Exception):  # then that handler has not printed it
                    if one in self._consoles or one.filter(record):
                        return True
        return False


def _replaces_default(handler: logging.Handler, was_configured: bool) -> bool:
    """Whether a root handler writes to the console, or came from dictConfig or basicConfig.

    Logging does not record that, so it is told from what they leave on a handler. One that was
    passed to basicConfig along with a format looks like any other.
    """
    if is_console(handler) or (was_configured and handler.name):
        return True
    is_basic_file = type(handler) is logging.FileHandler and handler.errors == "backslashreplace"
    return not handler.level and (is_basic_file or has_basic_format(handler))
