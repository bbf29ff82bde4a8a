"""Counts the instructions of SQL statements for each C function of the server. Needs valgrind."""

from __future__ import annotations

import re
import signal
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg

from pgbaton.embedded import Server

# callgrind resets its counters before the first function, and writes them before the second.
START, STOP = "pg_client_encoding", "pg_jit_available"
COST = re.compile(r"[-+*\d]+ (\d+)")


@contextmanager
def restarted(server: Server) -> Iterator[str]:
    """Stops the server and runs it under callgrind. Yields its DSN."""
    server.stop()
    options = [f"--zero-before={START}", f"--dump-before={STOP}", "--quiet"]
    options += ["--callgrind-out-file=" + str(server.home / "callgrind.%p")]
    options += ["--compress-strings=no", "--separate-recs=1"]
    postgres = [
        server.programs() / "postgres",
        "-D",
        server.data,
        "-k",
        server.home,
        "-F",
        "-h",
        "",
    ]
    postgres += ["--port=5432", "--autovacuum=off", "--max_parallel_workers_per_gather=0"]
    with subprocess.Popen(
        ["valgrind", "--tool=callgrind", *options, *postgres],
        stderr=subprocess.PIPE,
        text=True,
        cwd=server.home,
        user=server.data.stat().st_uid,
    ) as process:
        try:
            assert any("ready to accept connections" in line for line in process.stderr)
            yield f"host={server.home} port=5432 user=postgres"
        finally:
            process.send_signal(signal.SIGINT)
            process.communicate()


def count(server: Server, conn: psycopg.Connection[Any], statement: str) -> Counter[str]:
    """The instructions of each function, without those of the functions that it calls."""
    conn.execute(f"select {START}(); {statement}; select {STOP}()")
    [dump] = server.home.glob(f"callgrind.{conn.info.backend_pid}.*")
    counts: Counter[str] = Counter()
    function, is_of_callee = "", False
    for line in dump.read_text().splitlines():
        if line.startswith("fn="):
            function = line[3:]
        elif (cost := COST.fullmatch(line)) and not is_of_callee:
            counts[function] += int(cost[1])
        is_of_callee = line.startswith("calls=")
    dump.unlink()
    return counts
