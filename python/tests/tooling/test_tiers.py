"""Every test is in exactly one tier, and the fast tier notices an unused command or route."""

import re

import path_list
import pytest
import usage

import pgbaton.cli  # noqa: F401 - pytester would unload it after an inner run
from pgbaton import _assemble


@pytest.fixture(autouse=True)
def no_other_plugins(monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")


def test_the_tiers_divide_the_tests(pytester):
    pytester.makepyfile(
        test_whole="import pytest\npytestmark = pytest.mark.slow\ndef test_in_file(): ...",
        test_mixed="""
        import pytest
        @pytest.mark.slow
        def test_slow(): ...
        def test_plain(): ...
        @pytest.mark.parametrize("n", [1, pytest.param(2, marks=pytest.mark.slow)])
        def test_marked(n): ...
        @pytest.mark.parametrize("n", [1, 2])
        def test_listed(n): ...
        """,
    )
    pytester.makefile(".txt", **{"python/tests/slow_tests": "test_mixed.py::test_listed"})

    def names(*options):
        _, recorded = pytester.inline_genitems("-p", "tiers", *options)
        return sorted(i.name for i in recorded.getcall("pytest_collection_finish").session.items)

    fast = names("--tier=fast")
    assert fast == ["test_marked[1]", "test_plain"]
    assert sorted(fast + names("--tier=integration")) == names()


def test_an_entry_needs_a_reason(tmp_path):
    file = tmp_path / "list.txt"
    file.write_text("# Why.\na.py\nb/\n")
    assert path_list.read(file) == ["a.py", "b/"]
    file.write_text("# Why.\na.py\n\nb/\n")
    with pytest.raises(ValueError, match="no reason for b/"):
        path_list.read(file)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["longest_files.txt", "proof_tests.txt"])
def test_each_entry_names_a_test(name):
    """A renamed test would otherwise leave CI's sample without a word."""
    root = _assemble.source_root()
    tests = [file.relative_to(root).as_posix() for file in root.glob("pgtap/**/*.pg")] + [
        f"{file.relative_to(root).as_posix()}::{test}"
        for file in root.glob("python/tests/**/test_*.py")
        for test in re.findall(r"(?m)^(?:async )?def (test_\w+)", file.read_text("utf-8"))
    ]
    assert path_list.unused(path_list.read(root / "python/tests" / name), tests) == []


def test_a_call_counts_only_for_its_own_command_or_route():
    wanted = ["GET /{}/dlq", "GET /{}/dlq/{}", "DELETE /{}/dlq/{}", "a limit", "a limits"]
    calls = {"GET /mail/dlq/7", "a limits mail"}
    assert usage.unused(wanted, calls) == ["DELETE /{}/dlq/{}", "GET /{}/dlq", "a limit"]


def test_a_run_fails_unless_it_uses_everything(pytester, monkeypatch):
    monkeypatch.setattr(usage, "routes", set)
    monkeypatch.setattr(usage, "commands", lambda: {"pgbaton stats"})
    pytester.makepyfile("""
        from typer.testing import CliRunner
        from pgbaton.cli import app
        def test_commands():
            assert CliRunner().invoke(app, ["stats", "--help"]).exit_code == 0
            assert CliRunner().invoke(app, ["stats", "--no-such-option"]).exit_code == 2
    """)
    result = pytester.runpytest("-p", "usage", "--check-usage")
    result.assert_outcomes(passed=1)
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    assert "NOT USED by any test of this run: pgbaton stats" in result.outlines
