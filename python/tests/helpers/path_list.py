"""Reads a list of tests in which every entry has a reason.

Blank lines separate groups. A group starts with its reason in `#` lines. Each other line is a
`folder/`, a file or a `file::test`, relative to the repository, and may contain `*`.
`keep ENTRY` takes tests out of the list again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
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


def has(entries: list[str], name: str) -> bool:
    """Whether the list has this file or `file::test`, after its `keep` entries."""
    kept = (entry.removeprefix("keep ") for entry in entries if entry.startswith("keep "))
    return matches(entries, name) and not matches(kept, name)


def unused(entries: list[str], names: list[str]) -> list[str]:
    """The entries that match none of the names."""
    plain = [entry.removeprefix("keep ") for entry in entries]
    return [entry for entry in plain if not any(matches([entry], name) for name in names)]


def longest_first(root: Path) -> Callable[[str], int]:
    """A sort key for names of files. A tree without the list keeps its order."""
    file = root / "python/tests/longest_files.txt"
    ranks = {name: rank for rank, name in enumerate(read(file) if file.exists() else ())}
    return lambda name: ranks.get(name, len(ranks))
