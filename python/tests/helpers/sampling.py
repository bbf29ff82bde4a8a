"""A pytest plugin: `--sample` runs a seeded sample of each large parameter matrix.

`--slice=2of3` runs every third case from the second on, so that three runs share a long suite.

PYTEST_DONT_REWRITE: conftest.py imports this module before pytest loads it as a plugin.
"""

from __future__ import annotations

import os
import random
from collections import defaultdict
from collections.abc import Hashable, Sequence

import pytest

SEED = int(os.environ.get("PGBATON_SEED") or 1)
IS_PROOF = bool(os.environ.get("PGBATON_PROOF"))
SMALLEST_SAMPLED_MATRIX = 8


def seeded(name: str) -> random.Random:
    """A generator that depends only on the seed and the name, not on other tests."""
    return random.Random(f"{SEED} {name}")  # noqa: S311


def sampled[T](cases: Sequence[T], count: int, name: str) -> Sequence[T]:
    """For a matrix inside one test: `count` of its cases, or all of them in `make proof`."""
    return cases if IS_PROOF else seeded(name).sample(cases, min(count, len(cases)))


def parse_slice(text: str) -> slice:
    """For a text such as `2of3`."""
    number, count = map(int, text.split("of"))
    if not 1 <= number <= count:
        raise ValueError(text)
    return slice(number - 1, None, count)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--sample", action="store_true", help="sample matrices using PGBATON_SEED")
    parser.addoption("--slice", default="1of1", metavar="KofN", help="run one of N equal shares")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "sample(n): --sample runs n of this test's cases")


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    terminalreporter.write_line(f"PGBATON_SEED={SEED}")


def coordinates(item: pytest.Function) -> set[Hashable]:
    """The case's value on each axis. An axis is one `parametrize` or one parametrized fixture."""
    # Values need not be hashable; the cases of a matrix share the same objects.
    values = {name: id(value) for name, value in item.callspec.params.items()}
    axes: set[Hashable] = set()
    for mark in item.iter_markers("parametrize"):
        names = mark.args[0]
        if isinstance(names, str):
            names = names.replace(",", " ").split()
        axes.add(tuple((name, values.pop(name)) for name in names))
    return axes | set(values.items())


def choose(name: str, cases: list[pytest.Function]) -> list[pytest.Function]:
    """Cases that cover every value of every axis, so a plain list of cases is kept whole."""
    shuffled = seeded(name).sample(cases, len(cases))
    if mark := cases[0].get_closest_marker("sample"):
        return shuffled[: mark.args[0]]
    if len(cases) < SMALLEST_SAMPLED_MATRIX:
        return cases
    covers = {case: coordinates(case) for case in shuffled}
    uncovered = set().union(*covers.values())
    chosen = []
    while uncovered:
        chosen.append(max(shuffled, key=lambda case: len(covers[case] & uncovered)))
        uncovered -= covers[chosen[-1]]
    return chosen


@pytest.hookimpl(trylast=True)  # after -m and -k
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    kept = set(items[parse_slice(config.getoption("slice"))])
    if config.getoption("sample"):
        tests = defaultdict(list)
        for item in items:
            tests[item.nodeid.partition("[")[0]].append(item)
        kept &= {case for name, cases in tests.items() for case in choose(name, cases)}
    config.hook.pytest_deselected(items=[item for item in items if item not in kept])
    items[:] = [item for item in items if item in kept]
