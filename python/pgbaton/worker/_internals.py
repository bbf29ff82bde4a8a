"""All that the rest of the package may use of a `Worker` beyond its public methods."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from datetime import timedelta
from typing import Any

from pgbaton._connection.policy import Dsn
from pgbaton._runtime.handlers.coding import Coding
from pgbaton._runtime.handlers.hooks import Hooks
from pgbaton._runtime.handlers.routing import Handlers
from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._runtime.outcomes import Snooze
from pgbaton._runtime.settings import Settings
from pgbaton._runtime.supervisor import Supervisor
from pgbaton.schedules import Declaration
from pgbaton.tasks import Task
from pgbaton.worker import Worker
from pgbaton.worker._leftovers import ArgumentCheck


class WorkerInternals:
    """Django, Spark, `testing` and the commands use this instead of a worker's private fields."""

    def __init__(self, worker: Worker) -> None:
        self._worker = worker

    @property
    def dsn(self) -> Dsn | None:
        return self._worker._dsn

    @property
    def listens(self) -> bool:
        return self._worker._listens

    @property
    def settings(self) -> Settings:
        return self._worker._settings

    @property
    def handlers(self) -> Handlers:
        return self._worker._handlers

    @property
    def hooks(self) -> Hooks:
        """Also the timers, and what runs when a thread ends. Add to them before the worker runs."""
        return self._worker._hooks

    @property
    def supervisor(self) -> Supervisor | None:
        """None unless the worker is running."""
        return self._worker._supervisor

    def check(self) -> None:
        """Raises what `run` would raise about the handlers and options."""
        self._worker._settings_of_run("", burst=False)

    def check_arguments_with(self, queue: str, check: ArgumentCheck) -> None:
        """Tells the check for leftovers which payloads the queue's present handlers can run."""
        for handler in self.handlers.of_queue(queue):
            self._worker._checks[id(handler)] = check

    def limit_attempts(self, queue: str, job_type: str, max_attempts: int) -> None:
        """Gives a task's max_attempts to its jobs that have none, whichever handler takes them."""
        self.handlers.max_attempts[queue, job_type] = max_attempts

    def limit_attempts_of(self, job: RunningJob, max_attempts: int) -> None:
        """For a handler that has only now imported the job's task. Call it before the task.

        Raises:
            Snooze: the job may lack the limit, and gets it with its next claim.
        """
        self.limit_attempts(job.queue, job.job_type, max_attempts)
        if job._run.task_attempts is None and job.max_attempts != max_attempts:
            raise Snooze(timedelta(0))

    def keep_only(self, queues: Collection[str]) -> None:
        """Removes the handlers, schedules and capacities of all other queues.

        Raises:
            ValueError: one of the queues has no handler.
        """
        known = self.handlers.queues
        if unknown := sorted(set(queues) - set(known)):
            raise ValueError(
                f"the worker has no handler for {', '.join(unknown)}: it has handlers for"
                f" {', '.join(known) or 'no queue'}"
            )
        self.handlers.keep_only(queues)
        self.hooks.timers[:] = [
            timer
            for timer in self.hooks.timers
            if not isinstance(timer, Declaration) or timer.queue in queues
        ]
        own = {queue: n for queue, n in self.settings.queue_capacity.items() if queue in queues}
        self._worker._settings = replace(self.settings, queue_capacity=own)

    def set_capacity(self, capacity: int) -> None:
        """Replaces the argument `capacity`. Queues with a capacity of their own keep it."""
        self._worker._settings = replace(self.settings, capacity=capacity)

    def own_process(self) -> None:
        """Says that the process exists only for this worker, which may therefore end it."""
        self._worker._settings = replace(self.settings, owns_process=True)

    def customize(
        self,
        coding: Callable[[Coding], Coding],
        function_of: Callable[[Task[..., Any]], Callable[[RunningJob], Any]],
        **settings: Any,
    ) -> None:
        """Call it before any handler is added.

        Args:
            coding: makes the coding of payloads and results from the user's.
            function_of: the handler that runs a task.
            settings: fields of `Settings` that `Worker` has no argument for.
        """
        self._worker._coding = coding(self._worker._coding)
        self._worker._function_of = function_of
        self._worker._settings = replace(self.settings, **settings)
