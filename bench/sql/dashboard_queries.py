"""Time and blocks of the dashboard's calls: the first rows of each view, and searches.

    .venv/bin/python -m bench.sql.dashboard_queries --jobs 100000 1000000 --dead 10000

Three tenths of the jobs are live and wait, each a row of its own (of a key, or with a time of its
own); the others have ended, and the dead letters are spread over them. Fifty further queues have
dead letters of their own, as many in all. Each call is made often, in turn, with other arguments
each time. Printed are medians and 95th percentiles in milliseconds, as a client over a socket sees
them, and the median number of blocks read. Each size gets a new server, with the settings of the
other benchmarks; the last column compares the blocks with those of the first size.
"""

from __future__ import annotations

import argparse
import random
import statistics
import time
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

import psycopg

from bench.server import SETTINGS
from pgbaton import Client, embedded, install

AT_ONCE = 10_000
KEYS = 20_000
FURTHER_QUEUES = 50
dice = random.Random()  # noqa: S311  nothing is secret
CALLS = 100
BLOCKS = (
    "select sum(pg_stat_get_xact_blocks_fetched(c.oid)) from pg_class as c"
    " where c.relnamespace = 'pgbaton'::regnamespace and c.relkind in ('r', 'i')"
)
SMALL = {"order": 17, "customer": "c", "items": [1, 2, 3]}


def fill(client: Client, jobs: int, dead: int) -> None:
    client.create_fifo_queue("orders", max_attempts=1)
    client.create_queue("mail", max_attempts=1)
    ended = jobs * 7 // 10 // AT_ONCE * AT_ONCE
    for start in range(0, ended, AT_ONCE):
        some = [SMALL | {"order": start + n} for n in range(AT_ONCE)]
        client.enqueue_batch("mail", some, tags=["red"], job_type="confirm")
        claimed = client.claim_job_batch("w", ["mail"], batch_size=AT_ONCE)
        failing = claimed[:: max(1, ended // dead)]
        token = claimed[0].lease_token
        errors = [f"timeout of the printer after {job.id} ms" for job in failing]
        client.fail_jobs([job.id for job in failing], errors, token)
        client.complete_claim(token)
    waiting = jobs - ended
    for start in range(0, waiting, AT_ONCE):
        keys = [f"customer {(start + n) % KEYS}" for n in range(min(AT_ONCE, waiting - start))]
        client.enqueue_batch("orders", [{"n": n} for n in range(len(keys))], singleton_keys=keys)
    # A full page for the key view at every size.
    client.enqueue_batch("orders", [SMALL] * 20, singleton_keys=["customer 0"] * 20)
    blocking = client.claim_job_batch("w", ["orders"], batch_size=300)
    token = blocking[0].lease_token
    client.fail_jobs([job.id for job in blocking], ["card declined"] * len(blocking), token)
    for n in range(FURTHER_QUEUES):
        fill_with_dead_letters(client, f"further {n}", dead // FURTHER_QUEUES)


def fill_with_dead_letters(client: Client, queue: str, dead: int) -> None:
    client.create_queue(queue, max_attempts=1)
    client.enqueue_batch(queue, [SMALL] * dead)
    claimed = client.claim_job_batch("w", [queue], batch_size=dead)
    token = claimed[0].lease_token
    client.fail_jobs([job.id for job in claimed], ["no answer"] * dead, token)


def calls_of(client: Client, jobs: int, before_all: datetime) -> dict[str, Callable[[], Any]]:
    def listed(filter: Any) -> None:
        rows_of(client.find_jobs(filter, 50, max_calls=1).job_ids)

    def rows_of(job_ids: list[int]) -> None:
        client.list_jobs(job_ids, with_preview=True)

    def key_view() -> None:
        key = client.get_key("orders", "customer 0", 20)
        assert key.holder_id is not None
        rows_of([key.holder_id, *key.waiting_ids])
        client.job_attempts(key.holder_id, 20)

    def queue_view() -> None:
        client.queue_history("orders", "1 day", "10 minutes")
        client.list_queues()
        client.list_keys("orders", "busiest", 10)
        client.list_workers("orders")

    def detail() -> None:
        job_id = dice.randint(1, jobs)
        client.get_job(job_id)
        client.job_attempts(job_id, 100)
        client.job_dependencies(job_id, 100)
        client.why_not_running(job_id)

    def blocked(key: str | None = None) -> None:
        client.blocked_keys(key_part=key, max_rows=21)

    return {
        "home: counts": client.estimate_live_stats,
        "key: holder and waiting jobs": key_view,
        "queue: charts, keys, workers": queue_view,
        "causes: the first rows": lambda: client.failure_causes(max_jobs=500),
        "causes: all": client.failure_causes,
        "list: the latest": lambda: listed({}),
        "list: of a queue, dead letters": lambda: listed({"queue": "mail", "states": ["failed"]}),
        "list: of a queue, waiting": lambda: listed({"queue": "orders", "states": ["waiting"]}),
        "filter: type and tag": lambda: listed({"job_type": "confirm", "tags": ["red"]}),
        "filter: a worker that has none": lambda: listed({"worker_id": "nobody"}),
        "filter: dead letters with an error": lambda: listed(
            {"states": ["failed"], "error": "printer"}
        ),
        "filter: dead letters, none has the error": lambda: listed(
            {"states": ["failed"], "error": "never"}
        ),
        "filter: the same, of one queue": lambda: listed(
            {"queue": "mail", "states": ["failed"], "error": "never"}
        ),
        "filter: an error that none has": lambda: listed({"error": "never"}),
        "filter: a payload that none has": lambda: listed({"payload": {"order": -1}}),
        "filter: dead letters, none has it": lambda: listed(
            {"states": ["failed"], "payload": {"order": -1}}
        ),
        "filter: a text that none has": lambda: listed({"text": "never"}),
        "filter: a key": lambda: listed({"singleton_key": f"customer {dice.randrange(KEYS)}"}),
        "filter: enqueued before the first": lambda: listed({"created_before": before_all}),
        "detail of a job": detail,
        "dead letters of a queue": lambda: client.list_dead_jobs("mail", 21, dice.randrange(500)),
        "blocked keys": blocked,
        "blocked keys: a part": lambda: blocked(f"customer {dice.randrange(300)}"),
        "blocked_keys(), all at once": client.blocked_keys,
        "live_stats, all": client.live_stats,
        "health": client.health,
    }


def add_a_day_of_samples(conn: psycopg.Connection[Any]) -> None:
    conn.execute(
        "insert into pgbaton.queue_sample"
        " select q.id, n, t.at, t.at, n, n, 0, 0, 0, n, n, n"
        " from generate_series(0, 1439) as n, pgbaton.queue as q,"
        " lateral (select now() - (1439 - n) * interval '1 minute' as at) as t order by n"
    )


def blocks_of(conn: psycopg.Connection[Any], call: Callable[[], Any]) -> int:
    """Blocks of pgbaton's tables and indexes that the call reads, cached or not."""
    with conn.transaction():
        [(before,)] = conn.execute(BLOCKS).fetchall()
        call()
        [(after,)] = conn.execute(BLOCKS).fetchall()
    return int(after - before)


def measure(jobs: int, dead: int, repeats: int) -> dict[str, tuple[list[float], float]]:
    """The milliseconds and the median blocks of each call."""
    dice.seed(1)
    with embedded.temporary_server(embedded.default_bindir(), SETTINGS, durable=True) as server:
        install.install(server.dsn())
        with psycopg.connect(server.dsn(), autocommit=True) as conn:
            client = Client(connection=conn)
            before_all = datetime.now(UTC)
            fill(client, jobs, dead)
            add_a_day_of_samples(conn)
            conn.execute("vacuum analyze")
            calls = calls_of(client, jobs, before_all)
            taken: dict[str, list[float]] = {name: [] for name in calls}
            for _ in range(repeats):
                for name, call in calls.items():
                    before = time.perf_counter()
                    call()
                    taken[name].append(1000 * (time.perf_counter() - before))
            return {
                name: (taken[name], statistics.median(blocks_of(conn, call) for _ in range(3)))
                for name, call in calls.items()
            }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--jobs", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--dead", type=int, default=10_000)
    parser.add_argument("--calls", type=int, default=CALLS, help="timed calls of each kind, from 2")
    given = parser.parse_args()
    first: dict[str, float] = {}
    for jobs in given.jobs:
        print(f"{f'{jobs:,} jobs':<42}{'median':>8}{'p95':>8}{'blocks':>9}{'ratio':>7}")
        for name, (times, blocks) in measure(jobs, given.dead, given.calls).items():
            median, p95 = statistics.median(times), statistics.quantiles(times, n=20)[-1]
            ratio = max(blocks, 1) / max(first.setdefault(name, blocks), 1)
            print(f"{name:<42}{median:>8.1f}{p95:>8.1f}{blocks:>9.0f}{ratio:>7.2f}", flush=True)


if __name__ == "__main__":
    main()
