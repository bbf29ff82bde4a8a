"""The cells of the benchmark, by table.

The peers' tuned settings come from these pages. None gives up durability.

    PgQueuer         https://janbjorge.github.io/pgqueuer/guides/performance-tuning
    graphile-worker  https://worker.graphile.org/docs/performance
    DBOS             https://docs.dbos.dev/python/reference/queues
    pgmq             https://github.com/pgmq/pgmq/blob/main/docs/fifo-queues.md
"""

from __future__ import annotations

from .base import Backlog, Cell

PLAIN = Backlog(40_000)
KEYED = Backlog(20_000, keys=2000)
# 101 is prime, so that the failures do not fall on the same keys in every turn.
REALISTIC = KEYED._replace(zipf=0, job_types=5, results=True, fail_every=101)
FEATURES = {
    "random-keys": KEYED._replace(zipf=0),
    "job-types": KEYED._replace(job_types=5),
    "results": KEYED._replace(results=True),
    "failures": KEYED._replace(fail_every=101),
    "max-running": KEYED._replace(max_running=1000),
    "tenants": KEYED._replace(tenants=50),
    "one-attempt": KEYED._replace(max_attempts=1),
}
ONE_KEY = Backlog(20_000, keys=1)
ZIPF = Backlog(10_000, keys=2000, zipf=1.1)
STEADY = Backlog(750, keys=1, rate=300)
PRODUCTION = Backlog(10_000, production=True)

SHORT = 1.5  # seconds for the cells that are slow and steady, or only for reference
LONG = 6  # DBOS claims a job of every key at once, and needs seconds for each such round
# The biggest Zipf key sets the time only at the end, so a worker that is stopped sooner may gain.
DRAIN = 10
ARRIVAL = 3.5
SETTLED = 10  # so that planning on the new connections is a small part of the server's CPU

PGBATON_TUNED = {"batch_size": 250, "claim_ahead": 500}
KEY_BATCHES = {"key_batch_size": 100}
NOT_AHEAD = {"claim_ahead": 0}
# PgQueuer's command line runs on uvloop.
PGQUEUER_TUNED = {"batch_size": 100, "uvloop": True}
GRAPHILE_TUNED = {
    "concurrentJobs": 24,
    "maxPoolSize": 25,
    "localQueue": {"size": 500},
    "completeJobBatchDelay": 0,
    "failJobBatchDelay": 0,
}
# Our choice: when a fetch finds all keys locked, it otherwise waits for two seconds.
GRAPHILE_POLLING = GRAPHILE_TUNED | {"pollInterval": 10}
DBOS_TUNED = {"polling_interval_sec": 0.1}

PLAIN_CELL = Cell("plain/pgbaton", "pgbaton", PLAIN)
BASELINE = Cell("plain/pgqueuer", "pgqueuer", PLAIN)
SLOW_BASELINE = Cell("100ms/pgqueuer", "pgqueuer", PLAIN, handler_ms=100)


def ordered_workers(table: str, backlog: Backlog, seconds: float) -> list[Cell]:
    """Our defaults and key batches, beside the peers that keep order."""
    cells = [
        Cell("pgbaton", "pgbaton", backlog),
        Cell("pgbaton-batches", "pgbaton", backlog, KEY_BATCHES),
        Cell("graphile", "graphile", backlog),
        Cell("graphile-tuned", "graphile", backlog, GRAPHILE_TUNED),
        Cell("dbos-tuned", "dbos", backlog, DBOS_TUNED, handler="thread"),
        Cell("pgmq-1000", "pgmq", backlog, {"qty": 1000}, handler="thread"),
    ]
    return [cell._replace(name=f"{table}/{cell.name}", seconds=seconds) for cell in cells]


TABLES = {
    "2,000 random keys in order, five job types, results, and 1% fail once": [
        *ordered_workers("realistic", REALISTIC, DRAIN),
        Cell("realistic/pgbaton-tuned", "pgbaton", REALISTIC, PGBATON_TUNED, seconds=DRAIN),
        Cell("realistic/graphile-polling", "graphile", REALISTIC, GRAPHILE_POLLING, seconds=DRAIN),
    ],
    "No keys, a handler that does nothing": [
        PLAIN_CELL,
        Cell("plain/pgbaton-singly", "pgbaton", PLAIN._replace(singly=True)),
        Cell("plain/pgbaton-failures", "pgbaton", PLAIN._replace(fail_every=101), seconds=DRAIN),
        Cell("plain/pgbaton-thread", "pgbaton", PLAIN, handler="thread", seconds=SHORT),
        Cell("plain/pgbaton-task", "pgbaton", PLAIN, handler="task", seconds=SHORT),
        Cell("plain/pgbaton-not-ahead", "pgbaton", PLAIN, NOT_AHEAD, seconds=SHORT),
        Cell("plain/pgbaton-tuned", "pgbaton", PLAIN, PGBATON_TUNED),
        BASELINE,
        Cell("plain/pgqueuer-tuned", "pgqueuer", PLAIN, PGQUEUER_TUNED),
        Cell("plain/graphile", "graphile", PLAIN, seconds=SHORT),
        Cell("plain/graphile-tuned", "graphile", PLAIN, GRAPHILE_TUNED),
    ],
    "2,000 keys in turn, a handler that does nothing": [
        Cell("keyed/pgbaton", "pgbaton", KEYED),
        Cell("keyed/pgbaton-singly", "pgbaton", KEYED._replace(singly=True)),
        Cell("keyed/pgbaton-not-ahead", "pgbaton", KEYED, NOT_AHEAD, seconds=SHORT),
        Cell("keyed/pgbaton-tuned", "pgbaton", KEYED, PGBATON_TUNED),
        Cell("keyed/graphile", "graphile", KEYED, seconds=SHORT),
        Cell("keyed/graphile-tuned", "graphile", KEYED, GRAPHILE_TUNED),
        Cell("keyed/dbos", "dbos", KEYED, handler="thread", seconds=LONG),
        Cell("keyed/dbos-tuned", "dbos", KEYED, DBOS_TUNED, handler="thread", seconds=LONG),
        Cell("keyed/pgmq-1", "pgmq", KEYED, {"qty": 1}, handler="thread", seconds=SHORT),
        Cell("keyed/pgmq-100", "pgmq", KEYED, {"qty": 100}, handler="thread"),
        Cell("keyed/pgmq-1000", "pgmq", KEYED, {"qty": 1000}, handler="thread"),
    ],
    "2,000 keys in turn, with one change": [
        Cell(f"{name}/pgbaton", "pgbaton", backlog, seconds=DRAIN)
        for name, backlog in FEATURES.items()
    ],
    "One key, a handler that does nothing": [
        *ordered_workers("one-key", ONE_KEY, SHORT),
        Cell("one-key/bare-loop", "loop", ONE_KEY, handler="thread", seconds=SHORT),
    ],
    "2,000 Zipf keys in order, the whole backlog": ordered_workers("zipf", ZIPF, DRAIN),
    "One key, 300 new jobs a second": ordered_workers("steady", STEADY, ARRIVAL),
    "No keys, a handler that waits": [
        Cell("20ms/pgbaton", "pgbaton", PLAIN, handler_ms=20),
        Cell("100ms/pgbaton", "pgbaton", PLAIN, handler_ms=100, seconds=SHORT),
        Cell("100ms/pgbaton-tuned", "pgbaton", PLAIN, {"capacity": 1000}, handler_ms=100),
        SLOW_BASELINE,
    ],
    "Roles, 20 queues with 5 tasks each, tenants with a limit, a handler that waits": [
        Cell("production/pgbaton", "pgbaton", PRODUCTION, handler_ms=20, seconds=SETTLED),
    ],
}
CELLS = [cell for cells in TABLES.values() for cell in cells]
