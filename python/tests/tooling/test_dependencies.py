"""The lock files match the declared dependencies, and programs come from the preferred source."""

import hashlib
import json
import os
import runpy
import subprocess
import tomllib

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from prerequisites import require

from pgbaton import _assemble, embedded
from pgbaton._packaging import debian
from pgbaton.demo import _java
from pgtap import framework

pytestmark = pytest.mark.slow


ROOT = _assemble.source_root()
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
EXTRAS = PROJECT["optional-dependencies"]


def declared(extras):
    lines = PROJECT["dependencies"] + [line for extra in extras for line in EXTRAS[extra]]
    return [wanted for wanted in map(Requirement, lines) if wanted.name != "pgbaton"]


def test_the_lock_satisfies_every_dependency():
    python = (ROOT / ".python-version").read_text().strip()
    assert PROJECT["requires-python"] == f">={python}"

    def applies(wanted):
        environment = {"python_version": python, "python_full_version": f"{python}.0"}
        return not wanted.marker or wanted.marker.evaluate(environment)

    pins = [*map(Requirement, (ROOT / ".ci/constraints.txt").read_text().splitlines()[1:])]
    assert all(str(pin.specifier).startswith("==") for pin in pins)
    locked = {pin.name: str(pin.specifier)[2:] for pin in filter(applies, pins)}
    for wanted in filter(applies, declared(EXTRAS)):
        assert canonicalize_name(wanted.name) in locked, "run make lock UPGRADE="
        assert locked[canonicalize_name(wanted.name)] in wanted.specifier, wanted


def test_what_users_install_has_a_lower_bound():
    for wanted in declared(EXTRAS.keys() - {"dev", "docs"}):
        assert {bound.operator for bound in wanted.specifier} & {">=", "=="}, wanted


@pytest.mark.parametrize("name", ["axe", "biome", "node", "peers"])
def test_npm_locks_are_current_and_name_no_registry(name):
    folder = ROOT / ".ci/npm" / name
    locked = json.loads((folder / "package-lock.json").read_text())["packages"]
    wanted = json.loads((folder / "package.json").read_text())
    assert locked[""]["dependencies"] == wanted["dependencies"]
    assert not any("resolved" in package for package in locked.values())


def write(path, text=""):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


@pytest.fixture
def install(tmp_path, monkeypatch):
    """A machine without programs, and a function that adds a mock PostgreSQL to it."""
    for name in ("PATH", "PGBATON_DATA", "PGBATON_PROGRAMS"):
        monkeypatch.setenv(name, str(tmp_path / name))
    for name in ("PGBATON_PG_BINDIR", "JAVA_HOME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(embedded, "SYSTEM_SERVERS", tmp_path / "system")
    monkeypatch.setattr(embedded, "WHEEL", "mock_wheel")
    monkeypatch.setattr(_java, "SYSTEM_JVMS", tmp_path / "jvm")
    monkeypatch.setattr(debian, "SYSTEM_JAR", tmp_path / "postgresql.jar")
    (tmp_path / "mock_wheel").mkdir()
    monkeypatch.syspath_prepend(tmp_path)

    def add(source, major):
        folder = {"system": "system", "conda": "PGBATON_PROGRAMS", "wheel": "mock_wheel"}[source]
        prefix = tmp_path / folder / ("pginstall" if source == "wheel" else f"postgresql-{major}")
        for tool in embedded.TOOLS:
            write(prefix / "bin" / tool, f"#!/bin/sh\necho 'postgres (PostgreSQL) {major}.1'\n")
        write(prefix / embedded.COMPLETE)
        return prefix / "bin"

    return add


def test_a_new_development_server_uses_a_wheel_last(install):
    for source, major in (("wheel", 18), ("conda", 18), ("system", 15)):
        assert install(source, major) == embedded.Server().bindir


def test_temporary_servers_use_the_preferred_build_of_the_newest_major(install):
    for source, major in (("system", 15), ("wheel", 18), ("conda", 18), ("system", 18)):
        assert install(source, major) == embedded.default_bindir().path


def test_an_interrupted_download_is_ignored(install):
    install("conda", 18).with_name(embedded.COMPLETE).unlink()
    assert embedded.find_bindirs() == []


@pytest.mark.parametrize(
    ("majors", "origin", "expected"),
    [
        ([18], None, "wheel"),
        ([18], "wheel", "wheel"),
        ([18], "native", "conda"),
        ([15], None, "system"),
        ([15, 18], None, "wheel"),
    ],
)
def test_existing_data_keeps_its_programs(install, majors, origin, expected):
    paths = {name: install(name, 18) for name in ("wheel", "conda")}
    paths["system"] = install("system", 15)
    install("system", 17)
    for major in majors:
        home = embedded.data_home() / str(major)
        write(home / "data/PG_VERSION", f"{major}\n")
        if origin:
            write(home / "origin", origin)
    assert (embedded.Server().home, embedded.Server().bindir) == (home, paths[expected])
    assert embedded.Server(home=home).bindir == paths[expected]


def test_an_installed_java_is_found_outside_path(install, tmp_path):
    for version in (11, 21):
        write(tmp_path / f"jvm/{version}/bin/java", f"#!/bin/sh\necho 'version \"{version}' >&2")
    with _java.java_for_spark():
        assert os.environ["JAVA_HOME"] == str(tmp_path / "jvm/21")


def test_the_setup_names_the_tools_that_it_cannot_get(install, capsys):
    runpy.run_path(str(ROOT / ".ci/programs.py"))["tools"]()
    assert "run apt-get install curl default-jdk-headless" in capsys.readouterr().err


@pytest.fixture
def offer(tmp_path, monkeypatch):
    """An apt without package lists, and a function that gives it one package with one file."""
    require("apt-get")
    write(tmp_path / "etc/apt/sources.list", f"deb [trusted=yes] copy:{tmp_path} ./\n")
    write(tmp_path / "apt.conf", f'Dir "{tmp_path}"; Dir::State::status "/dev/null";\n')
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))
    monkeypatch.setenv("PGBATON_PROGRAMS", str(tmp_path / "programs"))

    def publish(package, file, text):
        control = f"Package: {package}\nVersion: 1\nArchitecture: all\n"
        write(tmp_path / "source/DEBIAN/control", control)
        (tmp_path / "source/DEBIAN").chmod(0o755)
        write(tmp_path / "source" / file, text)
        subprocess.run(["dpkg-deb", "-b", "source", "one.deb"], cwd=tmp_path, check=True)
        archive = (tmp_path / "one.deb").read_bytes()
        digest = hashlib.sha256(archive).hexdigest()
        index = f"{control}Filename: ./one.deb\nSize: {len(archive)}\nSHA256: {digest}\n"
        write(tmp_path / "Packages", index)

    return publish


def test_the_driver_is_downloaded_without_package_lists(offer, tmp_path, monkeypatch):
    offer(debian.JDBC_PACKAGE, "usr/share/java/postgresql.jar", "driver")
    monkeypatch.setattr(debian, "SYSTEM_JAR", tmp_path / "postgresql.jar")

    assert debian.jdbc_jar() is None
    debian.download_jdbc_jar()
    assert debian.jdbc_jar().read_text() == "driver"
    with pytest.raises(debian.DownloadError, match=r"apt-get failed: .*absent"):
        debian.unpack("absent", tmp_path)


def test_pgtap_is_installed_or_downloaded_or_an_error(offer, tmp_path, monkeypatch):
    monkeypatch.setattr(framework, "SYSTEM_ROOT", tmp_path / "system")
    with pytest.raises(RuntimeError, match="pgTAP is missing: run make pgtap"):
        framework.read()
    with pytest.raises(SystemExit, match="cannot get pgTAP: apt-get failed"):
        framework.main()

    script = "usr/share/postgresql/17/extension/pgtap.sql"
    offer("postgresql-17-pgtap", script, "downloaded")
    framework.main()
    assert framework.read() == "downloaded"

    write(tmp_path / "system" / script, "installed")
    assert framework.read() == "installed"
