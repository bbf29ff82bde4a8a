"""Finds the tests of another tree that this one still has, so that CI need not run them twice.

A test is the same if its code, the other code of its file (except tests) and every test file, page
and example that it may use are equal. The search for those files errs on the side of too many. The
name and place of a Python test, comments, docstrings and the mark `slow` make no difference.
"""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from collections.abc import Iterator
from enum import Enum, auto
from functools import cache
from pathlib import Path

INCLUDE = re.compile(r"\\ir?\s+'?([^\s']+)")
SLOW_MARK = re.compile(r"(?m)^(import pytest|(@|pytestmark = )pytest\.mark\.slow)\n")
DOCUMENTED = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)
PAGE = re.compile(r"([\w-]*)\.md\b")


class Change(Enum):
    """Where the nearest difference of a test is."""

    TEST = auto()
    """It was edited or deleted."""
    FILE = auto()
    """In the other code of its file."""
    ELSEWHERE = auto()
    """In a helper, a page or an example that it may use."""


def names_in(module: Path) -> set[str]:
    """The modules that a module imports, and its string literals without the docstrings."""
    nodes = list(ast.walk(ast.parse(module.read_bytes())))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    names = set()
    for node in nodes:
        if isinstance(node, ast.Import):
            names.update(f"import {alias.name}" for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            names.update(f"import {node.module}.{alias.name}" for alias in node.names)
        elif isinstance(node, ast.Constant) and node not in docstrings:
            names.add(str(node.value))
    return names


def files_in(name: str) -> list[str]:
    """The modules, files or folders that an import or a string may refer to."""
    if re.fullmatch(r"[\w./:-]+", name):  # a path, or module:object
        modules = [name]
    else:
        modules = re.findall(r"(?:import|from|-m) (?!pgbaton)([\w.]+)", name)
        modules += re.findall(r"(\w+):\w", name)
    return re.findall(r"\w+", " ".join(modules)) + re.findall(r"[\w-]+\.\w+", name)


def pages_in(name: str) -> list[str]:
    """Patterns for the pages and examples that a string may name, or be a part of a name of."""
    pages = [f"{stem or '*'}.md" for stem in PAGE.findall(name)]
    examples = ["examples/**/*"] if re.search(r"\bexamples\b", name) else []
    return [folder + page for page in pages for folder in ("", "docs/")] + examples


def is_test(node: ast.AST) -> bool:
    return (
        isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
        and node.name.startswith("test_")
        and not any(ast.unparse(d).startswith("pytest.fixture") for d in node.decorator_list)
    )


def code_of(path: Path) -> dict[str, tuple[str, str]]:
    """For each test by name, its file's shared code and its own. "" has only the shared code."""
    text = path.read_text("utf-8", "surrogateescape")
    if path.suffix != ".py":
        return {"": (path.name, re.sub(r"(?m)^--.*\n", "", text))}
    module = ast.parse(SLOW_MARK.sub("", text))
    for node in [module, *module.body]:
        if isinstance(node, DOCUMENTED) and ast.get_docstring(node):
            del node.body[0]
    shared, tests = "", {"": ""}
    for node in module.body:
        if is_test(node):
            name, node.name = node.name, "test"
            tests[name] = ast.dump(node)
        else:
            shared += ast.dump(node)
    return {name: (shared, own) for name, own in tests.items()}


def changes(
    tests: list[str], tree: Path, current: Path, harness: tuple[str, ...] = ()
) -> dict[str, Change]:
    """Those of `tests`, each a pgTAP file or a `file::test` of `tree`, that `current` lacks.

    What a file of `harness` uses is not followed.
    """
    by_name = defaultdict(list)
    for path in (tree / "python" / "tests").rglob("*"):
        if path.is_file() and path.suffix not in (".md", ".pyc") and path.stem != "conftest":
            by_name[path.name].append(path)
            by_name[path.name.removesuffix(".py")].append(path)
            if not any(path.parent.glob("test_*.py")):  # a package or a folder of data
                by_name[path.parent.name].append(path)
    names, code = cache(names_in), cache(code_of)
    current_code = {
        each
        for path in [*current.glob("pgtap/**/*"), *current.glob("python/tests/**/*")]
        if path.is_file() and path.suffix != ".pyc"
        for each in code_of(path).values()
    }

    @cache
    def are_pages_equal(pattern: str) -> bool:
        pairs = [(old, current / old.relative_to(tree)) for old in tree.glob(pattern)]
        return all(
            new.is_file() and new.read_bytes() == old.read_bytes()
            for old, new in pairs
            if old.is_file()
        )

    @cache
    def is_equal(path: Path) -> bool:
        if code(path)[""] not in current_code:
            return False
        strings = names(path) if path.suffix == ".py" else ()
        return all(are_pages_equal(pattern) for name in strings for pattern in pages_in(name))

    def uses(path: Path) -> Iterator[Path]:
        if path.suffix in (".pg", ".sql"):
            included = INCLUDE.findall(re.sub("--.*", "", path.read_text("utf-8")))
            yield from ((path.parent / name).resolve() for name in included)
        elif path.suffix == ".py" and path.relative_to(tree).as_posix() not in harness:
            for name in names(path):
                yield from (file for word in files_in(name) for file in by_name[word])

    @cache
    def is_same(file: Path) -> bool:
        found = {file}
        if file.suffix == ".py":
            folders = [folder for folder in file.parents if folder.is_relative_to(tree)]
            found.update(path for folder in folders for path in folder.glob("conftest.py"))
        left = list(found)
        while left:
            if not is_equal(path := left.pop()):
                return False
            left += set(uses(path)) - found
            found.update(left)
        return True

    current_tests = {own for _, own in current_code}
    found = {}
    for test in tests:
        file, _, name = test.partition("::")
        _, own = both = code(tree / file)[name]
        if own not in current_tests:
            found[test] = Change.TEST
        elif both not in current_code:
            found[test] = Change.FILE
        elif not is_same(tree / file):
            found[test] = Change.ELSEWHERE
    return found
