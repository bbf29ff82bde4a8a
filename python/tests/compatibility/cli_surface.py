"""Commands, arguments, flags and environment variables."""

from __future__ import annotations

import argparse
import inspect
import re
from enum import EnumType
from pathlib import Path
from typing import Any, get_args, get_type_hints

import typer.main

from compatibility.python_surface import PACKAGE
from compatibility.record import Member, Surface, named
from pgbaton.cli import app
from pgbaton.django.management.commands.pgbaton_worker import Command


def cli() -> Surface:
    """The command pgbaton, Django's management command, and the variables the package names."""
    surface = commands("pgbaton", typer.main.get_command(app))
    parser = argparse.ArgumentParser(add_help=False)
    Command().add_arguments(parser)
    surface["manage.py pgbaton_worker"] = {
        Member(name, None, a.required, "flag" if a.nargs == 0 else None, _default(a.default))
        for a in parser._actions
        for name in a.option_strings or [a.dest]
    }
    sources = [*PACKAGE.rglob("*.py"), PACKAGE.parent / "pytest_pgbaton.py"]
    text = "".join(source.read_text("utf-8") for source in sources)
    surface["environment"] = named(re.findall(r'"(PGBATON_[A-Z_]+)"', text))
    return surface


def commands(entry: str, command: Any) -> Surface:
    """Describes a command and its subcommands."""
    members: set[Member] = set()
    hints = get_type_hints(inspect.unwrap(command.callback)) if command.callback else {}
    arguments = [p for p in command.params if p.param_type_name == "argument"]
    for p in command.params:
        names = [f"${arguments.index(p) + 1}"] if p in arguments else [*p.opts, *p.secondary_opts]
        kind = "flag" if getattr(p, "is_flag", False) else None
        members |= {Member(name, None, p.required, kind, _default(p.default)) for name in names}
        for name in names:
            members |= named(f"{name}={choice}" for choice in _choices(hints.get(p.name)))
            if p.multiple or p.nargs == -1:
                members.add(Member(f"{name}..."))
        if p.envvar:
            members.add(Member(f"${p.envvar}"))
    surface = {entry: members}
    for name, subcommand in getattr(command, "commands", {}).items():
        surface |= commands(f"{entry} {name}", subcommand)
    return surface


def _choices(hint: Any) -> list[str]:
    """The values of the enums and literals in an annotation."""
    if isinstance(hint, EnumType):
        return [member.value for member in hint]
    return [hint] if isinstance(hint, str) else [c for h in get_args(hint) for c in _choices(h)]


def _default(value: object) -> str | None:
    """Parsers differ in how they mark a missing default, so only plain values count."""
    is_plain = isinstance(value, str | int | float | Path) and value is not False
    return (str(value) or '""') if is_plain else None
