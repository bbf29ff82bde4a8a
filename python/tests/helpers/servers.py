"""Servers for single tests, started from a copied data folder instead of initdb and an install."""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from pathlib import Path

from pgbaton.embedded import Bindir, Server, default_bindir, temporary_server
from pgbaton.install import install


@cache
def archive_for(bindir: Bindir) -> bytes:
    """A stopped server's folder, with its owners. In memory, so that a killed run leaves none."""
    with temporary_server(bindir) as server:
        install(server.dsn())
        server.stop()
        command = ["tar", "-c", "--exclude=./address", "--exclude=./server.log", "."]
        return subprocess.run(command, cwd=server.home, stdout=subprocess.PIPE, check=True).stdout


@contextmanager
def installed_server(
    bindir: Bindir | None = None,
    settings: Mapping[str, str] | None = None,
    *,
    durable: bool = False,
) -> Iterator[Server]:
    """As `temporary_server`, with pgbaton in the database `postgres`.

    All copies have the same system identifier, so Spark would take them for one cluster.
    """
    bindir = bindir or default_bindir()
    archive = archive_for(bindir)
    home = Path(tempfile.mkdtemp(prefix="/tmp/pgbaton-server-"))
    subprocess.run(["tar", "-x"], cwd=home, input=archive, check=True)
    with Server(bindir, home, durable=durable, settings=settings, throw_away=True) as server:
        yield server
