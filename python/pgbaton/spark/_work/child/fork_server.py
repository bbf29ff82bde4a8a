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
from collections.abc import Callable, Mapping
from contextlib import suppress
from multiprocessing.connection import Connection
from pathlib import Path
from typing import NoReturn

from pgbaton.spark._work.child import program
from pgbaton.spark._work.shared.protocol import command

TICK_SECONDS = 0.05
WATCH_SECONDS = 0.5
"""The tick while only programs run."""
END_SECONDS = 2.0
"""How long a program may take to end, by itself or after SIGTERM."""
MOST_GROUPS = 4
"""Of how many workers the programs stay, since each may leave one with new arguments."""


def main(descriptor: int, daemon: int) -> NoReturn:
    """Serves until Spark's Python worker has ended, and its forks and their programs too.

    Other Python workers may use those programs, so they are ended only after Spark's daemon.
    """
    gc.freeze()  # so that the forks go on sharing these pages
    requests = socket.socket(fileno=descriptor)
    statuses: dict[int, Connection] = {}
    programs, orphans = Programs(_commands), Orphans()
    while statuses or programs or requests.fileno() != -1:
        waiting = select.poll()
        if requests.fileno() != -1:
            waiting.register(requests, select.POLLIN)
        tick = TICK_SECONDS if statuses else WATCH_SECONDS
        if waiting.poll(1000 * tick if statuses or programs else None):
            if descriptors := socket.recv_fds(requests, 1, 3)[1]:
                _fork(descriptors, requests, statuses)
            else:
                requests.close()
        orphans.step(statuses)
        while statuses and (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if (status := statuses.pop(ended[0], None)) is not None:
                with status, suppress(OSError):  # the task may be gone
                    status.send(os.waitstatus_to_exitcode(ended[1]))
                orphans.forget(ended[0])
                programs.adopt(ended[0])
        programs.step(ends_all=not statuses and requests.fileno() == -1 and not _is_running(daemon))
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


class Programs:
    """The programs that handlers started and did not stop, by the process group of their worker.

    Other workers may share such a program. They do not if a later one leaves the same command.
    """

    def __init__(self, commands: Callable[[], Mapping[int, set[bytes]]] = dict) -> None:
        self._commands = commands
        self._compared: list[int] = []
        self._left_at: dict[int, float] = {}
        self._kill_at: dict[int, float] = {}

    def __bool__(self) -> bool:
        return bool(self._left_at or self._kill_at)

    def adopt(self, group: int) -> None:
        self._left_at[group] = time.monotonic()

    def step(self, ends_all: bool) -> None:
        """Sends the signals that are due."""
        now = time.monotonic()
        for times in (self._left_at, self._kill_at):
            for group in [group for group in times if not _signal(group, 0)]:
                del times[group]
        lasting = [group for group, at in self._left_at.items() if now > at + END_SECONDS]
        for group in list(self._left_at) if ends_all else self._replaced(lasting):
            _signal(group, signal.SIGTERM)
            del self._left_at[group]
            self._kill_at[group] = now + END_SECONDS
        for group in [group for group, at in self._kill_at.items() if now > at]:
            _signal(group, signal.SIGKILL)
            del self._kill_at[group]

    def _replaced(self, groups: list[int]) -> list[int]:
        """Beyond MOST_GROUPS, the first ones stay, as the likeliest to be shared, and the last."""
        if len(groups) < 2 or groups == self._compared:
            return []
        found = self._commands()
        commands = [found.get(group, set()) for group in groups]
        distinct = [
            group
            for place, group in enumerate(groups)
            if not any(commands[place] <= later for later in commands[place + 1 :])
        ]
        del distinct[MOST_GROUPS - 1 : -1]
        self._compared = distinct
        return [group for group in groups if group not in distinct]


def _commands() -> dict[int, set[bytes]]:
    """The command lines in each process group; none without /proc."""
    found: dict[int, set[bytes]] = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if line := (folder / "cmdline").read_bytes():  # a zombie has none
                found.setdefault(os.getpgid(int(folder.name)), set()).add(line)
    return found


def _is_running(pid: int) -> bool:
    """A zombie is not: the first process of a container may never collect it."""
    if not pid:
        return False
    with suppress(OSError):
        return not Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2].startswith(b"Z")
    try:
        os.kill(pid, 0)
    except OSError:
        return False
    return True


def _signal(group: int, number: int) -> bool:
    """Whether the group has a process."""
    try:
        os.killpg(group, number)
    except ProcessLookupError, PermissionError:
        return False
    return True
