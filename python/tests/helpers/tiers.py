"""A pytest plugin: `--tier=integration` runs the tests marked `slow`, `--tier=fast` the others.

It also gives that mark to the tests of slow_tests.txt, and `proof` to those of proof_tests.txt.
The files of longest_files.txt run first.
"""

from __future__ import annotations

import re
from pathlib import Path

import path_list
import pytest

PROOF_TESTS = "python/tests/proof_tests.txt"
SLOW_FILE = re.compile(rb"^pytestmark = \[?pytest\.mark\.slow\b", re.MULTILINE)
LISTED = pytest.StashKey[set[str]]()
FOR_PROOF = pytest.StashKey[list[str]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=("fast", "integration"), help="without or with `slow`")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "slow: run by make test-integration, not by make test")
    file = config.rootpath / "python/tests/slow_tests.txt"  # pytester's tree has none
    config.stash[LISTED] = set(file.read_text("utf-8").splitlines() if file.exists() else ())
    file = config.rootpath / PROOF_TESTS
    config.stash[FOR_PROOF] = path_list.read(file) if file.exists() else []


def pytest_itemcollected(item: pytest.Item) -> None:
    test = item.nodeid.partition("[")[0]
    if test in item.config.stash[LISTED]:
        item.add_marker(pytest.mark.slow)
    if path_list.has(item.config.stash[FOR_PROOF], test):
        item.add_marker(pytest.mark.proof)


def tier_of(item: pytest.Item) -> str:
    return "integration" if item.get_closest_marker("slow") else "fast"


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Unlike `-m "not slow"`, the fast tier does not import files that hold none of its tests."""
    if config.getoption("tier") == "fast" and collection_path.match("test_*.py"):
        return bool(SLOW_FILE.search(collection_path.read_bytes())) or None
    return None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    rank = path_list.longest_first(config.rootpath)
    items.sort(key=lambda item: rank(item.nodeid.partition("::")[0]))
    if tier := config.getoption("tier"):
        others = {item for item in items if tier_of(item) != tier}
        config.hook.pytest_deselected(items=[item for item in items if item in others])
        items[:] = [item for item in items if item not in others]
