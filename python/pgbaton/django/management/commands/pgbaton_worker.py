"""`manage.py pgbaton_worker`: runs the tasks of a backend."""

from __future__ import annotations

from argparse import Action, ArgumentError, BooleanOptionalAction
from datetime import timedelta
from typing import Any

import psycopg
from django.core.management.base import BaseCommand, CommandError, CommandParser

from pgbaton._runtime.system.restart import restart, run_reloading
from pgbaton._runtime.system.startup import is_service
from pgbaton._util.extras import MissingExtra
from pgbaton._util.text import printable, sentence
from pgbaton.django._connections import migrate_command, what_to_run
from pgbaton.django._worker import backend_of, make_worker
from pgbaton.errors import IncompatibleServer, UnknownQueue
from pgbaton.worker._internals import WorkerInternals

# Options of Worker. One that is not given comes from OPTIONS["worker_options"].
NUMBERS = {
    "capacity": "tasks that run at once; default 10, or the size of Django's pool if smaller",
    "batch_size": "jobs claimed in one call",
    "key_batch_size": "consecutive jobs of one key claimed together",
    "max_jobs": "restart after this many jobs",
    "max_memory": "restart above this many bytes of resident memory",
    "max_hung_threads": "hung threads that are replaced before /healthz fails",
}
DURATIONS = {
    "timeout": "time limit for tasks that have none of their own",
    "lease": "duration of a lease; default the queue's",
    "poll_every": "polling interval",
    "call_timeout": "time limit for the worker's database calls",
    "shutdown_timeout": "how long tasks may keep running at shutdown; default 20",
}
SWITCHES = {
    "listen": "wake up on notifications",
    "maintenance": "run maintenance every minute",
    "keep_stacks": "store the tracebacks of failures",
    "create_queues": "create missing queues with default settings",
}


class _Default(int):
    """A default that gives way to the settings and the pool size, unlike a typed value."""


class _Once(Action):
    """Stores an option's value. argparse would keep the last of several."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        if getattr(namespace, self.dest) is not self.default or values == "":
            raise ArgumentError(self, "it is repeated or empty")
        setattr(namespace, self.dest, values)


def _flag(name: str) -> str:
    return f"--{name.replace('_', '-')}"


def _worker_options(options: dict[str, Any]) -> dict[str, Any]:
    return {
        name: timedelta(seconds=options[name]) if name in DURATIONS else options[name]
        for name in (*NUMBERS, *DURATIONS, *SWITCHES, "worker_id", "listen_dsn", "tags")
        if not isinstance(options[name], _Default | None)
    }


class Command(BaseCommand):
    help = "Runs tasks until SIGTERM or SIGINT; a second signal stops it immediately."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.register("action", None, _Once)
        parser.add_argument("--backend", default="default", help="alias in the setting TASKS")
        parser.add_argument(
            "--queue", action="append", metavar="NAME", help="only this one; may be repeated"
        )
        parser.add_argument("--worker-id", help="its name; default host, process and a random part")
        parser.add_argument(
            "--listen-dsn", help="a direct connection to listen on, bypassing a pooler"
        )
        parser.add_argument("--tag", action="append", dest="tags", help="only jobs with this tag")
        for name, text in NUMBERS.items():
            parser.add_argument(_flag(name), type=int, metavar="N", help=text)
        for name, text in DURATIONS.items():
            parser.add_argument(_flag(name), type=float, metavar="SECONDS", help=text)
        for name, text in SWITCHES.items():
            parser.add_argument(_flag(name), action=BooleanOptionalAction, help=text)
        parser.set_defaults(capacity=_Default(10), shutdown_timeout=_Default(20))
        parser.add_argument("--reload", action="store_true", help="restart when the code changes")
        parser.add_argument(
            "--burst",
            action="store_true",
            help="exit as soon as nothing can be claimed; exit code 1 if a task failed",
        )
        parser.add_argument(
            "--health", metavar="HOST:PORT", help="answer GET /healthz and /readyz there"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            if options["reload"] and run_reloading():
                return
            worker = make_worker(options["backend"], options["queue"], **_worker_options(options))
        except (MissingExtra, OverflowError, TypeError, ValueError) as error:
            raise CommandError(str(error)) from error
        if is_service():  # call_command runs in the process of another program
            WorkerInternals(worker).own_process()
        using = backend_of(options["backend"]).database
        self.stdout.write(f"worker {worker.worker_id} runs", ending="\n")
        self.stdout.flush()
        try:
            counts = worker.run(burst=options["burst"], health=options["health"])
        except IncompatibleServer as error:
            raise CommandError(what_to_run(error, using)) from error
        except UnknownQueue as error:
            raise CommandError(
                f"{sentence(error)}: name it in QUEUES of the setting TASKS and run"
                f" {migrate_command(using)}"
            ) from error
        except psycopg.Error as error:
            raise CommandError(printable(sentence(error))) from error
        except (OSError, ValueError) as error:  # from the health endpoint
            raise CommandError(str(error)) from error
        if worker.needs_restart:
            restart()
        if options["burst"] and counts.failed:
            raise CommandError(f"{counts.failed} tasks failed")
