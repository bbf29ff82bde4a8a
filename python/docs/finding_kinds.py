"""Writes the tables of findings and checks in docs/monitoring.md; --check only compares.

Their sources are the functions `_finding_kinds` and `_checks_of`.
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
CHECKS_HEAD = "| Check | Its findings | And as alarms only |\n|---|---|---|\n"
TEXT = r"'(?:[^']|'')*'"
VALUE = rf"({TEXT}|null)"
ROW = re.compile(r"\(" + rf"{VALUE},\s+" * 4 + rf"((?:{TEXT}\s*)+)\)")
CHECK = re.compile(rf"\(({TEXT}), {VALUE},\s+{VALUE}\)")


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


def check_rows() -> list[str]:
    """Those that do not simply stand for the kind of their name."""
    source = SOURCE.with_name("_checks_of.sql").read_text("utf-8")
    return [
        f"| {unquoted(name)} | {listed(own) or listed(name)} | {listed(alerts)} |\n"
        for name, own, alerts in CHECK.findall(source)
        if listed(own) or listed(alerts)
    ]


def listed(array: str) -> str:
    return ", ".join(f"`{name}`" for name in re.findall(r"[^{,}]+", unquoted(array)))


def with_table(text: str, head: str, rows: list[str]) -> str:
    return re.sub(re.escape(head) + r"(?:\|.*\n)*", lambda _: head + "".join(rows), text)


def page() -> str:
    """The kinds that can alert come first."""
    rows = [row(kind) for kind in sorted(kinds(), key=lambda kind: kind.harm is None)]
    return with_table(with_table(PAGE.read_text("utf-8"), HEAD, rows), CHECKS_HEAD, check_rows())


def main() -> int:
    if sys.argv[1:] != ["--check"]:
        PAGE.write_text(page(), "utf-8")
    elif page() != PAGE.read_text("utf-8"):
        print(f"{PAGE.relative_to(ROOT)} is not current: run python/docs/finding_kinds.py")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
