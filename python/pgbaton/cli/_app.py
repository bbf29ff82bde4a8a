"""Registers all commands, and groups them for --help by who uses them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Annotated, Any

import typer
from typer.core import TyperCommand, TyperGroup

from pgbaton._util.text import quoted
from pgbaton.cli import (
    _database,
    _dead,
    _doctor,
    _enqueue,
    _jobs,
    _keys,
    _metrics,
    _queues,
    _report,
    _schedules,
    _serve,
    _setup,
    _top,
    _watch,
    _workers,
)
from pgbaton.cli._errors import one_sentence_errors
from pgbaton.cli._text import escape_on_stdout

PANELS = {
    "For operators: find and fix problems": (
        "doctor", "top", "stats", "blocked", "job", "key", "dlq", "audit", "report",
    ),
    "For developers: define and run work": ("queue", "enqueue", "worker", "schedule"),
    "For administrators: install and serve": (
        "db", "install", "upgrade", "maintain", "serve", "metrics", "version",
    ),
    "For Spark users": ("spark-zip", "demo"),
}  # fmt: skip
PANEL_OF = {name: panel for panel, names in PANELS.items() for name in names}
MAY_BE_EMPTY = {"reason"}


def _without_flag_types(parameters: list[Any]) -> list[Any]:
    """A flag takes no value, so its help names no type."""
    for parameter in parameters:
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""
    return parameters


class _Command(TyperCommand):
    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Refuses a repeated option, of which Typer keeps the last, and an empty value.

        That is usually an unset shell variable, and must not count as an option that is left out.
        """
        if not ctx.resilient_parsing:
            values, extra, order = self.make_parser(ctx).parse_args(list(args))
            if extra:  # Typer would repeat them whole, even a DSN
                ctx.fail(f"Got unexpected extra argument ({quoted(extra[0])})")
            given: Counter[Any] = Counter(order)
            for one, times in given.items():
                is_switch = getattr(one, "is_flag", False) and not one.secondary_opts
                if times > 1 and not (one.multiple or is_switch):
                    raise typer.BadParameter("it is given more than once", ctx, one)
                value = values.get(one.name)
                is_empty = "" in (value if isinstance(value, list) else [value])
                if is_empty and one.name not in MAY_BE_EMPTY:
                    raise typer.BadParameter("it is empty", ctx, one)
        return super().parse_args(ctx, args)

    def get_params(self, ctx: Any) -> list[Any]:
        return _without_flag_types(super().get_params(ctx))


class _Group(TyperGroup):
    def get_params(self, ctx: Any) -> list[Any]:
        return _without_flag_types(super().get_params(ctx))


class _Program(_Group):
    def list_commands(self, ctx: Any) -> list[str]:
        return sorted(super().list_commands(ctx), key=list(PANEL_OF).index)


app = typer.Typer(cls=_Program, no_args_is_help=True, pretty_exceptions_enable=False)
COMMANDS: list[Callable[..., None]] = [
    _setup.version,
    _setup.install,
    _setup.upgrade,
    _doctor.doctor,
    _watch.stats,
    _watch.blocked,
    _watch.audit,
    _top.top,
    _report.report,
    _enqueue.enqueue,
    _workers.maintain,
    _metrics.metrics,
    _serve.serve,
    _setup.spark_zip,
    _setup.demo,
]
GROUPS: dict[str, tuple[str, list[Callable[..., None]]]] = {
    "queue": ("Create and manage queues.", _queues.COMMANDS),
    "job": ("Inspect and repair jobs.", _jobs.COMMANDS),
    "key": ("Inspect keys and their jobs.", _keys.COMMANDS),
    "dlq": ("Dead letters: jobs that have failed.", _dead.COMMANDS),
    "schedule": ("Manage cron schedules.", _schedules.COMMANDS),
    "worker": ("Start and list workers.", _workers.COMMANDS),
    "db": ("A private database for development.", _database.COMMANDS),
}


def _print_version(wanted: bool) -> None:
    if wanted:
        _setup.version()
        raise typer.Exit


@app.callback()
def main(
    version: Annotated[
        bool,
        typer.Option(
            "--version", help="Print the version.", is_eager=True, callback=_print_version
        ),
    ] = False,
) -> None:
    """A job queue inside PostgreSQL.

    If something is wrong, start with `pgbaton doctor`, or `pgbaton job why ID`.

    To try it out, `pgbaton db start` runs a local database.

    Name the database with --dsn after the command, or with PGBATON_DSN.
    """
    escape_on_stdout()


def name_of(command: Callable[..., None]) -> str:
    """The command name of a function, without the underscore that avoids hiding a builtin."""
    return command.__name__.rstrip("_").replace("_", "-")


def _add(to: typer.Typer, commands: list[Callable[..., None]]) -> None:
    for command in commands:
        name = name_of(command)
        panel = PANEL_OF[name] if to is app else None
        to.command(name, cls=_Command, rich_help_panel=panel)(one_sentence_errors(command))


_add(app, COMMANDS)
for _name, (_help, _commands) in GROUPS.items():
    _group = typer.Typer(cls=_Group, help=_help, no_args_is_help=True)
    _add(_group, _commands)
    app.add_typer(_group, name=_name, rich_help_panel=PANEL_OF[_name])
