"""`.ci/run` refuses unknown stages, and its summary fails with any stage or test."""

import subprocess
import sys

import pytest

from pgbaton import _assemble

CI = _assemble.source_root() / ".ci"
PASSED = '<testcase classname="test_a" name="one" time="3"/>'
FAILED = '<testcase classname="test_a" name="two"><failure message="no"/></testcase>'


@pytest.mark.parametrize("stage", ["lnit", "lint test", ""])
def test_an_unknown_stage_is_refused(stage):
    done = subprocess.run([CI / "run", "lint", stage], capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (2, "")
    assert "choose from: lint test" in done.stderr


@pytest.mark.parametrize(
    ("stages", "cases", "code"),
    [
        ("lint 5 0\ntest 7 0", PASSED, 0),
        ("lint 5 2\ntest 7 0", PASSED, 1),
        ("lint 5 0\ntest 7 0", PASSED + FAILED, 1),
        ("lint 5 0\ntest 7 0", "", 1),
        ("lint 5 0", "", 0),
    ],
    ids=["green", "a stage failed", "a test failed", "no test ran", "lint alone"],
)
def test_the_summary(stages, cases, code, tmp_path):
    (tmp_path / "build").mkdir()
    (tmp_path / "build/stages.txt").write_text(stages)
    (tmp_path / "build/junit.xml").write_text(f"<testsuite>{cases}</testsuite>")
    command = [sys.executable, CI / "total.py"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == code
    assert "stage lint: 5 s" in done.stdout
    assert done.stdout.endswith(f"{int(PASSED in cases)} passed, {int(FAILED in cases)} failed\n")
