"""Sends flights to an unreliable API with `map_rows`, kills the driver, and repeats the program.

    pip install 'pgbaton[demo]'
    python examples/flights_api.py --sample 5000

The mock API answers with 429 now and then, has an outage, and refuses flights that never arrived.
Its log must show the legs of each aircraft in order, and no repeated answer except for the legs
that were in flight at the kill. `report_legs` and `send` are all that an application needs.
"""

from __future__ import annotations

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from datetime import timedelta
from functools import partial
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any, NamedTuple

import psycopg
from flights_pipeline import flights_csv, read_legs
from pyspark.sql import SparkSession

from pgbaton import Fail, Retry, RetryAfter, RunningJob, Snooze
from pgbaton.demo import ensure_jdbc_driver, java_for_spark
from pgbaton.embedded import temporary_server
from pgbaton.install import install
from pgbaton.spark import map_rows

OUTAGE_SECONDS = 3
ANSWERS = {200: "completed", 422: "failed"}
IN_FLIGHT = """
    select singleton_key, (payload -> 'leg')::int from pgbaton.live_jobs where lease_until > now()
"""


# The application --------------------------------------------------------------------------------
def send(port: int, job: RunningJob) -> str:
    """The handler. It returns the API's receipt."""
    with closing(HTTPConnection("127.0.0.1", port, timeout=30)) as api:
        api.request("POST", "/legs", json.dumps(job.payload))
        response = api.getresponse()
        text = response.read().decode()
    if response.status == 429:
        raise Snooze(RetryAfter(response.headers.get("Retry-After")), pause="queue")
    if response.status == 422:
        raise Fail(text)
    if response.status != 200:
        raise Retry(text)
    return text


def report_legs(dsn: str, port: int, csv: Path, sample: int, folder: Path) -> None:
    """The driver's program. It writes each leg with its receipt or error."""
    builder = SparkSession.builder.config("spark.log.level", "ERROR")
    spark = builder.config("spark.ui.enabled", "false").getOrCreate()
    legs = read_legs(spark, csv, sample).where("tailnum is not null")
    reported = map_rows(
        legs,
        dsn,
        "legs",
        partial(send, port),
        id=["tailnum", "leg"],
        payload=["tailnum", "leg", "origin", "dest", "delay"],
        result_schema="string",
        key="tailnum",
        order_by="leg",
        on_exhausted="continue",  # a refused leg does not hold up its aircraft
        rate=500,
        tasks=2,
        lease=timedelta(seconds=20),  # how long the legs in flight wait after a crash
    )
    reported.write.json(str(folder / "reported"), mode="overwrite")
    (folder / "count").write_text(str(legs.count()))
    spark.stop()


# The mock API -----------------------------------------------------------------------------------
class Call(NamedTuple):
    """A line of the API's log."""

    tailnum: str
    leg: int
    status: int
    text: str


class Api(HTTPServer):
    """Serves one request at a time, so the log has their true order."""

    request_queue_size = 128

    def __init__(self, sample: int) -> None:
        super().__init__(("127.0.0.1", 0), Request)
        self.log: list[Call] = []
        self.is_halfway, self.may_go_on = threading.Event(), threading.Event()
        self._sample, self._receipts, self._down_until = sample, 0, 0.0

    def answer(self, leg: dict[str, Any]) -> tuple[int, str]:
        """The status and the text."""
        if time.monotonic() < self._down_until:
            return 503, "down for maintenance"
        if len(self.log) % 500 == 10:
            return 429, "too many requests"
        if leg["delay"] is None:
            return 422, "the flight never arrived"
        self._receipts += 1
        if self._receipts == self._sample // 4:
            self._down_until = time.monotonic() + OUTAGE_SECONDS
        if self._receipts == self._sample // 2:  # holds this answer back until after the kill
            self.is_halfway.set()
            self.may_go_on.wait()
        return 200, f"receipt {self._receipts}"


class Request(BaseHTTPRequestHandler):
    """One request to the API."""

    server: Api

    def do_POST(self) -> None:
        """Logs the answer, even if the client dies before it can read it."""
        with suppress(ConnectionError, json.JSONDecodeError):
            leg = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            status, text = self.server.answer(leg)
            self.server.log.append(Call(leg["tailnum"], leg["leg"], status, text))
            self.send_response_only(status)
            self.send_header("Retry-After", "1")
            self.end_headers()
            self.wfile.write(text.encode())


# The experiment ---------------------------------------------------------------------------------
def faults(
    log: list[Call], rows: list[dict[str, Any]], legs: int, in_flight: set[tuple[str, int]]
) -> dict[str, int]:
    """Judges the calls and the program's output by the API's log."""
    last_answered: dict[str, int] = {}
    out_of_order = 0
    for call in log:
        out_of_order += call.leg - last_answered.get(call.tailnum, 0) not in (0, 1)
        if call.status in ANSWERS:
            last_answered[call.tailnum] = call.leg
    answers = [call for call in log if call.status in ANSWERS]
    times = Counter(call[:2] for call in answers)
    last = {call[:2]: call for call in answers}.values()
    expected = Counter[Any]((c.tailnum, c.leg, ANSWERS[c.status], c.text) for c in last)
    got = Counter(
        (r["tailnum"], r["leg"], r["state"], r.get("result", r.get("error"))) for r in rows
    )
    return {
        "lost": legs - len(times),
        "out of order": out_of_order,
        "wrongly repeated": sum(n > 1 + (leg in in_flight) for leg, n in times.items()),
        "wrong rows": max((got - expected).total(), (expected - got).total()),
    }


def kill_with_descendants(root: int) -> None:
    """As if the machine had died. Workers that outlive a driver would finish their jobs."""
    table = subprocess.check_output(["ps", "-A", "-o", "pid=", "-o", "ppid="], text=True)
    parents = {int(pid): int(parent) for pid, parent in map(str.split, table.splitlines())}
    generation = [root]
    while generation:
        for pid in generation:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        generation = [pid for pid, parent in parents.items() if parent in generation]


@contextmanager
def driver(command: list[str], dsn: str, log: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Runs the program, and kills it if it still runs at the end of the block."""
    environment = os.environ | {"PGBATON_DSN": dsn}  # all users can read a command line
    with log.open("w") as file, subprocess.Popen(command, stderr=file, env=environment) as program:
        try:
            yield program
        finally:
            if program.poll() is None:
                kill_with_descendants(program.pid)


def run(dsn: str, api: Api, csv: Path, sample: int, folder: Path) -> bool:
    """Kills the program halfway, repeats it, and says whether all is well."""
    command = [sys.executable, __file__, "--sample", str(sample), "--driver"]
    command += [str(api.server_port), str(csv), str(folder)]
    log = folder / "driver.log"
    with driver(command, dsn, log) as program:
        while not api.is_halfway.wait(0.1):
            if program.poll() is not None:
                sys.exit(f"The driver ended too early:\n{log.read_text()}")
    with psycopg.connect(dsn, autocommit=True) as connection:
        in_flight = set(connection.execute(IN_FLIGHT))
    print(f"The driver was killed after {len(api.log):,} calls, with {len(in_flight)} in flight")
    api.may_go_on.set()
    with driver(command, dsn, log) as program:
        if program.wait():
            sys.exit(f"The repeated program failed:\n{log.read_text()}")

    files = folder.glob("reported/*.json")
    rows = [json.loads(line) for file in files for line in file.read_text().splitlines()]
    legs = int((folder / "count").read_text())
    statuses = Counter(call.status for call in api.log)
    print("The API answered", ", ".join(f"{n:,} x {code}" for code, n in sorted(statuses.items())))
    print(f"{legs:,} legs, {sum(statuses[code] for code in ANSWERS) - legs} answered twice")
    found = faults(api.log, rows, legs, in_flight)
    print(", ".join(f"{name}: {count}" for name, count in found.items()))
    return not any(found.values())


def main() -> None:
    """Runs it in a database of its own, which goes at the end."""
    options = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    options.add_argument("--sample", type=int, default=5000, help="the first so many flights")
    options.add_argument("--driver", nargs=3, help=argparse.SUPPRESS)
    given = options.parse_args()
    if not 100 <= given.sample <= 336_776:
        options.error("--sample must be between 100 and 336776")
    if given.driver:
        port, csv, folder = given.driver
        report_legs(os.environ["PGBATON_DSN"], int(port), Path(csv), given.sample, Path(folder))
        return
    with (
        temporary_server() as server,
        java_for_spark(),
        flights_csv() as csv,
        tempfile.TemporaryDirectory(prefix="pgbaton-flights-") as folder,
        Api(given.sample) as api,
    ):
        os.environ |= {"PYSPARK_PYTHON": sys.executable, "SPARK_LOCAL_DIRS": folder}
        install(dsn := server.dsn(tcp=True))
        ensure_jdbc_driver()
        threading.Thread(target=api.serve_forever, daemon=True).start()
        is_well = run(dsn, api, csv, given.sample, Path(folder))
        api.shutdown()
    sys.exit(0 if is_well else 1)


if __name__ == "__main__":
    main()
