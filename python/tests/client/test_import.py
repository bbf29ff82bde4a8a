"""Importing pgbaton leaves an ordinary program's process as it is."""

import subprocess
import sys

import pytest

PROGRAM = """
import os, signal, threading

def state():
    handlers = [signal.getsignal(number) for number in signal.valid_signals()]
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, [])
    return handlers, blocked, dict(os.environ), threading.active_count()

os.environ["PGBATON_RESTARTED"] = str(os.getppid())
before = state()
import pgbaton
assert state() == before
"""


@pytest.mark.slow
def test_the_import_changes_no_signal_variable_or_thread() -> None:
    subprocess.run([sys.executable, "-c", PROGRAM, "worker", "run"], check=True)
