"""The order of the SQL and Python references, from reference_contents.toml."""

from __future__ import annotations

import tomllib
from pathlib import Path

from pgbaton import _assemble

CONTENTS = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
TITLES = {
    "queue": "Managing queues",
    "producer": "Producing",
    "worker": "Working",
    "operator": "Operating",
    "monitor": "Watching",
}
SUPERSEDED = "These remain supported, but another call does the same and more."
PLUMBING = "pgbaton's own workers and Spark call these. An application rarely needs them."


def sql_audiences() -> dict[str, str]:
    """The folder of each public function."""
    files = _assemble.function_files(_assemble.source_root())
    found = {file.stem: _assemble.audience_of(file) for file in files}
    return {name: audience for name, audience in found.items() if audience != "internal"}


def sql_sections() -> dict[str, tuple[str, list[str]]]:
    """By title, a section's introduction and functions. Each public function is in one."""
    left = sql_audiences()
    for name in [*CONTENTS["sql"], *CONTENTS["superseded"], *CONTENTS["plumbing"]]:
        del left[name]
    sections = {"Essential calls": ("", list(CONTENTS["sql"]))}
    for audience, title in TITLES.items():
        sections[title] = ("", [name for name in left if left[name] == audience])
    others = [name for name in left if left[name] not in TITLES]
    sections["Superseded calls"] = (SUPERSEDED, list(CONTENTS["superseded"]))
    sections["Plumbing"] = (PLUMBING, sorted(CONTENTS["plumbing"] + others))
    return sections
