"""behaviour.py selects by its list of exceptions, and notices a change of behaviour."""

import subprocess
import sys
from pathlib import Path

import behaviour
import pytest
from prerequisites import require
from unchanged import unchanged

FILES = {"a/x.py": ["a/x.py::test_1", "a/x.py::test_10"], "b/y.pg": ["b/y.pg"]}


@pytest.mark.parametrize(
    ("entries", "selected"),
    [
        (["marker slow"], ["a/x.py", "b/y.pg"]),
        (["a/x.py::test_1", "b/"], ["a/x.py::test_10"]),
        (["a/", "keep a/x.py::test_1"], ["a/x.py::test_1", "b/y.pg"]),
    ],
)
def test_all_but_the_exceptions_are_selected(entries, selected):
    assert behaviour.shortened(FILES, behaviour.select(FILES, entries)) == selected


def test_an_exception_must_name_a_test():
    with pytest.raises(ValueError, match="c/ names no test"):
        behaviour.select(FILES, ["c/"])


SOURCES = {
    "pgtap/a.pg": "\\ir lib/outer.sql",
    "pgtap/lib/outer.sql": "\\ir inner.sql",
    "pgtap/lib/inner.sql": "select 1;",
    "python/tests/conftest.py": "A = 1",
    "python/tests/helper.py": "PROGRAM = 'program.py'",
    "python/tests/program.py": "B = 1",
    "python/tests/test_a.py": "from helper import PROGRAM",
    "python/tests/test_page.py": "PAGE = 'guide.md'",
    "python/tests/sub/conftest.py": "C = 1",
    "python/tests/sub/test_b.py": "'Its docstring names guide.md and helper.'; D = 1",
}


def write_trees(folder, sources):
    for tree in ("earlier", "current"):
        for name, text in sources.items():
            (folder / tree / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / tree / name).write_text(text)


@pytest.mark.parametrize(
    ("edited", "rerun"),
    [
        ("pgtap/a.pg", {"a"}),
        ("pgtap/lib/inner.sql", {"a"}),
        ("python/tests/test_a.py", {"test_a"}),
        ("python/tests/program.py", {"test_a"}),
        ("python/tests/sub/conftest.py", {"test_b"}),
        ("python/tests/conftest.py", {"test_a", "test_b"}),
    ],
)
@pytest.mark.parametrize("edit", [Path.unlink, lambda file: file.write_text("edited = True")])
def test_an_earlier_test_runs_if_it_or_a_file_that_it_uses_differs(tmp_path, edited, rerun, edit):
    write_trees(tmp_path, SOURCES)
    edit(tmp_path / "current" / edited)
    files = [name for name in SOURCES if name.endswith(".pg") or "/test_" in name]
    same = unchanged(files, tmp_path / "earlier", tmp_path / "current")
    assert {Path(name).stem for name in files if name not in same} == rerun | {"test_page"}


def test_a_file_that_only_the_harness_uses_makes_no_test_run_again(tmp_path):
    write_trees(tmp_path, SOURCES | {"python/tests/conftest.py": "import helper"})
    (tmp_path / "current/python/tests/helper.py").write_text("edited = True")
    files = ["python/tests/test_a.py", "python/tests/sub/test_b.py"]
    trees = tmp_path / "earlier", tmp_path / "current"
    assert unchanged(files, *trees) == set()
    assert unchanged(files, *trees, ("python/tests/conftest.py",)) == {files[1]}


@pytest.mark.parametrize(
    ("current", "same"),
    [
        ("N = 1\n@pytest.mark.slow\ndef test_renamed():\n 'Why.'\n assert N  # why", True),
        ("N = 1\ndef test_x(): assert N\ndef test_new(): ...", True),
        ("N = 1\ndef test_x(): assert not N", False),
        ("N = 2\ndef test_x(): assert N", False),
        ("N = 1\n@pytest.mark.proof\ndef test_x(): assert N", False),
        ("N = 1", False),
    ],
)
def test_a_moved_test_runs_again_only_if_its_code_differs(tmp_path, current, same):
    write_trees(tmp_path, {"python/tests/test_a.py": "N = 1\ndef test_x(): assert N"})
    (tmp_path / "current/python/tests/test_a.py").unlink()
    (tmp_path / "current/python/tests/test_moved.py").write_text(current)
    tests = ["python/tests/test_a.py::test_x"]
    assert bool(unchanged(tests, tmp_path / "earlier", tmp_path / "current")) == same


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_planted_changes_of_behaviour_fail_the_check(tmp_path):
    """Neither change touches a name or a signature."""
    require(behaviour.ROOT / ".git")
    code = tmp_path / "code"
    behaviour.copy(behaviour.ROOT, code, behaviour.PRODUCT)
    [function] = code.glob("functions/*/resume_queue.sql")
    function.write_text(function.read_text().replace("\nbegin\n", "\nbegin\n    return;\n", 1))
    with (code / "python/pgbaton/__init__.py").open("a") as package:
        package.write("\nClient.job_id_of = lambda self, queue, dedup_id: None\n")

    command = [sys.executable, behaviour.__file__, "--code", code, "--output", tmp_path]
    command += ["-k", "resume_queue|test_earlier_calls"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 1, done.stdout + done.stderr
    assert "FAIL pgtap/functions/queue/resume_queue.pg" in done.stdout
    assert "::test_enqueue_jobs_converts_the_fields_of_a_job" in done.stdout
    assert "1 failed, 4 passed" in done.stdout
