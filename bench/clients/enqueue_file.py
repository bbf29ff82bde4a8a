"""Time and peak memory of `pgbaton enqueue --file`; prints one JSON line per size."""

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

from pgbaton import Client, install
from pgbaton.embedded import temporary_server

KEYS = 1000


def write_rows(path: Path, rows: int) -> None:
    with path.open("w", encoding="utf-8") as file:
        file.write({".csv": "key,n\n", ".json": "["}.get(path.suffix, ""))
        for n in range(rows):
            if path.suffix == ".csv":
                file.write(f"k{n % KEYS},{n}\n")
            else:
                end = "\n" if path.suffix == ".jsonl" else "," if n < rows - 1 else "]"
                file.write(f'{{"key": "k{n % KEYS}", "n": {n}}}{end}')


def measure(dsn: str, path: Path) -> tuple[float, float, float]:
    """Elapsed seconds, and the command's CPU seconds and peak resident megabytes."""
    install.install(dsn, replace=True)
    with Client(dsn) as client:
        client.create_fifo_queue("q")
    command = [sys.executable, "-m", "pgbaton.cli", "enqueue", "q", "--key-field", "key"]
    start = time.monotonic()
    process = subprocess.Popen([*command, "--file", path, "--dsn", dsn], stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        sys.exit("enqueue failed")
    return time.monotonic() - start, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--format", choices=["csv", "json", "jsonl"], default="csv")
    parser.add_argument("--rows", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    with temporary_server() as server, tempfile.TemporaryDirectory() as folder:
        path = Path(folder, f"jobs.{options.format}")
        for rows in options.rows:
            write_rows(path, rows)
            runs = [measure(server.dsn(), path) for _ in range(options.runs)]
            medians = (round(median(values), 1) for values in zip(*runs, strict=True))
            result = dict(zip(("seconds", "cpu_seconds", "peak_mb"), medians, strict=True))
            print(json.dumps({"rows": rows, **result}), flush=True)


if __name__ == "__main__":
    main()
