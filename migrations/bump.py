#!/usr/bin/env python3
"""Gives changed SQL the next development version, and records it and any new migration.

ALTER EXTENSION UPDATE does nothing between equal versions, and an upgrade tells a newer database
by its version. Run this once before a change of SQL lands. Needs only the standard library.
"""

from __future__ import annotations

import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "python" / "pgbaton"))

import _assemble  # noqa: E402


def following(version: str) -> str:
    """0.2.0.dev1 is followed by 0.2.0.dev2, and the release 0.2.0 by 0.2.1.dev0."""
    release, _, development = version.partition(".dev")
    if development:
        return f"{release}.dev{int(development) + 1}"
    major, minor, patch = release.split(".")
    return f"{major}.{minor}.{int(patch) + 1}.dev0"


def append_new(file: Path, entries: dict[str, str]) -> None:
    """Adds the entries that the file lacks; a recorded one never changes."""
    text = file.read_text("utf-8")
    lines = [f"{name} {value}\n" for name, value in entries.items() if name not in text.split()]
    file.write_text(text + "".join(lines), "utf-8")


def bump(root: Path) -> str:
    """Returns the version that the tree has afterwards."""
    version: str = _assemble.version(root)
    if _assemble.recorded_builds(root).get(version) not in (None, _assemble.digest(root)):
        control = root / "sql" / "pgbaton.control"
        control.write_text(control.read_text("utf-8").replace(version, following(version)), "utf-8")
        version = following(version)
    append_new(root / "migrations" / "versions.txt", {version: _assemble.digest(root)})
    scripts = _assemble.checksums(root).items()
    migrations = {name: checksum for name, checksum in scripts if name.startswith("migrations/")}
    append_new(root / "migrations" / "checksums.txt", migrations)
    return version


if __name__ == "__main__":
    print(bump(ROOT))
