"""Writes the second half of docs/cli.md: every command with its parameters, from its own help."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator
from enum import Enum
from pathlib import Path
from typing import Any, get_args, get_type_hints

import typer

from pgbaton.cli._app import COMMANDS, GROUPS, app, commands_of
from pgbaton.cli._jobs import list_

PAGE = Path(__file__).resolve().parents[2] / "docs" / "cli.md"
MARK = "<!-- The rest is written by make docs. -->\n"
LEFT_OUT = ("dsn", "as_json")


def main() -> None:
    PAGE.write_text(page(PAGE.read_text()))


def page(text: str) -> str:
    """The page with its generated part anew."""
    by_hand, _, _ = text.partition(MARK)
    return by_hand + MARK + "\n" + "\n".join(reference()).rstrip() + "\n"


def reference() -> Iterator[str]:
    yield "### Job filter\n\nSeveral commands take these options. A job must match all of them.\n"
    yield table(rows_of(list_, ["job", "list"], of_filter=True))
    for name, load in COMMANDS.items():
        yield from described(load(), [name])
    for group, (about, _) in GROUPS.items():
        yield f"### pgbaton {group}\n\n{about}\n"
        for name, command in commands_of(group).items():
            yield from described(command, [group, name], "####")


def described(command: Callable[..., None], words: list[str], level: str = "###") -> Iterator[str]:
    yield f"{level} pgbaton {' '.join(words)}\n\n{inspect.getdoc(command)}\n"
    if rows := rows_of(command, words):
        yield table(rows)
    if hasattr(command, "filter_options"):
        yield "It also takes the [job filter](#job-filter).\n"


def rows_of(command: Callable[..., None], words: list[str], of_filter: bool = False) -> list[str]:
    """The rows of a command's own parameters, or of those that the job filter adds."""
    shared = getattr(command, "filter_options", ())
    hints = get_type_hints(command, include_extras=True)
    names = spelled(words)
    return [
        row(names[name], parameter, hints[name])
        for name, parameter in inspect.signature(command).parameters.items()
        if name in names and name not in LEFT_OUT  # the context is no option
        if (name in shared) == of_filter
    ]


def table(rows: list[str]) -> str:
    return "\n".join(["| Parameter | Meaning |", "|---|---|", *rows]) + "\n"


def row(name: str, parameter: inspect.Parameter, hint: Any) -> str:
    kind, info = get_args(hint)[:2]
    default = "" if parameter.default in (None, False, "", parameter.empty) else parameter.default
    help_text = (info.help or "").replace("|", "\\|")
    stated = f" Default {default}." if default != "" else ""
    return f"| `{name}{choices(kind)}` | {help_text}{stated} |"


def spelled(words: list[str]) -> dict[str, str]:
    """By the parameters of a command: QUEUE or [QUEUE] for an argument, all names of an option."""
    command: Any = typer.main.get_command(app)
    for word in words:
        command = command.commands[word]
    found = {}
    for parameter in command.params:
        if parameter.param_type_name == "argument":
            name = (parameter.metavar or parameter.name).upper()
            found[parameter.name] = name if parameter.required else f"[{name}]"
        else:
            found[parameter.name] = ", ".join([*parameter.opts, *parameter.secondary_opts])
    return found


def choices(kind: Any) -> str:
    for part in (kind, *get_args(kind)):
        if isinstance(part, type) and issubclass(part, Enum):
            return " " + " ".join(str(member.value) for member in part)
    return ""


if __name__ == "__main__":
    main()
