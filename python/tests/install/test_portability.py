"""What works without Unix's modules and without a UTF-8 locale."""

import os
import subprocess
import sys

import pytest

from pgbaton import Client

pytestmark = pytest.mark.slow


PROGRAM = """
import asyncio, os, signal, subprocess, sys, psycopg, typer.testing
sys.modules.update(dict.fromkeys("fcntl grp pwd resource termios tty".split()))
del os.fork, os.register_at_fork, os.killpg, os.geteuid, signal.SIGKILL, signal.SIGHUP
asyncio.SelectorEventLoop.add_signal_handler = asyncio.AbstractEventLoop.add_signal_handler

import pgbaton
from pgbaton.cli import app

assert pgbaton.install.build()
dsn, file = sys.argv[1:]
for queue in ("thread", "loop"):
    for words in (["queue", "create", queue], ["enqueue", queue, "--file", file], ["top"]):
        assert not app([*words, "--dsn", dsn], standalone_mode=False)
worker, seen = pgbaton.Worker(dsn), []
worker.handler("thread")(lambda job: seen.append(job.payload))

@worker.handler("loop")
async def handle(job):
    seen.append(job.payload)

worker.run(burst=True)
assert seen == [{"city": "K\\xf6ln"}] * 2, seen
"""


def test_the_command_and_a_worker_run_in_a_limited_environment(dsn, tmp_path):
    file = tmp_path / "jobs.csv"
    file.write_text("city\nKöln\n", "utf-8")
    ascii_locale = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, dsn, file],
        env=os.environ | ascii_locale,
        capture_output=True,
    )
    assert done.returncode == 0, done.stderr.decode()


def test_an_annotation_may_name_a_later_class():
    names = {"__name__": __name__}
    exec(  # noqa: S102
        "import pgbaton, typing\n@pgbaton.task('q')\ndef work(order: Order): ...\n"
        "class Order(typing.NamedTuple):\n    id: int",
        names,
    )
    assert names["work"].arguments({"order": [1]})["order"].id == 1


def test_a_dsn_function_may_have_an_annotation_for_type_checkers(dsn):
    def address() -> Secret:  # noqa: F821
        return dsn

    with Client(address) as client:
        assert client.list_queues() == []
