"""A pytest plugin: with `--sample`, `--most-cases` limits the cases of each test."""

from __future__ import annotations

import json
from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--most-cases", type=Path, help="a JSON file: a number or null for each test")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """sampling.py acts on the marks."""
    limits = json.loads(config.getoption("most_cases").read_text("utf-8"))
    for item in items:
        if most := limits.get(item.nodeid.partition("[")[0]):
            if own := item.get_closest_marker("sample"):
                most = min(most, own.args[0])
            item.add_marker(pytest.mark.sample(most), append=False)
