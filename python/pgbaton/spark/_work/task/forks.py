"""Starts worker processes from a Spark task, through a fork server."""

from __future__ import annotations

import atexit
import os
import socket
import subprocess
import sys
from contextlib import suppress
from importlib.machinery import PathFinder
from multiprocessing.connection import Connection, Pipe
from pathlib import Path

from pgbaton._runtime.logs.relay import LogRelay
from pgbaton.spark._work.shared.protocol import command
from pgbaton.spark._work.shared.shipping import TaskState

_servers: list[ForkServer] = []
"""The last one is in use. All end with this process."""


class ForkedProcess:
    """A child of the fork server, with a process group of its own."""

    def __init__(self, server: subprocess.Popen[bytes], status: Connection, logs: LogRelay) -> None:
        self.logs = logs
        self.code: int | None = None
        self._server = server
        self._status = status
        pid = self._next_number()
        self.pid = None if self._status.closed else pid
        """None if the server ended before it could fork."""

    def limit_orphan(self, seconds: float) -> None:
        with suppress(OSError):  # it has ended
            self._status.send(seconds)

    def poll(self) -> int | None:
        """As for Popen."""
        return self.wait() if self._status.closed or self._status.poll() else None

    def wait(self) -> int | None:
        if not self._status.closed:
            self.code = self._next_number()
            self._status.close()
        return self.code

    def _next_number(self) -> int:
        """The process id, and then the exit code. If the server is gone, its own code counts."""
        try:
            return int(self._status.recv())
        except EOFError, OSError:
            self._status.close()
            self.code = self._server.wait()
            return self.code


class ForkServer:
    """An interpreter that has imported pgbaton and PySpark, and none of the user's modules."""

    def __init__(self, setting: object, folder: Path) -> None:
        self.setting = setting
        self.requests, theirs = socket.socketpair()
        with theirs:
            self.process = subprocess.Popen(
                command("fork_server", [theirs.fileno()], module_path()),
                stdin=subprocess.DEVNULL,
                pass_fds=[theirs.fileno()],
                cwd=folder,
                env=_environment(),
                # Spark signals its whole process group, which would cut running jobs short.
                start_new_session=True,
            )


def fork(task: TaskState) -> tuple[ForkedProcess, Connection]:
    """A new worker process, and the pipe to it."""
    server = _server(task)
    pairs = [Pipe(), Pipe(), Pipe(duplex=False)]
    socket.send_fds(server.requests, [b"f"], [theirs.fileno() for _, theirs in pairs])
    for _, theirs in pairs:
        theirs.close()
    status, pipe, logs = (ours for ours, _ in pairs)
    return ForkedProcess(server.process, status, LogRelay(logs)), pipe


def module_path() -> list[str]:
    """The task's. pyspark.zip has no bytecode, so the package that contains it loads faster."""
    zips = [path for path in sys.path if Path(path).name == "pyspark.zip"]
    others = [path for path in sys.path if path not in zips]
    found = PathFinder.find_spec("pyspark", others)
    if found is None or found.origin is None:
        return sys.path
    package = Path(found.origin).parent
    return others if all(Path(path).is_relative_to(package) for path in zips) else sys.path


@atexit.register
def _end_servers() -> None:
    for server in _servers:
        server.requests.close()
        with suppress(subprocess.TimeoutExpired):  # it waits for its forks
            server.process.wait(1)


def _server(task: TaskState) -> ForkServer:
    """A new one if a new interpreter would differ from the forks of the last."""
    folder = task.working_folder()  # by its inode too, since Spark may have made it again
    files = [each.st_ino for each in (os.fstat(1), os.fstat(2), folder.stat())]
    setting = (list(module_path()), _environment(), folder, _memory_limit(), files)
    for server in list(_servers):
        has_ended = server.process.poll() is not None
        if has_ended or server.setting != setting:
            server.requests.close()
            server.setting = None
        if has_ended:
            _servers.remove(server)
    if not _servers or _servers[-1].setting is None:
        _servers.append(ForkServer(setting, folder))
    return _servers[-1]


def _environment() -> dict[str, str]:
    """spark.executor.pyspark.memory limits address space, of which glibc takes 64 MB a thread."""
    return ({} if _memory_limit() is None else {"MALLOC_ARENA_MAX": "1"}) | dict(os.environ)


def _memory_limit() -> int | None:
    import resource  # the driver may run on Windows

    limit = resource.getrlimit(resource.RLIMIT_AS)[0]
    return None if limit == resource.RLIM_INFINITY else limit
