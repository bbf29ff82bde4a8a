"""Marks and folders decide the tiers, and the fast tier notices an unused command or route."""

import pytest
import tiers
import usage

import pgbaton.cli  # noqa: F401 - pytester would unload it after an inner run


@pytest.fixture(autouse=True)
def no_other_plugins(monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")


def collected(pytester, *options):
    _, recorded = pytester.inline_genitems("-p", "tiers", *options)
    return {item.name for item in recorded.getcall("pytest_collection_finish").session.items}


def test_marks_divide_the_tests(pytester):
    pytester.makepyfile(
        test_whole="import pytest\npytestmark = pytest.mark.slow\ndef test_in_file(): ...",
        test_mixed="""
        import pytest
        @pytest.mark.slow
        def test_slow(): ...
        def test_plain(): ...
        @pytest.mark.parametrize("n", [1, pytest.param(2, marks=pytest.mark.slow)])
        def test_case(n): ...
        @pytest.mark.slow
        @pytest.mark.proof
        def test_both(): ...
        """,
    )
    slow = {"test_in_file", "test_slow", "test_case[2]"}
    assert collected(pytester, "--tier=fast") == {"test_case[1]", "test_plain"}
    assert collected(pytester, "--tier=integration") == slow
    assert collected(pytester, "-m", "proof") == {"test_both"}


def test_an_unmarked_test_takes_the_mark_of_its_folder(pytester):
    pytester.makepyfile(
        **{
            "python/tests/faults/test_in_slow_folder": """
            import pytest
            def test_crash(): ...
            @pytest.mark.proof
            def test_many_crashes(): ...
            """,
            "python/tests/gateway/dashboard/test_in_proof_folder": """
            import pytest
            def test_detail(): ...
            @pytest.mark.slow
            def test_sign_in(): ...
            """,
            "python/tests/gateway/test_in_plain_folder": "def test_route(): ...",
        }
    )
    assert collected(pytester, "--tier=fast") == {"test_route"}
    assert collected(pytester, "--tier=integration") == {"test_crash", "test_sign_in"}
    assert collected(pytester, "-m", "proof") == {"test_many_crashes", "test_detail"}


@pytest.mark.parametrize("folder", tiers.FOLDER_MARKS)
def test_a_marked_folder_exists(folder, pytestconfig):
    assert (pytestconfig.rootpath / tiers.TESTS / folder).is_dir()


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
