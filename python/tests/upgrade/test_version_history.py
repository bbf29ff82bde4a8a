"""What has landed is recorded: each build has its own version, and migrations never change."""

import shutil
import subprocess
import sys

import frozen
import pytest

from pgbaton import _assemble


def recorded_migrations(root):
    return dict(map(str.split, (root / "migrations/checksums.txt").read_text().splitlines()))


def migrations(root):
    return {k: v for k, v in _assemble.checksums(root).items() if k.startswith("migrations/")}


def test_this_build_has_its_own_version():
    root = frozen.CHECKOUT
    builds = _assemble.recorded_builds(root)
    assert list(builds) == sorted(builds, key=_assemble.precedence)
    assert builds.popitem() == (_assemble.version(root), _assemble.digest(root)), (
        "the SQL changed: run migrations/bump.py"
    )


def test_no_landed_migration_was_edited():
    assert migrations(frozen.CHECKOUT) == recorded_migrations(frozen.CHECKOUT), (
        "correct a landed migration with a new one; record a new one with migrations/bump.py"
    )


def test_bump_records_changes_but_not_an_edited_migration(tmp_path):
    tree = frozen.copy_checkout(tmp_path)
    (tree / "python/pgbaton").mkdir(parents=True)
    shutil.copy(_assemble.__file__, tree / "python/pgbaton")

    def bump():
        subprocess.run([sys.executable, "-I", "-S", tree / "migrations/bump.py"], check=True)
        return _assemble.precedence(_assemble.version(tree))

    before = bump()
    assert bump() == before
    added = tree / f"migrations/{len(migrations(tree)) + 1:04}_more.sql"
    added.write_text("select 1;")
    assert bump() > before
    assert recorded_migrations(tree) == migrations(tree)
    added.write_text("select 2;")
    bump()
    assert recorded_migrations(tree) != migrations(tree)
    added.rename(added.with_name("0001_twice.sql"))
    with pytest.raises(_assemble.SourceError, match="must start with 0002_"):
        migrations(tree)


@pytest.mark.parametrize("version", ["1.0.0rc1", "1.0", "1.0.0.post1", "1.0.0-dev1", "1.0.0.dev"])
def test_the_release_steps_refuse_a_version_that_packages_cannot_parse(version, tmp_path):
    for script in ("migrations/bump.py", "migrations/freeze.py", "python/pgbaton/_assemble.py"):
        (tmp_path / script).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(frozen.CHECKOUT / script, tmp_path / script)
    (tmp_path / "sql").mkdir()
    (tmp_path / "sql/pgbaton.control").write_text(f"default_version = '{version}'\n")
    for step in ("bump.py", "freeze.py"):
        command = [sys.executable, "-I", "-S", tmp_path / "migrations" / step]
        done = subprocess.run(command, capture_output=True, text=True)
        assert done.returncode == 1
        assert "use the form 1.2.3 or 1.2.3.dev4" in done.stderr


@pytest.mark.parametrize("version", [frozen.FORMAT_1, frozen.MAIN_AFTER_RELEASE, *frozen.RELEASES])
def test_the_archives_hold_the_builds_that_main_had(version, scripts_from):
    scripts, _ = scripts_from(version)
    build = _assemble.recorded_builds(frozen.CHECKOUT)[version]
    assert f"build {build}" in (scripts / f"install-{version}.sql").read_text("utf-8")
