"""Every test cited by the indexes guarantees.md and specifications.md exists."""

import re

import pytest

from pgbaton import _assemble

ROOT = _assemble.source_root()
CITATION = re.compile(r'`(?P<path>[^`:]+)(?:::(?P<name>[^`]+))?`(?: "(?P<quotes>.*)")?')


def citations(text):
    """The entries in the test column of every table."""
    for table in re.findall(r"(?:^\|.*\n)+", text, re.MULTILINE):
        header, _, *rows = (
            [cell.strip() for cell in line.split("|")] for line in table.splitlines()
        )
        for row in rows:
            yield from filter(None, row[header.index("test")].split("<br>"))


def exists(citation):
    """A citation is `path`, `path::name` or `path` "text", "text"."""
    match = CITATION.fullmatch(citation)
    if not match or not match["path"].startswith(("pgtap/", "python/tests/")):
        return False
    file = ROOT / match["path"]
    wanted = match["quotes"].split('", "') if match["quotes"] else []
    if name := match["name"]:
        is_function = file.suffix == ".py" and not name.startswith('"')
        wanted.append(f"def {name}(" if is_function else name)
    return file.is_file() and all(text in file.read_text("utf-8") for text in wanted)


@pytest.mark.parametrize("index", ["guarantees.md", "specifications.md"])
def test_cited_tests_exist(index):
    cited = list(citations((ROOT / "python" / "tests" / index).read_text("utf-8")))
    assert cited
    assert [citation for citation in cited if not exists(citation)] == []


@pytest.mark.parametrize(
    "citation",
    [
        "`python/tests/nowhere.py::test_x`",
        "`README.md`",
        "`python/tests/test_pages.py::test_no_such_name`",
        "`python/tests/test_pages.py::import`",
        '`python/tests/test_pages.py::"no such case"`',
        "`pgtap/plans/hot_calls.pg::no such words`",
        '`pgtap/scenarios/spec_a.pg` "select", "no such name"',
        "later",
    ],
)
def test_a_broken_citation_is_detected(citation):
    assert not exists(citation)
