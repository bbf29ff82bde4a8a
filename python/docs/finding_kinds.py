"""Writes the table of the kinds of findings in docs/monitoring.md; --check only compares.

Its source is the function `_finding_kinds`.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
SOURCE = ROOT / "functions/internal/observe/findings/_finding_kinds.sql"
PAGE = ROOT / "docs/monitoring.md"
HEAD = "| Kind | Alarm | Meaning |\n|---|---|---|\n"
TEXT = r"'(?:[^']|'')*'"
VALUE = rf"({TEXT}|null)"
ROW = re.compile(r"\(" + rf"{VALUE},\s+" * 4 + rf"((?:{TEXT}\s*)+)\)")


class Kind(NamedTuple):
    name: str
    harm: str | None
    meaning: str


def unquoted(literals: str) -> str:
    return "".join(part[1:-1] for part in re.findall(TEXT, literals)).replace("''", "'")


def kinds() -> list[Kind]:
    """In the order of their rank."""
    return [
        Kind(unquoted(name), unquoted(harm) or None, unquoted(meaning))
        for name, _, harm, _, meaning in ROW.findall(SOURCE.read_text("utf-8"))
    ]


def row(kind: Kind) -> str:
    return f"| `{kind.name}` | {kind.harm or ''} | {kind.meaning} |\n"


def page() -> str:
    """Those that can alert come first."""
    table = HEAD + "".join(map(row, sorted(kinds(), key=lambda kind: kind.harm is None)))
    pattern = re.escape(HEAD) + r"(?:\|.*\n)*"
    return re.sub(pattern, lambda _: table, PAGE.read_text("utf-8"))


def main() -> int:
    if sys.argv[1:] != ["--check"]:
        PAGE.write_text(page(), "utf-8")
    elif page() != PAGE.read_text("utf-8"):
        print(f"{PAGE.relative_to(ROOT)} is not current: run python/docs/finding_kinds.py")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
