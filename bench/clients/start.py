"""The CPU time that a command needs in all, most of it to start; prints a Markdown table.

The commands take turns, and the figures are medians. Bytecode is cached, as in an installation.
"""

from __future__ import annotations

import argparse
import resource
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

from bench import checkouts
from bench.server import Bench
from pgbaton.embedded import temporary_server

OURS = {
    "from pgbaton import Client": ["-c", "from pgbaton import Client"],
    **{
        f"pgbaton {words}": ["-m", "pgbaton.cli", *words.split()]
        for words in ("--help", "enqueue q {}", "stats", "job list", "doctor")
    },
}
OTHERS = {
    "import psycopg": ["-c", "import psycopg"],
    "procrastinate --help": ["-m", "procrastinate", "--help"],
}


def cpu_ms(arguments: list[str], env: dict[str, str]) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run([sys.executable, *arguments], env=env, capture_output=True, text=True)
    if done.returncode not in (0, 3):  # doctor finds that the queue has no worker
        sys.exit(done.stderr)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) * 1000


def set_up(bench: Bench, database: str, checkout: Path | None, cache: str) -> dict[str, str]:
    """Installs the checkout's SQL, and returns the environment of its commands."""
    with bench.connect("postgres") as conn:
        conn.execute(f"create database {database}")
    env = checkouts.environment(checkout) | {
        "PGBATON_DSN": bench.server.dsn(dbname=database),
        "PYTHONPYCACHEPREFIX": cache,
        "PYTHONDONTWRITEBYTECODE": "",
    }
    for words in ("install", "queue create q"):
        cpu_ms(["-m", "pgbaton.cli", *words.split()], env)
    return env


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=9)
    checkouts.add_against(parser)
    options = parser.parse_args()
    with temporary_server() as server, tempfile.TemporaryDirectory() as cache:
        bench = Bench(server, options.runs, 1)
        envs = [set_up(bench, "ours", None, cache)]
        if options.against:
            envs.append(set_up(bench, "other", options.against, cache))
        print("| Command | CPU ms | Of the other checkout's |\n|---|--:|--:|")
        for name, arguments in (OURS | OTHERS).items():
            sides = envs if name in OURS else envs[:1]
            rounds = [[cpu_ms(arguments, env) for env in sides] for _ in range(options.runs + 1)]
            ours, *other = map(median, zip(*rounds[1:], strict=True))  # the first fills the cache
            ratio = f"{ours / other[0]:.2f}" if other else ""
            print(f"| `{name}` | {ours:.0f} | {ratio} |", flush=True)


if __name__ == "__main__":
    main()
