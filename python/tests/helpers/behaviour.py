"""Runs the tests and documented examples of an earlier commit against the current code.

behaviour_exceptions.txt lists what is left out, and why. The tree that was tested stays in
build/behaviour/tree.
"""

from __future__ import annotations

import argparse
import ast
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import path_list
from unchanged import is_test, unchanged

from pgbaton.embedded import default_bindir

ROOT = Path(__file__).resolve().parents[3]
BASELINE = "7f729239144ec102dbfc0d81ef505023f2926be3"
TESTS = ROOT / "python" / "tests"
EXCEPTIONS = TESTS / "behaviour_exceptions.txt"
FROM_BASELINE = (".ci", "README.md", "docs", "examples", "pgtap", "pyproject.toml", "python/tests")
PRODUCT = ("functions", "migrations", "sql", "python/pgbaton", "python/pytest_pgbaton.py")
# Current files that replace the baseline's, by their path in the baseline. The helpers know
# internal tables, functions or modules, which must match the current code.
HELPERS = {
    "pgtap/lib/fixtures.sql": ROOT / "pgtap/lib/fixtures.sql",
    "pgtap/lib/internals.sql": ROOT / "pgtap/lib/internals.sql",
    "pgtap/lib/internals_woken.sql": ROOT / "pgtap/lib/internals_woken.sql",
    "python/tests/apps/conftest.py": TESTS / "apps/conftest.py",
    "python/tests/cli/conftest.py": TESTS / "cli/conftest.py",
    "python/tests/internals.py": TESTS / "helpers/internals.py",
    "python/tests/invariants.py": TESTS / "helpers/invariants.py",
    "python/tests/races/conftest.py": TESTS / "queue/conftest.py",
    "python/tests/sessions.py": TESTS / "helpers/sessions.py",
    "python/tests/worker/conftest.py": TESTS / "worker/conftest.py",
    "python/tests/worker/fast_worker.py": TESTS / "worker/fast_worker.py",
    "python/tests/worker/workers.py": TESTS / "helpers/workers.py",
}
# Every Python test loads the harness. It makes databases and selects tests.
HARNESS = {"python/tests/conftest.py": TESTS / "conftest.py"} | {
    f"python/tests/{name}.py": TESTS / f"helpers/{name}.py"
    for name in ("polling", "prerequisites", "profiled", "sampling", "session_pool", "tiers")
}
# Internals that the baseline's tests import or patch, and what they are called today.
MOVED = {
    "_runtime import advice": "_runtime.claiming import advice",
    "_runtime import timers": "_runtime.background import timers",
    "_runtime.database.SLOW_CALL": "_runtime.timing.SLOW_CALL",
    "_runtime.executor.HOLD": "_runtime.timing.AHEAD_HOLD",
    "_runtime.executor.HUNG_AFTER": "_runtime.timing.HUNG_AFTER",
    "_runtime.executor.KEY_BATCH_SLICE": "_runtime.timing.KEY_BATCH_SLICE",
    "_runtime.fetcher.BURST_TIMEOUT": "_runtime.timing.BURST_TIMEOUT",
    "_runtime.health import": "_runtime.background.health import",
    "_runtime.pace import": "_runtime.execution.pace import",
    "_runtime.pace.HORIZON": "_runtime.timing.AHEAD_HORIZON",
    "_runtime.processes import": "_runtime.handlers.processes import",
    "_runtime.queues import": "_runtime.claiming.queues import",
    "_runtime.queues.SUSPENSION": "_runtime.timing.QUEUE_SUSPENSION",
    "_runtime.registry import": "_runtime.jobs.registry import",
    "_runtime.running import": "_runtime.jobs.run import",
    "_runtime.slots import": "_runtime.jobs.slots import",
    "_runtime.slots.BLOCKED_KEY_LIMIT": "_runtime.timing.BLOCKED_KEY_LIMIT",
    "_runtime.threads.Thread": "_runtime.handlers.threads.Thread",
    "_util import ignored_keys": "_client import ignored_keys",
    "_watch.moving(": "_watch.changing_series(",
    "clock).pictures(": "clock).events(",
    "executor.runner": "executor.pool",
    'timers, "SLOW_TIMER"': '"pgbaton._runtime.timing.SLOW_TIMER"',
    "watch.told(": "watch.history(",
}


def follow_moves(tree: Path) -> None:
    moved = re.compile("|".join(map(re.escape, MOVED)))
    for path in tree.glob("python/tests/**/*.py"):
        text, changes = moved.subn(lambda found: MOVED[found[0]], path.read_text("utf-8"))
        if changes:
            path.write_text(text, "utf-8")


def copy(source: Path, tree: Path, paths: tuple[str, ...]) -> None:
    for path in paths:
        (tree / path).parent.mkdir(parents=True, exist_ok=True)
        (shutil.copytree if (source / path).is_dir() else shutil.copy2)(source / path, tree / path)


def make_tree(tree: Path, code: Path) -> None:
    """Combines the baseline's tests and pages with the product in `code`."""
    archive = subprocess.run(
        ["git", "archive", BASELINE, *FROM_BASELINE], cwd=ROOT, stdout=subprocess.PIPE, check=False
    )
    if archive.returncode != 0:
        sys.exit(f"this check needs a git clone that contains commit {BASELINE[:8]}")
    tree.mkdir(parents=True)
    subprocess.run(["tar", "-x", "-C", tree], input=archive.stdout, check=True)
    follow_moves(tree)
    copy(code, tree, PRODUCT)
    for path, current in (HELPERS | HARNESS).items():
        shutil.copy2(current, tree / path)
    (tree / "build").mkdir()
    (tree / "build" / "node").symlink_to(ROOT / "build" / "node")


def names_of_tests(module: Path) -> list[str]:
    return [node.name for node in ast.parse(module.read_bytes()).body if is_test(node)]


def tests_by_file(tree: Path) -> dict[str, list[str]]:
    """Each test file with its tests as `file::test`. A pgTAP file is one test."""
    found = {}
    for path in sorted([*tree.glob("pgtap/**/*.pg"), *tree.glob("python/tests/**/test_*.py")]):
        file = path.relative_to(tree).as_posix()
        names = names_of_tests(path) if path.suffix == ".py" else []
        found[file] = [f"{file}::{name}" for name in names] or [file]
    return found


def after(prefix: str, entries: list[str]) -> list[str]:
    return [entry.removeprefix(prefix) for entry in entries if entry.startswith(prefix)]


def select(files: dict[str, list[str]], entries: list[str]) -> list[str]:
    """The tests that remain. Raises ValueError for an entry that names none."""
    excluded, included = [entry for entry in entries if " " not in entry], after("keep ", entries)
    for entry in excluded + included:
        if not any(path_list.matches([entry], test) for tests in files.values() for test in tests):
            raise ValueError(f"{EXCEPTIONS.name}: {entry} names no test of {BASELINE[:8]}")
    return [
        test
        for tests in files.values()
        for test in tests
        if path_list.matches(included, test) or not path_list.matches(excluded, test)
    ]


def shortened(files: dict[str, list[str]], tests: list[str]) -> list[str]:
    """Names a file instead of all its tests."""
    wanted, names = set(tests), []
    for file, own in files.items():
        names += [file] if wanted.issuperset(own) else [test for test in own if test in wanted]
    return names


def run_pgtap(tree: Path, files: list[str], flags: list[str]) -> bool:
    # The runner installs the SQL of the tree that holds it.
    command = [sys.executable, "pgtap/run.py", *files, *flags]
    command += ["--bindir", str(default_bindir().path), "--output", str(tree.parent)]
    return subprocess.run(command, cwd=tree, check=False).returncode == 0


def run_pytest(tree: Path, tests: list[str], markers: list[str], flags: list[str]) -> bool:
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:schemathesis", *tests, *flags]
    command += ["-m", " and ".join(f"not {marker}" for marker in markers)]
    command += ["--dist=loadfile", f"--junitxml={tree.parent / 'junit-python.xml'}"]
    # The current helpers may import modules that the baseline does not have.
    search_path = os.pathsep.join([str(tree / "python"), str(TESTS / "helpers")])
    environment = os.environ | {"PYTHONPATH": search_path}
    return subprocess.run(command, cwd=tree, env=environment, check=False).returncode == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-k", default="", metavar="PATTERN", help="regular expression on the path")
    parser.add_argument("-n", default="0", metavar="PROCESSES", help="for pytest-xdist")
    parser.add_argument("--code", type=Path, default=ROOT, help="another checkout to test")
    parser.add_argument("--output", type=Path, default=ROOT / "build")
    parser.add_argument("--no-skips", action="store_true", help="fail if a test cannot run here")
    parser.add_argument(
        "--skip-unchanged",
        action="store_true",
        help="leave out the tests that make test and test-integration run in the same form",
    )
    args = parser.parse_args()

    tree = args.output.resolve() / "behaviour" / "tree"
    shutil.rmtree(tree.parent, ignore_errors=True)
    make_tree(tree, args.code)
    entries = path_list.read(EXCEPTIONS)
    files = tests_by_file(tree)
    tests = [test for test in select(files, entries) if re.search(args.k, test.partition("::")[0])]
    if args.skip_unchanged:
        same = unchanged(tests, tree, ROOT, tuple(HARNESS))
        tests = [test for test in tests if test not in same]
        print(f"{len(same)} tests are unchanged since {BASELINE[:8]} and run in the current tiers")
    tests = shortened(files, tests)

    flags = ["--sample", *(["--no-skips"] if args.no_skips else [])]
    passed = []
    if sql := [test for test in tests if test.endswith(".pg")]:
        passed.append(run_pgtap(tree, sql, flags))
    if python := [test for test in tests if not test.endswith(".pg")]:
        passed.append(run_pytest(tree, python, after("marker ", entries), [*flags, f"-n{args.n}"]))
    if not passed:
        sys.exit(f"no test matches {args.k}")
    if not all(passed):
        sys.exit(f"a test of {BASELINE[:8]} failed: restore the behaviour, or see {EXCEPTIONS}")


if __name__ == "__main__":
    main()
