"""A pytest plugin: `--tier=fast` runs the unmarked tests, `--tier=integration` those marked `slow`.

Neither runs a test marked `proof`. A test with neither mark takes the mark of its folder.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

TESTS = "python/tests"
FOLDER_MARKS = {
    "faults": "slow",
    "gateway/dashboard": "proof",
    "history": "slow",
    "matrices": "slow",
    "plans": "slow",
    "properties": "slow",
    "security": "slow",
    "upgrade": "slow",
    "worker_matrix": "slow",
}
MARKED_FILE = re.compile(rb"^pytestmark = \[?\s*pytest\.mark\.(slow|proof)\b", re.MULTILINE)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=("fast", "integration"), help="without or with `slow`")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "slow: run by make test-integration, not by make test")
    config.addinivalue_line("markers", "proof: takes too long for make check; run by make proof")


def folder_mark(path: Path, config: pytest.Config) -> str | None:
    for folder, mark in FOLDER_MARKS.items():
        if path.is_relative_to(config.rootpath / TESTS / folder):
            return mark
    return None


def tier_of(item: pytest.Item) -> str:
    if item.get_closest_marker("proof"):
        return "proof"
    return "integration" if item.get_closest_marker("slow") else "fast"


def pytest_itemcollected(item: pytest.Item) -> None:
    if tier_of(item) == "fast" and (mark := folder_mark(item.path, item.config)):
        item.add_marker(mark)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Unlike `-m "not slow"`, the fast tier does not import files that hold none of its tests."""
    if config.getoption("tier") != "fast" or not collection_path.match("test_*.py"):
        return None
    if folder_mark(collection_path, config) or MARKED_FILE.search(collection_path.read_bytes()):
        return True
    return None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if tier := config.getoption("tier"):
        config.hook.pytest_deselected(items=[item for item in items if tier_of(item) != tier])
        items[:] = [item for item in items if tier_of(item) == tier]
