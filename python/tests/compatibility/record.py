"""The format of a recorded surface, and the rules for changing it.

A surface maps entries (a function, a class, a command, a route) to their members. In a file:

    entry | #POSITION name! :: type = default | next member ...

Only the name is mandatory. "!" marks a member that the caller must supply.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple, TypeAlias

RECORDED = Path(__file__).parent / "recorded"
COMMAND = "PYTHONPATH=python/tests .venv/bin/python -m compatibility"
HEADER = f"# Do not edit. To record additions: {COMMAND}"
MEMBER = re.compile(r"(?:#(\d+) )?(.+?)(!)?(?: :: (.+?))?(?: = (.*))?")
SQL_RESULT = re.compile(r"\w+\(\) columns|relation \w+|type pgbaton\.\w+")
WIDTH = 120


class Member(NamedTuple):
    """A parameter, column, attribute, flag or label; None where a property does not apply."""

    name: str
    position: int | None = None
    required: bool = False
    type: str | None = None
    default: str | None = None

    def __str__(self) -> str:
        return (
            (f"#{self.position} " if self.position else "")
            + self.name
            + ("!" if self.required else "")
            + (f" :: {self.type}" if self.type else "")
            + (f" = {self.default}" if self.default is not None else "")
        )


Surface: TypeAlias = dict[str, set[Member]]


class BreakingChange(AssertionError):
    """A program written against the recorded surface could fail."""


class UnrecordedAddition(AssertionError):
    """The surface grew, and the record does not protect the new part yet."""


def named(names: Iterable[str]) -> set[Member]:
    """Members that have only a name."""
    return set(map(Member, names))


def check(file: Path, current: Surface) -> None:
    """Raises BreakingChange or UnrecordedAddition unless the file matches the surface."""
    if added := additions(loads(file.read_text("utf-8")), current):
        raise UnrecordedAddition("\n".join([f"Not in {file.name}:", *added, f"Run: {COMMAND}"]))


def update(file: Path, current: Surface) -> list[str]:
    """Records the additions and returns them. Raises BreakingChange without writing."""
    added = additions(loads(file.read_text("utf-8")), current)
    text = dumps(current)
    if loads(text) != current:
        raise ValueError(f"{file.name}: a name or default contains a separator: {added}")
    file.write_text(text, "utf-8")
    return added


def additions(recorded: Surface, current: Surface, may_gain_columns: bool = False) -> list[str]:
    """Lists the compatible differences. Raises BreakingChange if there are others."""
    new_columns = [] if may_gain_columns else _new_columns(recorded, current)
    if broken := sorted([*_breaks(recorded, current), *new_columns]):
        raise BreakingChange("\n".join(["These changes break existing programs:", *broken]))
    members = [f"{e}: {m}" for e, old in recorded.items() for m in current[e] - old]
    return sorted([*(current.keys() - recorded.keys()), *members])


def _breaks(recorded: Surface, current: Surface) -> Iterator[str]:
    for entry, members in recorded.items():
        if entry not in current:
            yield f"{entry} was removed"
            continue
        remaining = {member.name: member for member in current[entry]}
        for old in members:
            if (new := remaining.pop(old.name, None)) is None:
                yield f"{entry}: {old.name} was removed"
            elif not _is_compatible(old, new):
                yield f"{entry}: {old} became {new}"
        yield from (f"{entry}: {n} is new and required" for n, m in remaining.items() if m.required)


def _new_columns(recorded: Surface, current: Surface) -> Iterator[str]:
    """The server refuses a prepared `select *` once its result has another column."""
    for entry in filter(SQL_RESULT.fullmatch, recorded.keys() & current.keys()):
        known = {member.name for member in recorded[entry]}
        for member in current[entry]:
            if member.position and member.name not in known:
                yield f"{entry}: {member.name} is a new column; return it from a new function"


def _is_compatible(old: Member, new: Member) -> bool:
    """A required member may become optional, and a keyword-only one positional."""
    return (
        old.position in (None, new.position)
        and old.type == new.type
        and (old.required or (not new.required and old.default == new.default))
    )


def dumps(surface: Surface) -> str:
    """The text of a surface, in a fixed order."""
    lines = [HEADER]
    for entry, members in sorted(surface.items()):
        lines.append(entry)
        for member in sorted(members, key=lambda m: (not m.position, m.position, m.name)):
            if len(f"{lines[-1]} | {member}") > WIDTH:
                lines.append(" ")
            lines[-1] += f" | {member}"
    return "\n".join(lines) + "\n"


def loads(text: str) -> Surface:
    """The inverse of dumps."""
    rows = [line.split(" | ") for line in text.replace("\n ", "").splitlines()[1:]]
    return {entry: set(map(_parse_member, members)) for entry, *members in rows}


def _parse_member(text: str) -> Member:
    match = MEMBER.fullmatch(text)
    assert match, text
    position, name, required, kind, default = match.groups()
    return Member(name, int(position) if position else None, bool(required), kind, default)
