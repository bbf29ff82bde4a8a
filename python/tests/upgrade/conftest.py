"""A server that finds the extension in a folder of ours, with databases in both routes."""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path

import frozen
import pytest
from routes import ExtensionServer, Upgrade

from pgbaton import _assemble, embedded


@pytest.fixture(scope="session")
def extension_server() -> Iterator[ExtensionServer]:
    bindir = next((b for b in embedded.find_bindirs() if b.major >= 18), None)
    assert bindir, "needs PostgreSQL 18, which can load an extension from any folder"
    folder = Path(tempfile.mkdtemp(prefix="/tmp/pgbaton-extension-"))
    folder.chmod(0o755)
    settings = {"extension_control_path": f"$system:{folder}", "max_connections": "300"}
    try:
        with embedded.temporary_server(bindir, settings) as server:
            yield ExtensionServer(server, folder)
    finally:
        shutil.rmtree(folder)


@pytest.fixture(scope="session")
def scripts_from(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str], tuple[Path, Path]]:
    """Returns the scripts of a version and of what comes after it, and the later one's sources."""

    @cache
    def built(tree: Path) -> Path:
        scripts = tmp_path_factory.mktemp("built")
        _assemble.write(tree, scripts)
        return scripts

    @cache
    def make(old: str) -> tuple[Path, Path]:
        home = tmp_path_factory.mktemp("upgrade")
        if old == _assemble.version(frozen.CHECKOUT):
            earlier, tree = built(frozen.CHECKOUT), frozen.next_version(home / "next")
        else:
            earlier, tree = frozen.install_scripts(old, home / "old"), frozen.CHECKOUT
        scripts = home / "scripts"
        for version, folder in ((old, earlier), (_assemble.version(tree), built(tree))):
            shutil.copytree(folder, scripts, dirs_exist_ok=True)
            (scripts / "install.sql").rename(scripts / f"install-{version}.sql")
        return scripts, tree

    return make


@pytest.fixture
def route(
    request: pytest.FixtureRequest,
    extension_server: ExtensionServer,
    scripts_from: Callable[[str], tuple[Path, Path]],
    monkeypatch: pytest.MonkeyPatch,
) -> Upgrade:
    """Chosen with @routes. The Python package installs the later version."""
    old, how = request.param.replace("checkout", _assemble.version(frozen.CHECKOUT)).split()
    scripts, tree = scripts_from(old)
    extension_server.provide(scripts)
    monkeypatch.setattr(_assemble, "source_root", lambda: tree)
    return Upgrade(extension_server, how == "extension", old, scripts, tree)
