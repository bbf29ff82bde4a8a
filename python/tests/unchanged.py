"""Finds the test files of another tree that are the same test in this one.

A test is the same if its file and every test file that it may use are byte for byte equal. The
search for those files errs on the side of too many.
"""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from pathlib import Path

INCLUDE = re.compile(r"\\ir?\s+'?([^\s']+)")
# Pages and examples are read under computed names, so a test that may read one is never the same.
PAGE_OR_EXAMPLE = re.compile(r"\.md\b|\bexamples\b")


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


def unchanged(
    files: list[str], tree: Path, current: Path, harness: tuple[str, ...] = ()
) -> set[str]:
    """Those of `files`, which are relative to `tree`, that `current` has as the same test.

    What a file of `harness` uses is not followed.
    """
    by_name = defaultdict(list)
    for path in (tree / "python" / "tests").rglob("*"):
        if path.is_file() and path.suffix not in (".md", ".pyc") and path.stem != "conftest":
            by_name[path.name].append(path)
            by_name[path.name.removesuffix(".py")].append(path)
            if not any(path.parent.glob("test_*.py")):  # a package or a folder of data
                by_name[path.parent.name].append(path)
    names = cache(names_in)

    @cache
    def is_equal(path: Path) -> bool:
        other = current / path.relative_to(tree)
        if not other.is_file() or other.read_bytes() != path.read_bytes():
            return False
        return path.suffix != ".py" or not any(map(PAGE_OR_EXAMPLE.search, names(path)))

    def uses(path: Path) -> Iterator[Path]:
        if path.suffix in (".pg", ".sql"):
            included = INCLUDE.findall(re.sub("--.*", "", path.read_text("utf-8")))
            yield from ((path.parent / name).resolve() for name in included)
        elif path.suffix == ".py" and path.relative_to(tree).as_posix() not in harness:
            for name in names(path):
                yield from (file for word in files_in(name) for file in by_name[word])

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

    return {file for file in files if is_same(tree / file)}
