"""Reads pgtap/public_api.toml, the one list of public SQL functions and views."""

import tomllib
from pathlib import Path

FILE = Path(__file__).resolve().parents[3] / "pgtap" / "public_api.toml"
ENTRIES = tomllib.loads(FILE.read_text("utf-8"))
VIEWS = {name: entry for name, entry in ENTRIES.items() if entry.get("view")}
FUNCTIONS = {name: entry for name, entry in ENTRIES.items() if name not in VIEWS}


def by_name(calls):
    """The plans or writes of an entry by their names, which must differ."""
    named = {call.get("name", ""): call for call in calls}
    assert len(named) == len(calls), f"two of these have the same name: {calls}"
    return named
