"""Registers all commands, and groups them for --help by who uses them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Annotated, Any, cast

import typer
from typer.core import TyperCommand, TyperGroup

from pgbaton._util.text import quoted
from pgbaton.cli._text import escape_on_stdout
lazy from pgbaton.cli import (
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
lazy from pgbaton.cli._errors import one_sentence_errors

type Function = Callable[..., None]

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
    """The program or one of GROUPS."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.commands = cast(dict[str, Any], _Subcommands(self.name or ""))

    def get_params(self, ctx: Any) -> list[Any]:
        return _without_flag_types(super().get_params(ctx))


class _Subcommands(Mapping[str, Any]):
    """Imports and builds a command when it is looked up, so that no run pays for the others."""

    def __init__(self, group: str) -> None:
        self._group = group

    def __iter__(self) -> Iterator[str]:
        return iter(commands_of(self._group) if self._group else PANEL_OF)

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __getitem__(self, name: str) -> Any:
        holder = typer.Typer()
        panel = None if self._group else PANEL_OF[name]
        if panel and name in GROUPS:
            group = typer.Typer(cls=_Group, help=GROUPS[name][0], no_args_is_help=True)
            holder.add_typer(group, name=name, rich_help_panel=panel)
        else:
            function = COMMANDS[name]() if panel else commands_of(self._group)[name]
            holder.command(name, cls=_Command, rich_help_panel=panel)(one_sentence_errors(function))
        return typer.main.get_group(holder).commands[name]


app = typer.Typer(cls=_Group, no_args_is_help=True, pretty_exceptions_enable=False)
COMMANDS: dict[str, Callable[[], Function]] = {
    "version": lambda: _setup.version,
    "install": lambda: _setup.install,
    "upgrade": lambda: _setup.upgrade,
    "doctor": lambda: _doctor.doctor,
    "stats": lambda: _watch.stats,
    "blocked": lambda: _watch.blocked,
    "audit": lambda: _watch.audit,
    "top": lambda: _top.top,
    "report": lambda: _report.report,
    "enqueue": lambda: _enqueue.enqueue,
    "maintain": lambda: _workers.maintain,
    "metrics": lambda: _metrics.metrics,
    "serve": lambda: _serve.serve,
    "spark-zip": lambda: _setup.spark_zip,
    "demo": lambda: _setup.demo,
}
GROUPS: dict[str, tuple[str, Callable[[], Sequence[Function]]]] = {
    "queue": ("Create and manage queues.", lambda: _queues.COMMANDS),
    "job": ("Inspect and repair jobs.", lambda: _jobs.COMMANDS),
    "key": ("Inspect keys and their jobs.", lambda: _keys.COMMANDS),
    "dlq": ("Dead letters: jobs that have failed.", lambda: _dead.COMMANDS),
    "schedule": ("Manage cron schedules.", lambda: _schedules.COMMANDS),
    "worker": ("Start and list workers.", lambda: _workers.COMMANDS),
    "db": ("A private database for development.", lambda: _database.COMMANDS),
}


def commands_of(group: str) -> dict[str, Function]:
    """By the functions' names, without the underscore that avoids hiding a builtin."""
    return {one.__name__.rstrip("_").replace("_", "-"): one for one in GROUPS[group][1]()}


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
