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
    "spark": "Runs of Spark",
}
SUPERSEDED = "These remain supported, but another call does the same and more."


def sql_audiences() -> dict[str, str]:
    """The folder of each function in the manual."""
    files = _assemble.function_files(_assemble.source_root())
    return {
        file.stem: file.parent.name
        for file in files
        if file.parents[1].name == "functions" and not file.stem.startswith("_")
    }


def sql_sections() -> dict[str, tuple[str, list[str]]]:
    """By title, a section's introduction and functions. Each public function is in one."""
    left = sql_audiences()
    for name in [*CONTENTS["sql"], *CONTENTS["superseded"]]:
        del left[name]
    sections = {"Essential calls": ("", list(CONTENTS["sql"]))}
    for audience, title in TITLES.items():
        sections[title] = ("", [name for name in left if left[name] == audience])
    sections["Superseded calls"] = (SUPERSEDED, list(CONTENTS["superseded"]))
    return sections
