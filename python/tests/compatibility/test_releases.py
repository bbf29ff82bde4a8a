"""The record still holds the surface of each release, so editing it cannot hide a break."""

import pytest

from compatibility.history import COMMITS, ROOT, show
from compatibility.record import RECORDED, additions, loads
from pgbaton import _assemble

# The record of 0.1.0 includes these views, which no role was granted.
INTERNAL = {"relation claimable_span", "relation held_span"}


def record_of(commit):
    """The surfaces that a commit recorded, by file name."""
    folder = RECORDED.relative_to(ROOT).as_posix()
    names = [name for name in show(commit, f"{folder}/").split() if name.endswith(".txt")]
    return {name: loads(show(commit, f"{folder}/{name}")) for name in names}


def test_every_earlier_release_has_a_commit():
    releases = (ROOT / "migrations" / "releases.txt").read_text("utf-8").split()
    assert set(releases) - {_assemble.version(ROOT)} <= COMMITS.keys()


@pytest.mark.parametrize("release", COMMITS)
def test_the_record_holds_all_of_a_release(release):
    surfaces = record_of(COMMITS[release])
    assert {"python.txt", "sql.txt"} <= surfaces.keys()
    for name, surface in surfaces.items():
        public = {entry: surface[entry] for entry in surface.keys() - INTERNAL}
        current = loads((RECORDED / name).read_text("utf-8"))
        # Raises BreakingChange.
        additions(public, current, may_gain_columns=_assemble.number(release) < (0, 5, 0))
