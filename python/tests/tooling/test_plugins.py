"""Sampling loses no parameter value, and a test that cannot run is never silent."""

import pytest

MATRICES = """
    import pytest

    @pytest.fixture(params="xy")
    def c(request):
        return request.param

    @pytest.mark.parametrize("a", [0, 1, 2, 3, pytest.param(4, marks=pytest.mark.skip)])
    @pytest.mark.parametrize(("b", "unhashable"), [("p", []), ("q", [])], ids="pq")
    def test_matrix(a, b, unhashable, c): ...

    @pytest.mark.parametrize("a, b", [(a, b) for a in range(4) for b in range(4)])
    def test_list(a, b): ...

    @pytest.mark.sample(3)
    @pytest.mark.parametrize("a", range(20))
    def test_marked(a): ...

    def test_single(): ...
"""


@pytest.fixture(autouse=True)
def no_other_plugins(monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")


def cases(pytester, *options):
    pytester.makepyfile(MATRICES)
    _, recorded = pytester.inline_genitems("-p", "sampling", "-m", "not skip", *options)
    found = {}
    for item in recorded.getcall("pytest_collection_finish").session.items:
        found.setdefault(item.originalname, []).append(item.name.partition("[")[2][:-1])
    return found


def test_everything_runs_unless_a_sample_is_requested(pytester):
    assert [len(found) for found in cases(pytester).values()] == [16, 16, 20, 1]


def test_a_sample_covers_every_selected_value_and_keeps_lists(pytester):
    sample = cases(pytester, "--sample")
    assert [len(found) for found in sample.values()] == [4, 16, 3, 1]
    assert set("".join(sample["test_matrix"])) == set("0123-pq-xy")


def test_slices_have_each_case_once(pytester):
    slices = [cases(pytester, f"--slice={n}of3")["test_matrix"] for n in (1, 2, 3)]
    assert sorted(case for each in slices for case in each) == sorted(
        cases(pytester)["test_matrix"]
    )


def test_the_seed_decides_the_sample(pytester, monkeypatch):
    monkeypatch.setattr("sampling.SEED", 1)
    first = cases(pytester, "--sample")
    assert cases(pytester, "--sample", "-k", "marked") == {"test_marked": first["test_marked"]}
    monkeypatch.setattr("sampling.SEED", 2)
    assert cases(pytester, "--sample") != first


def test_a_missing_program_is_named_or_fails(pytester):
    pytester.makepyfile(
        test_a="""
        from prerequisites import require
        def test_missing(): require("sh", "no-such-program")
        def test_present(): require("sh")
        """,
        test_b="import pytest; pytest.importorskip('no_such_module')",
    )
    options = ["-p", "prerequisites", "--continue-on-collection-errors"]
    lenient = pytester.runpytest(*options)
    lenient.assert_outcomes(passed=1, skipped=2)
    assert "NOT RUN: 1 in test_a.py: needs no-such-program" in lenient.outlines
    pytester.runpytest(*options, "--no-skips").assert_outcomes(passed=1, failed=1, errors=1)
