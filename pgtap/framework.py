"""Finds pgTAP itself. Run as a program, it first downloads Debian's package if there is none.

pgTAP is one SQL script. The runner sends it over the connection, so one copy serves every major,
also a remote server, and nothing is installed into a server.
"""

from __future__ import annotations

import sys
import tempfile
from pathlib import Path

from pgbaton import embedded
from pgbaton._packaging import debian

PACKAGE = "postgresql-*-pgtap"
SCRIPT = "usr/share/postgresql/*/extension/pgtap.sql"
SYSTEM_ROOT = Path("/")


def downloaded() -> Path:
    return embedded.programs_home() / "pgtap.sql"


def find() -> Path | None:
    """The script of an installed package, else the downloaded one."""
    candidates = [*sorted(SYSTEM_ROOT.glob(SCRIPT), reverse=True), downloaded()]
    return next(filter(Path.exists, candidates), None)


def read() -> str:
    """The text of the script. Raises RuntimeError if there is none."""
    if script := find():
        return script.read_text("utf-8")
    raise RuntimeError("pgTAP is missing: run make pgtap")


def download() -> None:
    """Needs no root. The script appears atomically, since checkouts share its folder."""
    target = downloaded()
    embedded._make_directories(target.parent)
    with tempfile.TemporaryDirectory(dir=target.parent) as folder:
        debian.unpack(PACKAGE, Path(folder))
        max(Path(folder).glob(SCRIPT)).replace(target)


def main() -> None:
    if find():
        return
    print(f"unpacking pgTAP from Debian's package to {downloaded()}", file=sys.stderr)
    try:
        download()
    except (debian.DownloadError, OSError) as error:
        sys.exit(f"cannot get pgTAP: {error}\nBuild pgTAP, and copy its pgtap.sql to that place.")


if __name__ == "__main__":
    main()
