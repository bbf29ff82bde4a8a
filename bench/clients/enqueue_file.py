"""Time and peak memory of `pgbaton enqueue --file`; prints one JSON line per size and checkout.

Each checkout runs its own command and SQL in a new database. They take turns, and the figures are
medians.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median
from typing import NamedTuple

from bench.server import Bench
from pgbaton.embedded import temporary_server

ROOT = Path(__file__).resolve().parents[2]
DATABASE = "trial"
KEYS = 1000
COMMAND = [sys.executable, "-m", "pgbaton.cli"]


class Figures(NamedTuple):
    seconds: float
    cpu_seconds: float  # of the command
    server_cpu_seconds: float
    peak_mb: float


def write_rows(path: Path, rows: int) -> None:
    with path.open("w", encoding="utf-8") as file:
        file.write({".csv": "key,n\n", ".json": "["}.get(path.suffix, ""))
        for n in range(rows):
            if path.suffix == ".csv":
                file.write(f"k{n % KEYS},{n}\n")
            else:
                end = "\n" if path.suffix == ".jsonl" else "," if n < rows - 1 else "]"
                file.write(f'{{"key": "k{n % KEYS}", "n": {n}}}{end}')


def measure(bench: Bench, checkout: Path, path: Path, rows: int) -> Figures:
    with bench.connect("postgres") as conn:
        conn.execute(f"drop database if exists {DATABASE} with (force)")
        conn.execute(f"create database {DATABASE}")
    dsn = bench.server.dsn(dbname=DATABASE)
    env = {**os.environ, "PYTHONPATH": str(checkout / "python"), "PGBATON_DSN": dsn}
    for words in (["install"], ["queue", "create", "q", "--policy", "fifo"]):
        subprocess.run([*COMMAND, *words], env=env, check=True, capture_output=True)
    bench.wait_for_backends(DATABASE)
    command = [*COMMAND, "enqueue", "q", "--key-field", "key", "--file", str(path)]
    with tempfile.TemporaryFile() as ids:
        ticks, start = bench.cpu_ticks(), time.monotonic()
        process = subprocess.Popen(command, env=env, stdout=ids)
        _, status, usage = os.wait4(process.pid, 0)
        seconds = time.monotonic() - start
        ids.seek(0)
        if status or sum(line.strip().isdigit() for line in ids) != rows:
            sys.exit("enqueue failed")
    bench.wait_for_backends(DATABASE)
    return Figures(
        seconds,
        usage.ru_utime + usage.ru_stime,
        (bench.cpu_ticks() - ticks) / os.sysconf("SC_CLK_TCK"),
        usage.ru_maxrss * 1024 / 1e6,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--format", choices=["csv", "json", "jsonl"], default="csv")
    parser.add_argument("--rows", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--against", type=Path, metavar="CHECKOUT", help="compare with it")
    options = parser.parse_args()
    checkouts = [ROOT]
    if options.against:
        if not (options.against / "python" / "pgbaton").is_dir():
            parser.error(f"{options.against} is not a checkout of pgbaton")
        checkouts.insert(0, options.against.resolve())
    with temporary_server() as server, tempfile.TemporaryDirectory() as folder:
        bench = Bench(server, options.runs, 1)
        path = Path(folder, f"jobs.{options.format}")
        for rows in options.rows:
            write_rows(path, rows)
            rounds = [
                [measure(bench, checkout, path, rows) for checkout in checkouts]
                for _ in range(options.runs)
            ]
            medians = [
                Figures(*map(median, zip(*runs, strict=True))) for runs in zip(*rounds, strict=True)
            ]
            for checkout, figures in zip(checkouts, medians, strict=True):
                result = {name: round(value, 1) for name, value in figures._asdict().items()}
                if figures is not medians[0]:
                    result["time_ratio"] = round(figures.seconds / medians[0].seconds, 2)
                print(json.dumps({"checkout": str(checkout), "rows": rows, **result}), flush=True)


if __name__ == "__main__":
    main()
