"""Only `WorkerInternals` reads or writes the private fields of a `Worker`."""

import ast
from pathlib import Path

import pytest

import pgbaton
from pgbaton import Worker

PACKAGE = Path(pgbaton.__file__).parent
PRIVATE = {name for name in dir(Worker()) if name.startswith("_") and not name.endswith("__")}


def private_uses(source):
    """On anything that is named as a worker, and on `self` in a subclass."""
    tree = ast.parse(source)
    subclasses = [
        node
        for node in ast.walk(tree)
        if isinstance(node, ast.ClassDef) and "Worker" in map(ast.unparse, node.bases)
    ]
    inside = {id(node) for subclass in subclasses for node in ast.walk(subclass)}
    return [
        ast.unparse(node)
        for node in ast.walk(tree)
        if isinstance(node, ast.Attribute)
        and node.attr in PRIVATE
        and (id(node) in inside or "worker" in ast.unparse(node.value).lower())
    ]


@pytest.mark.slow
def test_no_other_module_uses_a_private_field():
    users = {
        file.relative_to(PACKAGE).as_posix()
        for file in PACKAGE.rglob("*.py")
        if private_uses(file.read_text("utf-8"))
    }
    assert users == {"worker/_internals.py"}


def test_a_subclass_is_noticed():
    source = "class Mine(Worker):\n    def f(self):\n        return self._hooks"
    assert private_uses(source) == ["self._hooks"]
