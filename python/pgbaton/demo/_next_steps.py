"""The commands that the demo suggests. They need no environment, working directory or password."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import socket
import sys
import tempfile
from pathlib import Path

import psycopg
from psycopg.conninfo import make_conninfo

from pgbaton import _assemble, embedded

PORT = 8000
QUERY = "select id, singleton_key, state, result from pgbaton.finished_jobs limit 10"


def printable_dsn(dsn: str) -> str:
    """The DSN with what the environment adds, and a password file in place of a password."""
    with psycopg.connect(dsn) as connection:
        # Defaults are left out, since an older psql rejects the options that it does not know.
        options = {
            option.keyword.decode(): option.val.decode()
            for option in connection.pgconn.info
            if option.val and option.val != option.compiled and not option.dispchar
        }
        if options.get("sslcertmode") == "allow":  # a default that libpq does not declare
            del options["sslcertmode"]
        options.pop("service", None)
        passfile = options.pop("passfile", None)
        options["host"] = connection.info.host
        if connection.pgconn.used_password:
            is_given = any(o.keyword == b"password" and o.val for o in connection.pgconn.info)
            file = _write_passfile(connection.info.password) if is_given else Path(passfile or "")
            options["passfile"] = str(file.absolute())
    return make_conninfo("", **options)


def _write_passfile(password: str) -> Path:
    """Readable by this user only; the next demo replaces it."""
    home = embedded.data_home()
    embedded._make_directories(home)
    escaped = re.sub(r"[\\:]", r"\\\g<0>", password)
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", dir=home, delete=False) as file:
        file.write(f"*:*:*:*:{escaped}\n")
    return Path(file.name).replace(home / "demo.pgpass")


def next_steps(dsn: str, folder: Path) -> list[tuple[str, str]]:
    """Pairs of a caption and a link or shell command."""
    script = Path(sys.executable).with_name("pgbaton")
    words = [str(script)] if script.exists() else [sys.executable, "-m", "pgbaton.cli"]
    pgbaton = shlex.join(words)
    where = shlex.quote(dsn) if re.search(r'["$`\\!]', dsn) else f'"{dsn}"'
    port = _dashboard_port()
    steps = [
        ("delays of each day", (folder / "daily_delays.png").absolute().as_uri()),
        (f"dashboard at http://localhost:{port}/", f"{pgbaton} serve --dsn {where} --port {port}"),
        ("queues in the terminal", f"{pgbaton} top --dsn {where}"),
    ]
    folders = [*os.get_exec_path(), *(str(bindir.path) for bindir in embedded.find_bindirs())]
    if psql := shutil.which("psql", path=os.pathsep.join(folders)):
        steps.append(("finished jobs in SQL", f"{shlex.quote(psql)} {where} -c '{QUERY}'"))
    tutorial = _assemble.source_root() / "docs" / "tutorial.md"
    if tutorial.exists():
        steps.append(("tutorial", tutorial.as_uri()))
    return steps


def _dashboard_port() -> int:
    try:
        with socket.create_server(("127.0.0.1", PORT)):
            return PORT
    except OSError:
        return embedded._free_port()
