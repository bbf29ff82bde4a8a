"""Reads a list of tests in which every entry has a reason.

Blank lines separate groups. A group starts with its reason in `#` lines. Each other line is a
`folder/`, a file or a `file::test`, relative to the repository, and may contain `*`.
"""

from __future__ import annotations

from collections.abc import Iterable
from fnmatch import fnmatchcase
from pathlib import Path


def groups(file: Path) -> list[tuple[str, list[str]]]:
    """Each reason, in one line, with its entries. Raises ValueError for a group without one."""
    found = []
    for group in file.read_text("utf-8").strip().split("\n\n"):
        lines = group.strip().splitlines()
        if not lines[0].startswith("#"):
            raise ValueError(f"{file.name}: no reason for {lines[0]}")
        reason = " ".join(line[1:].strip() for line in lines if line.startswith("#"))
        found.append((reason, [line for line in lines if not line.startswith("#")]))
    return found


def read(file: Path) -> list[str]:
    """The entries of all groups."""
    return [entry for _, entries in groups(file) for entry in entries]


def matches(entries: Iterable[str], name: str) -> bool:
    """Whether an entry names this file or `file::test`, or a folder or file that holds it."""
    file = name.partition("::")[0]
    return any(
        fnmatchcase(name if "::" in entry else file, entry + "*" * entry.endswith("/"))
        for entry in entries
    )
