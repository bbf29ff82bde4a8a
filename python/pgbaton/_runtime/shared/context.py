"""What the parts of a consumer share."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Coroutine
from typing import Any

from pgbaton._runtime.handlers.application import Application
from pgbaton._runtime.handlers.routing import Handlers
from pgbaton._runtime.handlers.threads import Threads
from pgbaton._runtime.jobs.pauses import Pauses
from pgbaton._runtime.jobs.slots import Slots
from pgbaton._runtime.settings import Settings
from pgbaton._runtime.shared.database import Database
from pgbaton._runtime.shared.lifecycle import Lifecycle
from pgbaton._runtime.shared.log import EventLog, describe


class Context:
    """Created and used in the control thread."""

    def __init__(
        self, settings: Settings, handlers: Handlers, app: Application, lifecycle: Lifecycle
    ) -> None:
        self.settings = settings
        self.handlers = handlers
        self.app = app
        self.lifecycle = lifecycle
        self.log = EventLog(settings.worker_id)
        self.database = Database(settings, self.log, self.fail)
        self.timer_database = Database(settings, self.log, self.fail)
        """Connected only while timers are slow."""
        self.slots = Slots(settings)
        self.pauses = Pauses()
        self.declined: frozenset[tuple[str, str]] = frozenset()
        """The queues and job types that a handler of all types leaves to other workers for now."""
        self.threads = Threads(app.hooks.at_thread_end, most_idle=2 * settings.capacity)
        self.wake = lifecycle.add_fetcher()
        """Set when there may be something to report or to claim."""
        self.tasks: set[asyncio.Task[Any]] = set()
        self.error: BaseException | None = None

    def spawn[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """A task that ends with the consumer. If it raises, the worker stops with that error."""
        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self._on_done)
        return task

    def fail(self, error: BaseException) -> None:
        if self.error is None:
            self.error = error
            self.log.worker(
                logging.ERROR, "broken", f"is stopping because of an error: {describe(error)}"
            )
        self.lifecycle.stop()

    def _on_done(self, task: asyncio.Task[Any]) -> None:
        self.tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) and not task.cancelling():
            self.fail(error)
