"""Which of the baseline's changed tests CI runs, so that an edited helper costs it no time."""

from __future__ import annotations

import ast
import re
from functools import cache
from pathlib import Path

from sampling import seeded
from unchanged import Change, is_test

# Estimated times, in fast tests, of which five take about a second. A long test is one that needs
# a time limit of its own. A test of Spark may have to start a JVM.
BUDGET, SLOW, LONG, SPARK = 350, 5, 30, 150
COSTS = {"slow": SLOW, "timeout": LONG, "spark": SPARK}
CASES_OF_AN_EDITED_TEST = 10


def is_spark(test: str) -> bool:
    return test.startswith("python/tests/spark/")


@cache
def marks_in(file: Path) -> dict[str, set[str]]:
    """The marks of each test by name, and under "" those of the whole file."""
    text = file.read_text("utf-8")
    if file.suffix == ".pg":
        return {"": set(re.findall(r"(?m)^-- mark: (\w+)$", text))}

    def marks(nodes: list[ast.expr]) -> set[str]:
        """Without the marks of single cases."""
        each = [one for node in nodes for one in getattr(node, "elts", [node])]
        return set(re.findall(r"(?m)^pytest\.mark\.(\w+)", "\n".join(map(ast.unparse, each))))

    body = ast.parse(text).body
    assignments = [node for node in body if isinstance(node, ast.Assign)]
    shared = marks([a.value for a in assignments if ast.unparse(a.targets[0]) == "pytestmark"])
    if file.parent.name == "dashboard":  # conftest.py marks the tests with a browser
        shared.add("slow")
    return {"": shared} | {
        node.name: shared | marks(node.decorator_list) for node in body if is_test(node)
    }


def marks_of(test: str, tree: Path) -> set[str]:
    file, _, name = test.partition("::")
    return marks_in(tree / file)[name] | ({"spark"} if is_spark(test) else set())


def draw(changed: dict[str, Change], tree: Path, budget: int = BUDGET) -> dict[str, int | None]:
    """The tests to run, each with the most cases to run of it, or None for no limit.

    Edited and deleted tests come first. The others in their files get half of what is left, and
    the rest the remainder, except Spark's: starting Spark would take most of it.
    """
    drawn: dict[str, int | None] = {}
    for change in Change:
        reserved = budget // 2 if change is Change.FILE else 0
        left_to_proof = {"proof", "spark"} if change is Change.ELSEWHERE else {"proof"}
        tests = [test for test in changed if changed[test] is change]
        for test in sorted(tests, key=lambda test: seeded(test).random()):
            marks = marks_of(test, tree)
            cost = max((COSTS.get(mark, 1) for mark in marks), default=1)
            if cost <= budget - reserved and not marks & left_to_proof:
                budget -= cost
                most = CASES_OF_AN_EDITED_TEST if change is Change.TEST else 1
                drawn[test] = None if cost == 1 else most
    return drawn
