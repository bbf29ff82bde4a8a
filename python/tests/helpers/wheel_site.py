"""The package as a user installs it."""

import subprocess
import sys
import zipfile

from pgbaton import _assemble


def use_wheel(folder, monkeypatch):
    """Child processes run in the folder, with the package from a wheel and our dependencies."""
    build = [sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", folder]
    subprocess.run([*build, _assemble.source_root()], check=True, stdout=subprocess.DEVNULL)
    [wheel] = folder.glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(folder / "site")
    monkeypatch.chdir(folder)
    monkeypatch.setenv("PYTHONPATH", str(folder / "site"))
    where = [sys.executable, "-c", "import pgbaton; print(pgbaton.__file__)"]
    assert subprocess.check_output(where, text=True).startswith(str(folder))
