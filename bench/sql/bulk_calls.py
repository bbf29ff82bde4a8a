"""Prints the server's CPU time a job for the actions of act_on_jobs and for enqueue_jobs.

A cell is named CALL/JOBS/QUEUE. Each run gets a new queue, and an action goes through it in pages
of 1,000. The checkouts take turns, and the figures are medians.
"""

from __future__ import annotations

import argparse
import json
import re
import subprocess
import sys
import uuid
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import psycopg

from bench import checkouts
from bench.server import SETTINGS, Connection
from pgbaton import embedded

Work = Callable[[], int]  # makes the measured calls, and returns how many jobs they changed
PAGE = 1000
ACTIONS = {
    "failed": ("retry", "requeue", "skip", "delete", "erase"),
    "waiting": ("cancel", "delete", "reschedule", "prioritize"),
    "finished": ("erase",),
}
ARGUMENTS = {"reschedule": ", run_at => now() + '1 hour'", "prioritize": ", priority => 7"}
BATCH = """
    select pgbaton.enqueue_batch(%s, array_agg('{}'::jsonb), array_agg(k) filter (where k > ''))
    from unnest(%s::text[]) as k
"""
SINGLY = "select pgbaton.enqueue_job(%s, singleton_key => k) from unnest(%s::text[]) as k"
WITH_DEDUP_IDS = """
    select pgbaton.enqueue_jobs(%s, jsonb_agg(jsonb_build_object('dedup_id', k.ordinality::text)))
    from unnest(%s::text[]) with ordinality as k
"""
END_ALL = """
    select count(*) from pgbaton.report_and_claim((
        select coalesce(jsonb_agg(%s::jsonb || jsonb_build_object(
            'job_id', j.id, 'lease_token', j.lease_token
        )), '[]')
        from pgbaton.claim_job_batch('w', array[%s], batch_size => 1000) as j
    ))
"""
OUTCOMES = {"failed": {"outcome": "failed", "error_message": "no"}, "finished": {}}


class Shape(NamedTuple):
    """A queue's settings, and how its jobs are enqueued."""

    settings: str
    enqueue: str = BATCH

    def keys(self, queue: str, jobs: int, a_key: int = 1) -> list[str | None]:
        if self.settings == "'standard'":
            return [None] * jobs
        keys = max(1, jobs // a_key) if "fifo" in self.settings else jobs
        return [f"{queue[:6]}{n % keys}" for n in range(jobs)]


SHAPES = {
    "plain": Shape("'standard'"),
    "plain singly": Shape("'standard'", SINGLY),
    "dedup ids": Shape("'standard'", WITH_DEDUP_IDS),
    "keys": Shape("'fifo'"),
    "keys singly": Shape("'fifo'", SINGLY),
    "keys that continue": Shape("'fifo', on_exhausted => 'continue'"),
    "stately": Shape("'stately'"),
}


def create_queue(conn: Connection, shape: Shape) -> str:
    queue = uuid.uuid4().hex
    conn.execute(f"select pgbaton.create_queue(%s, {shape.settings}, max_attempts => 1)", [queue])
    return queue


def prepare_action(action: str, state: str, shape: Shape, conn: Connection, jobs: int) -> Work:
    queue = create_queue(conn, shape)
    conn.execute(shape.enqueue, [queue, shape.keys(queue, jobs, 5 if state == "waiting" else 1)])
    if state in OUTCOMES:
        for _ in range(0, jobs, 1000):
            conn.execute(END_ALL, [json.dumps(OUTCOMES[state]), queue])
    return partial(act, conn, action, queue)


def act(conn: Connection, action: str, queue: str) -> int:
    call = f"""
        select done, next_after from pgbaton.act_on_jobs(
            %s, %s, max_rows => {PAGE}, after => %s{ARGUMENTS.get(action, "")}
        )
    """
    total, after = 0, None
    while True:
        [(done, after)] = conn.execute(call, [action, json.dumps({"queue": queue}), after])
        total += int(done)
        if after is None:
            return total


def prepare_enqueue(kind: str, shape: Shape, conn: Connection, jobs: int) -> Work:
    queue = create_queue(conn, shape)
    rows: list[dict[str, Any]] = [
        {"singleton_key": k} if k else {} for k in shape.keys(queue, jobs)
    ]

    def enqueue() -> list[tuple[int, str]]:
        call = "select job_id, outcome from pgbaton.enqueue_jobs(%s, %s)"
        return conn.execute(call, [queue, json.dumps(rows)]).fetchall()

    if kind == "parents":
        rows = [row | {"after": [job_id]} for row, (job_id, _) in zip(rows, enqueue(), strict=True)]
    elif kind == "replacing":
        rows = [row | {"dedup_id": str(n)} for n, row in enumerate(rows)]
        enqueue()
        rows = [row | {"on_duplicate": "replace"} for row in rows]
    wanted = "replaced" if kind == "replacing" else "enqueued"
    return lambda: sum(outcome == wanted for _, outcome in enqueue())


def cells() -> Iterator[tuple[str, Callable[[Connection, int], Work]]]:
    for state, actions in ACTIONS.items():
        for action in actions:
            for name, shape in SHAPES.items():
                yield f"{action}/{state}/{name}", partial(prepare_action, action, state, shape)
    for kind in ("new", "parents", "replacing"):
        for name in ("plain", "keys"):
            yield f"enqueue_jobs/{kind}/{name}", partial(prepare_enqueue, kind, SHAPES[name])


def cpu_us(conn: Connection) -> float:
    conn.execute("")  # the kernel counts a process's time when it next sleeps
    return int(Path(f"/proc/{conn.info.backend_pid}/schedstat").read_text().split()[0]) / 1000


def measure(conn: Connection, work: Work, jobs: int) -> float:
    before = cpu_us(conn)
    done = work()
    spent = cpu_us(conn) - before
    if done != jobs:
        sys.exit(f"the calls changed {done} of {jobs} jobs")
    return spent / jobs


def install(server: embedded.Server, admin: Connection, name: str, checkout: Path | None) -> None:
    admin.execute(f"create database {name}")
    env = checkouts.environment(checkout) | {"PGBATON_DSN": server.dsn(dbname=name)}
    command = [sys.executable, "-m", "pgbaton.cli", "install"]
    subprocess.run(command, env=env, check=True, capture_output=True)


def connect_to_copy(server: embedded.Server, admin: Connection, template: str) -> Connection:
    admin.execute(f"drop database if exists {template}_copy with (force)")
    admin.execute(f"create database {template}_copy template {template}")
    return psycopg.connect(server.dsn(dbname=f"{template}_copy"), autocommit=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cells", default="", metavar="REGEX", help="only those that match")
    parser.add_argument("--jobs", type=int, nargs="+", default=[10, 3000])
    parser.add_argument("--runs", type=int, default=3)
    checkouts.add_against(parser)
    options = parser.parse_args()
    sides = {"ours": None} | ({"theirs": options.against} if options.against else {})
    print("| Cell | Jobs | µs a job |" + (" Theirs | Ratio |" if options.against else ""))
    print("|---|--:|--:|" + ("--:|--:|" if options.against else ""))
    with (
        embedded.temporary_server(settings=SETTINGS | {"autovacuum": "off"}) as server,
        psycopg.connect(server.dsn(dbname="postgres"), autocommit=True) as admin,
    ):
        for side, checkout in sides.items():
            install(server, admin, side, checkout)
        for name, prepare in cells():
            if not re.search(options.cells, name):
                continue
            with ExitStack() as stack:
                conns = [stack.enter_context(connect_to_copy(server, admin, s)) for s in sides]
                for conn in conns:
                    prepare(conn, 10)()  # plans the statements
                for jobs in options.jobs:
                    runs = [
                        [measure(conn, prepare(conn, jobs), jobs) for conn in conns]
                        for _ in range(options.runs)
                    ]
                    ours, *theirs = map(median, zip(*runs, strict=True))
                    ratio = "".join(f" {t:.1f} | {ours / t:.2f} |" for t in theirs)
                    print(f"| {name} | {jobs:,} | {ours:.1f} |{ratio}", flush=True)


if __name__ == "__main__":
    main()
