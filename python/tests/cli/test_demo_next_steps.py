"""The commands that the demo prints work in a fresh shell and show no password."""

import os
import subprocess

import httpx
import psycopg
import pytest
from psycopg import sql
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from servers import installed_server

from pgbaton.demo._next_steps import next_steps, printable_dsn

pytestmark = pytest.mark.slow


AWKWARD = "s3cret: \\ '$x\""
FRESH_SHELL = {"env": {"PATH": os.defpath}, "cwd": "/", "text": True}


@pytest.fixture(scope="module")
def demo_server():
    with installed_server() as server:
        with psycopg.connect(server.dsn()) as conn:
            conn.execute(sql.SQL("alter role postgres password {}").format(AWKWARD))
        yield server


@pytest.mark.parametrize("source", ["dsn", "environment", "service", "passfile"])
def test_psql_logs_in_wherever_the_password_came_from(source, demo_server, tmp_path, monkeypatch):
    monkeypatch.setenv("PGBATON_DATA", str(tmp_path / "it's $HOME"))
    options = conninfo_to_dict(demo_server.dsn(tcp=True), password=AWKWARD)
    if source == "environment":
        for name in ("host", "port", "user", "password"):
            monkeypatch.setenv(f"PG{name.upper()}", options.pop(name))
    elif source == "service":
        (tmp_path / "services").write_text("\n".join(["[demo]", *map("=".join, options.items())]))
        monkeypatch.setenv("PGSERVICEFILE", str(tmp_path / "services"))
        options = {"service": "demo"}
    elif source == "passfile":
        options = conninfo_to_dict(printable_dsn(make_conninfo(**options)))
        monkeypatch.setenv("PGPASSFILE", options.pop("passfile"))
    steps = dict(next_steps(printable_dsn(make_conninfo(**options)), tmp_path))
    assert "s3cret" not in str(steps)
    command = ["sh", "-c", steps["finished jobs in SQL"]]
    assert "(0 rows)" in subprocess.check_output(command, **FRESH_SHELL)


def test_top_and_the_dashboard_start(demo_server, tmp_path):
    _, (caption, serve), (_, top), *_ = next_steps(printable_dsn(demo_server.dsn()), tmp_path)
    assert "queue" in subprocess.check_output(["sh", "-c", f"{top} --once"], **FRESH_SHELL)
    command = ["sh", "-c", f"exec {serve}"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, **FRESH_SHELL) as process:
        try:
            assert any(line.startswith("http://") for line in process.stderr)
            assert httpx.get(caption.split()[-1], timeout=60).status_code == 200
        finally:
            process.terminate()
            process.communicate()
