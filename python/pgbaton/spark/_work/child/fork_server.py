"""The program that forks the worker processes of one of Spark's Python workers.

It pays for the imports once. It never runs the user's code, so each fork is like a new
interpreter: modules start their threads there, and `atexit` functions run at its end.
"""

from __future__ import annotations

import gc
import os
import select
import signal
import socket
import sys
import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import NoReturn

from pgbaton.spark._work.child import program
from pgbaton.spark._work.shared.protocol import command

TICK_SECONDS = 0.05
END_SECONDS = 2.0
"""How long a worker may outlive a task that has set no limit."""


def main(descriptor: int) -> NoReturn:
    """Serves until Spark's Python worker has ended, and its forks too."""
    gc.freeze()  # so that the forks go on sharing these pages
    requests = socket.socket(fileno=descriptor)
    statuses: dict[int, Connection] = {}
    orphans = Orphans()
    while statuses or requests.fileno() != -1:
        waiting = select.poll()
        if requests.fileno() != -1:
            waiting.register(requests, select.POLLIN)
        if waiting.poll(1000 * TICK_SECONDS if statuses else None):
            if descriptors := socket.recv_fds(requests, 1, 3)[1]:
                _fork(descriptors, requests, statuses)
            else:
                requests.close()
        orphans.step(statuses)
        while statuses and (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if (status := statuses.pop(ended[0], None)) is not None:
                _signal(ended[0], signal.SIGTERM)  # the programs that its handlers left
                with status, suppress(OSError):  # the task may be gone
                    status.send(os.waitstatus_to_exitcode(ended[1]))
                orphans.forget(ended[0])
    os._exit(0)


def _fork(descriptors: list[int], requests: socket.socket, statuses: dict[int, Connection]) -> None:
    status, pipes = Connection(descriptors[0]), descriptors[1:]
    has_threads = threading.active_count() > 1
    if pid := os.fork():
        statuses[pid] = status
        for descriptor in pipes:
            os.close(descriptor)
        return
    os.setsid()
    status.send(os.getpid())
    requests.close()
    for each in (status, *statuses.values()):
        each.close()
    if has_threads:  # as from a monitoring agent in sitecustomize; a fork lacks them
        os.execv(sys.executable, command("program", pipes, sys.path))
    if (generator := sys.modules.get("numpy.random")) is not None:
        generator.seed()  # unlike `random`, it would repeat its numbers in each fork
    program.main(*pipes)


class Orphans:
    """Kills a worker that does not stop after its task is gone, as when its login hangs."""

    def __init__(self) -> None:
        self._seconds: dict[int, float] = {}
        self._kill_at: dict[int, float] = {}

    def step(self, statuses: Mapping[int, Connection]) -> None:
        """A task sends through the status pipe how long its worker may outlive it."""
        now = time.monotonic()
        for pid, status in statuses.items():
            try:
                while status.poll():
                    self._seconds[pid] = status.recv()
            except EOFError, OSError:
                if now > self._kill_at.setdefault(pid, now + self._seconds.get(pid, END_SECONDS)):
                    _signal(pid, signal.SIGKILL)

    def forget(self, pid: int) -> None:
        self._seconds.pop(pid, None)
        self._kill_at.pop(pid, None)


def _signal(group: int, number: int) -> None:
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(group, number)
