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
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import NoReturn

from pgbaton.spark._work.child import program
from pgbaton.spark._work.shared.protocol import command

TICK_SECONDS = 0.05
END_SECONDS = 2.0
"""How long a program may take to end, by itself or after SIGTERM."""


def main(descriptor: int) -> NoReturn:
    """Serves until Spark's Python worker has ended, and its forks too."""
    gc.freeze()  # so that the forks go on sharing these pages
    requests = socket.socket(fileno=descriptor)
    statuses: dict[int, Connection] = {}
    programs = Programs()
    while statuses or requests.fileno() != -1:
        waiting = select.poll()
        if requests.fileno() != -1:
            waiting.register(requests, select.POLLIN)
        if waiting.poll(1000 * TICK_SECONDS if statuses or programs.groups else None):
            if descriptors := socket.recv_fds(requests, 1, 3)[1]:
                _fork(descriptors, requests, statuses)
            else:
                requests.close()
        while statuses and (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if (status := statuses.pop(ended[0], None)) is not None:
                with status, suppress(OSError):  # the task may be gone
                    status.send(os.waitstatus_to_exitcode(ended[1]))
                programs.adopt(ended[0])
        programs.end_replaced()
    programs.end(programs.groups)
    os._exit(0)


def _fork(descriptors: list[int], requests: socket.socket, statuses: dict[int, Connection]) -> None:
    status, pipes = Connection(descriptors[0], readable=False), descriptors[1:]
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


class Programs:
    """The programs that handlers started and did not stop, by the process group of their worker.

    Later workers may share such a program, so it stays until one of them leaves its own.
    """

    def __init__(self) -> None:
        self.groups: list[int] = []
        self._adopted_at = 0.0

    def adopt(self, group: int) -> None:
        if _signal(group, 0):
            self.groups.append(group)
            self._adopted_at = time.monotonic()

    def end_replaced(self) -> None:
        self.groups = [group for group in self.groups if _signal(group, 0)]
        if len(self.groups) > 1 and time.monotonic() > self._adopted_at + END_SECONDS:
            self.end(self.groups[:-1])
            del self.groups[:-1]

    def end(self, groups: list[int]) -> None:
        deadline = time.monotonic() + END_SECONDS
        groups = [group for group in groups if _signal(group, signal.SIGTERM)]
        while groups and time.monotonic() < deadline:
            time.sleep(TICK_SECONDS)
            groups = [group for group in groups if _signal(group, 0)]
        for group in groups:
            _signal(group, signal.SIGKILL)


def _signal(group: int, number: int) -> bool:
    """Whether the group has a process."""
    try:
        os.killpg(group, number)
    except (ProcessLookupError, PermissionError):
        return False
    return True
