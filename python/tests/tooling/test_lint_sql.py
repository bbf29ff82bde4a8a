"""sqlfluff gets every file whose result may differ from that in the last release."""

import runpy
import shutil
from importlib.metadata import version
from pathlib import Path
from types import SimpleNamespace

import pytest

from pgbaton import _assemble

pytestmark = pytest.mark.proof


script = SimpleNamespace(**runpy.run_path(str(_assemble.source_root() / ".ci/lint_sql.py")))
GOOD, BAD = "select 1;\n", "select   1;\n"


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)


def commit(files, subject="Test"):
    write(files)
    script.git("add", ".")
    script.git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", subject)
    return script.git("rev-parse", "HEAD").strip()


@pytest.fixture
def release(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    script.git("init")
    settings = {
        ".ci/constraints.txt": f"sqlfluff=={version('sqlfluff')}\n",
        "Makefile": "LINTED_SQL := sql\n",
        ".sqlfluff": "[sqlfluff]\ndialect = postgres\nsql_file_exts = .sql,.pg\n",
        "sql/.sqlfluffignore": "old.sql\n",
        "tox.ini": "[sqlfluff]\n",
    }
    return commit(settings | {f"sql/{name}.sql": GOOD for name in ("a", "b", "c", "old")})


def test_all_changes_since_the_release_are_linted(release):
    assert script.paths_to_lint(["sql"], release) == []
    commit({"sql/a.sql": BAD})
    Path("sql/c.sql").rename("sql/moved.sql")
    commit({"other/a.sql": BAD, "sql/README.md": "", "pyproject.toml": "[project]\n"})
    write({"sql/b.sql": BAD, "sql/new é.pg": BAD})
    expected = ["sql/a.sql", "sql/b.sql", "sql/moved.sql", "sql/new é.pg"]
    assert script.paths_to_lint(["sql"], release) == expected


@pytest.mark.parametrize(
    ("file", "text"),
    [
        (".sqlfluff", ""),
        ("sql/.sqlfluff", ""),
        ("sql/.sqlfluffignore", ""),
        ("tox.ini", ""),
        ("pyproject.toml", "[tool.sqlfluff.core]\n"),
    ],
)
def test_other_settings_lint_everything(release, file, text):
    write({file: text})
    assert script.paths_to_lint(["sql"], release) == ["sql"]


def test_another_version_or_folder_lints_everything(release):
    assert script.paths_to_lint(["sql", "other"], release) == ["sql", "other"]
    older = commit({".ci/constraints.txt": "sqlfluff==1.0.0\n"})
    assert script.paths_to_lint(["sql"], older) == ["sql"]


def test_without_the_history_everything_is_linted(release):
    assert script.paths_to_lint(["sql"], script.last_release()) == ["sql"]
    shutil.rmtree(".git")
    assert script.paths_to_lint(["sql"], release) == ["sql"]


def test_a_mistake_fails_unless_its_file_is_ignored(release, capsys):
    commit({"sql/old.sql": BAD})
    assert script.lint(script.paths_to_lint(["sql"], release)) == 0
    commit({"sql/new.pg": BAD})
    assert script.lint(script.paths_to_lint(["sql"], release)) == 1
    output = capsys.readouterr().out
    assert "LT01" in output
    assert "old.sql" not in output


def test_the_last_release_is_found_by_its_subject(release):
    released = commit({"sql/a.sql": BAD}, "Release 1.2.0")
    commit({"sql/b.sql": BAD}, "Release 1.2.0 from its locks")
    assert script.last_release() == released
