"""Counts the server's instructions for each hot call, and prints a Markdown table.

Counts do not depend on the load of the machine. A single-user server runs under callgrind, with a
stopped clock so that maintenance runs only in the rows that name it or a handler.
Needs valgrind.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from bench.sql import idle_job
from pgbaton.embedded import default_bindir

ROOT = Path(__file__).resolve().parents[2]
WARM_UP, CALLS = 7, 10
DUMP = "select pg_sleep(0)"  # callgrind writes its counters at each call of this function
NOON = "timestamptz '2030-01-01 12:00Z'"


def set_clock(expression: str) -> str:
    return (
        "create or replace function pgbaton._now() returns timestamptz language sql volatile"
        f" as $$ select {expression} $$"
    )


def busy_queue(queue: str) -> list[str]:
    return [
        f"select pgbaton.create_fifo_queue('{queue}')",
        f"select count(*) from pgbaton.enqueue_batch('{queue}', array_fill(jsonb '{{}}', '{{64}}'),"
        " array_fill(text 'k', '{64}'))",
    ]


SET_UP = [
    set_clock(NOON),
    "create sequence clock",
    "create sequence turn; select nextval('turn')",
    "select pgbaton.create_queue('plain'), pgbaton.create_queue('retry')",
    "select pgbaton.create_fifo_queue('fifo')",
    *busy_queue("busy"),
    "select pgbaton.create_queue('lists'), pgbaton.enqueue_job('lists', job_type => 'b')",
    "create table held (ids bigint[], tokens bigint[])",
    "insert into held values ('{}', '{}')",
    "create role app in role pgbaton_producer, pgbaton_worker; grant all on held to app",
    "select count(*) from pgbaton.enqueue_batch('plain', array_fill(jsonb '{}', '{6000}'))",
    "select count(*) from pgbaton.enqueue_batch('retry', array_fill(jsonb '{}', '{1000}'))",
    "select count(*) from pgbaton.enqueue_batch('fifo', array_fill(jsonb '{}', '{4000}'),"
    " array(select (i % 500)::text from generate_series(1, 4000) as i))",
]


def after_claim(queue: str, size: int, call: str) -> str:
    return (
        f"select {call} from (select array_agg(id) as ids, min(lease_token) as token"
        f" from pgbaton.claim_job_batch('w', '{{{queue}}}', batch_size => {size})) as c"
    )


def worker_turn(queue: str, where: str = "", entries: str = "") -> str:
    return (
        "update held as h set (ids, tokens) = (select array_agg(id), array_agg(lease_token)"
        f""" from pgbaton.report_and_claim('[]', 'w', '[{{"queue": "{queue}"}}{entries}]',"""
        " completed_ids => h.ids, completed_tokens => h.tokens) where kind = 'claimed')" + where
    )


TEN = "array_fill(jsonb '{}', '{10}')"
KEYS = "array(select i::text from generate_series(1, 10) as i)"
COMPLETE_ONE = "pgbaton.complete_job(ids[1], lease_token => token)"
COMPLETE_ALL = "pgbaton.complete_jobs(ids, token)"
WORKLOADS = {
    "claim 1, complete_job": after_claim("plain", 1, COMPLETE_ONE),
    "claim 1, complete_job, keyed": after_claim("fifo", 1, COMPLETE_ONE),
    "claim 10, complete_jobs": after_claim("plain", 10, COMPLETE_ALL),
    "claim 10, complete_jobs, keyed": after_claim("fifo", 10, COMPLETE_ALL),
    "claim 1, complete_job with a result": after_claim(
        "plain", 1, "pgbaton.complete_job(ids[1], '1', token)"
    ),
    "claim 10, complete_jobs with results, keyed": after_claim(
        "fifo", 10, f"pgbaton.complete_jobs(ids, token, {TEN})"
    ),
    "claim 10, complete_claim": after_claim("plain", 10, "pgbaton.complete_claim(token)"),
    "claim 10, extend_leases": after_claim("plain", 10, "pgbaton.extend_leases(ids, token)"),
    "claim 1, fail_job": after_claim("retry", 1, "pgbaton.fail_job(ids[1], 'e', token)"),
    "claim 1, report_and_claim of a failure": after_claim(
        "retry",
        1,
        "pgbaton.report_and_claim(jsonb_build_array(jsonb_build_object('job_id', ids[1],"
        " 'lease_token', token, 'outcome', 'failed', 'error_message', 'e')))",
    ),
    "claim 1, report_and_claim of a result": after_claim(
        "plain",
        1,
        "pgbaton.report_and_claim(jsonb_build_array(jsonb_build_object('job_id', ids[1],"
        " 'lease_token', token, 'result', 1)))",
    ),
    "claim 10, fail_jobs": after_claim(
        "retry", 10, "pgbaton.fail_jobs(ids, array_fill(text 'e', '{10}'), token)"
    ),
    "claim 10, release_jobs": after_claim("plain", 10, "pgbaton.release_jobs(ids, token)"),
    "claim 10 with maintenance": "select set_config('pgbaton.tended_at', '0', false); "
    + after_claim("plain", 10, "token"),
    "report_and_claim": worker_turn("plain"),
    "report_and_claim, keyed": worker_turn("fifo"),
    "report_and_claim, one busy key": worker_turn("busy"),
    "report_and_claim, job types": worker_turn(
        "plain", entries=', {"queue": "lists", "job_type": "a"}'
    ),
    "report_and_claim, with a list": worker_turn(
        "plain", entries=', {"queue": "lists", "job_type": "a", "min_jobs": 9, "max_wait": "1 s"}'
    ),
    "enqueue_job": "select pgbaton.enqueue_job('plain')",
    "enqueue_job, keyed": "select pgbaton.enqueue_job('fifo', singleton_key => '1')",
    "enqueue_job, with options": "select pgbaton.enqueue_job('plain', max_attempts => 3)",
    "enqueue_batch": f"select pgbaton.enqueue_batch('plain', {TEN})",
    "enqueue_batch, keyed": f"select pgbaton.enqueue_batch('fifo', {TEN}, {KEYS})",
    "enqueue_jobs": f"select pgbaton.enqueue_jobs('plain', to_jsonb({TEN}))",
}

# The statements before and after the rows that need a state of their own.
AROUND: dict[str, tuple[list[str], list[str]]] = {}


def add_rows_with_grants(label: str, roles: int, is_restricted: bool = False) -> None:
    """Three calls of an ordinary role, beside a grant for each of some other roles."""
    others = [f"other_{n}" for n in range(roles)]
    before = [f"create role {role}" for role in others]
    grants = [(role, "retry", "work") for role in others]
    if is_restricted:
        grants += [("app", "plain", "enqueue"), ("app", "plain", "work")]
    before += [
        f"select pgbaton.grant_queue('{role}', '{queue}', '{action}')"
        for role, queue, action in grants
    ]
    after = ["set session authorization postgres", "truncate pgbaton.queue_grant"]
    for call in ("enqueue_job", "report_and_claim", "claim 1, complete_job"):
        WORKLOADS[f"{call}, {label}"] = WORKLOADS[call]
        AROUND[f"{call}, {label}"] = (
            [*before, "set session authorization app"],
            [*after, *(f"drop role {role}" for role in others)],
        )


def add_row_with_handler(milliseconds: int) -> None:
    """One busy key, with a clock that each call advances."""
    name, queue = f"one busy key, handler of {milliseconds} ms", f"busy{milliseconds}"
    WORKLOADS[name] = worker_turn(queue, " where nextval('clock') > 0")
    AROUND[name] = (
        [
            *busy_queue(queue),
            f"alter sequence clock increment {milliseconds}",
            "select nextval('clock')",
            set_clock(f"{NOON} + currval('public.clock') * interval '1 ms'"),
            "update held set ids = '{}', tokens = '{}'",
        ],
        [],
    )


def add_row_of_idle_worker(policy: str, is_announced: bool) -> None:
    """The enqueue, claim and report of one job, with a clock that each job advances."""
    name = "an idle worker's job" + ", keyed" * (policy == "fifo") + ", announced" * is_announced
    set_up, calls = idle_job.statements(f"idle{len(WORKLOADS)}_", policy, is_announced)
    clock = f"{NOON} + interval '5 s' + pg_sequence_last_value('public.turn') * interval '25 ms'"
    WORKLOADS[name] = "\n".join(calls)
    AROUND[name] = ([set_clock(clock), *set_up], ["delete from pgbaton.sleeper"])


def add_row_with_limit() -> None:
    """Add it last: once any queue has had a limit, the other calls check for limits too."""
    name = "report_and_claim, with a limit"
    WORKLOADS[name] = worker_turn("limited")
    AROUND[name] = (
        [
            "select pgbaton.create_queue('limited'), pgbaton.set_queue_limits('limited', 100)",
            "select pgbaton.enqueue_batch('limited', array_fill(jsonb '{}', '{400}'))",
            "update held set ids = '{}', tokens = '{}'",
        ],
        [],
    )


add_rows_with_grants("role without grants", 0)
add_rows_with_grants("beside 1 grant", 1)
add_rows_with_grants("beside 100 grants", 100)
add_rows_with_grants("restricted role", 0, is_restricted=True)
add_row_with_handler(30)
add_row_with_handler(110)
add_row_of_idle_worker("standard", is_announced=False)
add_row_of_idle_worker("fifo", is_announced=False)
add_row_of_idle_worker("standard", is_announced=True)
add_row_of_idle_worker("fifo", is_announced=True)
add_row_with_limit()


def install_script(checkout: Path, folder: Path) -> str:
    assembler = checkout / "python" / "pgbaton" / "_assemble.py"
    subprocess.run([sys.executable, "-I", assembler, folder], check=True)
    return (folder / "install.sql").read_text("utf-8").partition("\n")[2]


def statements(names: list[str]) -> Iterator[str]:
    for name in names:
        workload, (before, after) = WORKLOADS[name], AROUND.get(name, ([], []))
        yield from [*before, *[workload] * WARM_UP, DUMP, *[workload] * CALLS, DUMP, *after]


def count(checkout: Path, names: list[str]) -> list[float]:
    """The instructions of one call of each workload."""
    bindir, user = default_bindir().path, "nobody" if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory(prefix="pgbaton-instructions-") as name:
        folder = Path(name)
        script = install_script(checkout, folder)
        if user:
            shutil.chown(folder, user)

        def run(command: list[str | Path], text: str = "") -> None:
            done = subprocess.run(
                command, input=text, text=True, capture_output=True, cwd=folder, user=user
            )
            if done.returncode or "ERROR:" in done.stderr:
                sys.exit(done.stderr)

        server: list[str | Path] = [bindir / "postgres", "--single", "-F", "-D", "data"]
        run([bindir / "initdb", "--no-sync", "--locale=C", "-E", "UTF8", "-U", "postgres", "data"])
        # With -j a statement ends at a semicolon and an empty line, so the script is one.
        run([*server, "-j", "postgres"], re.sub(r"\n+", "\n", script))
        run([*server, "postgres"], "\n".join(SET_UP) + "\n")
        callgrind = ["--tool=callgrind", "--dump-before=pg_sleep", "--callgrind-out-file=dump"]
        calls = "\n".join(statements(names)) + "\n"
        run(["valgrind", *callgrind, *server, "postgres"], calls)
        dumps = [(folder / f"dump.{2 * n}").read_text() for n in range(1, len(names) + 1)]
    return [int(dump.rpartition("totals:")[2]) / CALLS for dump in dumps]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--against", type=Path, metavar="CHECKOUT", help="compare with its SQL")
    parser.add_argument("--calls", default="", metavar="REGEX", help="select rows")
    args = parser.parse_args()
    names = [name for name in WORKLOADS if re.search(args.calls, name)]
    ours = count(ROOT, names)
    theirs = count(args.against, names) if args.against else ours
    print("| Call | Instructions | Change |\n|---|--:|--:|")
    for name, now, before in zip(names, ours, theirs, strict=True):
        print(f"| {name} | {now:,.0f} | {now / before - 1:+.1%} |")


if __name__ == "__main__":
    main()
