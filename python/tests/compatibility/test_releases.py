"""The record still holds the surface of each release, so editing it cannot hide a break."""

import subprocess
from pathlib import Path

import pytest
from prerequisites import require

from compatibility.record import RECORDED, additions, loads
from pgbaton import _assemble

ROOT = Path(__file__).resolve().parents[3]
# The commit whose recorded/ describes each release. For 0.1.0 that is the first one with a record.
COMMITS = {
    "0.1.0": "c9350467",
    "0.2.0": "866e7a2e",
    "0.3.0": "7f729239",
    "0.4.0": "28a6eb29",
    "0.5.0": "79680ff5",
}
# The record of 0.1.0 includes these views, which no role was granted.
INTERNAL = {"relation claimable_span", "relation held_span"}


def record_of(commit):
    """The surfaces that a commit recorded, by file name."""

    def show(name):
        path = f"{commit}:./{RECORDED.relative_to(ROOT).as_posix()}/{name}"
        done = subprocess.run(["git", "show", path], cwd=ROOT, capture_output=True, check=True)
        return done.stdout.decode("utf-8")

    require("git")
    found = subprocess.run(["git", "cat-file", "-e", commit], cwd=ROOT, capture_output=True)
    if found.returncode != 0:
        pytest.skip(f"needs a git clone that contains commit {commit}")
    return {name: loads(show(name)) for name in show("").split() if name.endswith(".txt")}


def test_every_earlier_release_has_a_commit():
    releases = (ROOT / "migrations" / "releases.txt").read_text("utf-8").split()
    assert set(releases) - {_assemble.version(ROOT)} <= COMMITS.keys()


@pytest.mark.parametrize("release", COMMITS)
def test_the_record_holds_all_of_a_release(release):
    surfaces = record_of(COMMITS[release])
    assert {"python.txt", "sql.txt"} <= surfaces.keys()
    for name, surface in surfaces.items():
        public = {entry: surface[entry] for entry in surface.keys() - INTERNAL}
        additions(public, loads((RECORDED / name).read_text("utf-8")))  # raises BreakingChange
