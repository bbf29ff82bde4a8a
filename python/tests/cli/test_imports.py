"""A program starts quickly: it loads only the parts of the package that it uses."""

import os
import subprocess
import sys

import pytest

REPORT = "import atexit, sys; atexit.register(lambda: print(*sys.modules))\n"
UNUSED = {"pgbaton.worker", "pgbaton._client.aio.client", "pgbaton.embedded", "pgbaton.cli._jobs"}


def python(program, *arguments, cwd=None):
    command = [sys.executable, "-P", "-c", program, *arguments]
    done = subprocess.run(command, capture_output=True, text=True, cwd=cwd)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_the_package_alone_loads_no_driver():
    assert "psycopg" not in python(REPORT + "import pgbaton").split()


def test_an_enqueue_loads_no_worker_and_no_other_command(client, dsn):
    program = REPORT + "from pgbaton.cli import app; app()"
    loaded = set(python(program, "enqueue", "mail", "{}", "--dsn", dsn).split())
    assert "pgbaton.cli._enqueue" in loaded
    assert loaded & (UNUSED | {"pgbaton.models._rows.monitor", "rich.table"}) == set()


def test_threads_can_be_the_first_to_use_every_name():
    python(
        """
import pgbaton, threading
from concurrent.futures import ThreadPoolExecutor

start = threading.Barrier(8)

def use(n):
    start.wait()
    return {name: getattr(pgbaton, name) for name in pgbaton.__all__[:: 1 if n % 2 else -1]}

with ThreadPoolExecutor(8) as pool:
    first, *others = pool.map(use, range(8))
assert all(other == first for other in others)
"""
    )


@pytest.mark.parametrize("hidden", ["secrets", "fractions"])
def test_a_file_beside_the_worker_hides_no_module_that_the_command_needs(
    hidden, client, dsn, tmp_path
):
    (tmp_path / f"{hidden}.py").write_text("raise SystemExit('hidden')")
    (tmp_path / "shop.py").write_text(
        "import pgbaton; worker = pgbaton.Worker(); worker.handler('mail')(lambda job: None)"
    )
    program = "from pgbaton.cli import app; app()"
    python(program, "worker", "run", "shop:worker", "--burst", "--dsn", dsn, cwd=tmp_path)


@pytest.mark.parametrize(
    ("arguments", "is_default"),
    [
        (["-m", "pgbaton.cli", "stats"], False),
        (["-m", "pgbaton.cli", "worker", "run", "shop:worker", "--burst"], True),
        (["shop.py"], True),
    ],
    ids=["a short command", "a worker", "a user's program"],
)
def test_only_a_short_command_postpones_garbage_collection(
    arguments, is_default, client, dsn, tmp_path
):
    (tmp_path / "sitecustomize.py").write_text(
        "import atexit, gc; first = gc.get_threshold()\n"
        "atexit.register(lambda: print(gc.get_threshold() == first))"
    )
    (tmp_path / "shop.py").write_text(
        "import pgbaton; worker = pgbaton.Worker(); worker.handler('mail')(lambda job: None)"
    )
    done = subprocess.run(
        [sys.executable, *arguments],
        capture_output=True,
        text=True,
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(tmp_path), "PGBATON_DSN": dsn},
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout.split()[-1] == str(is_default)
