"""What the first calls of a connection cost, while the server compiles and plans the functions."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import median

import psycopg

from pgbaton import Client
from pgbaton.install import install

from .base import QUEUE

CALLS = 20  # on each connection; the last one counts as warm


def measure(dsn: str, samples: int) -> dict[str, float]:
    """Median milliseconds by step. The database must be empty."""
    install(dsn)
    with Client(dsn) as client:
        client.create_queue(QUEUE)
    seconds: dict[str, list[float]] = defaultdict(list)

    @contextmanager
    def timed(step: str) -> Iterator[None]:
        began = time.perf_counter()
        yield
        seconds[step].append(time.perf_counter() - began)

    for _ in range(samples):
        with timed("connect"):
            producer = psycopg.connect(dsn, autocommit=True)
        with producer:
            client = Client(connection=producer)
            for call in range(CALLS):
                with timed("enqueue"):
                    client.enqueue_job(QUEUE, {"i": call})
        with psycopg.connect(dsn, autocommit=True) as consumer:
            client = Client(connection=consumer)
            for _ in range(CALLS):
                with timed("claim"):
                    [job] = client.claim_job_batch("bench", [QUEUE], batch_size=1)
                client.complete_job(job.id, lease_token=job.lease_token)
    steps = {"connect": seconds["connect"]}
    for name in ("enqueue", "claim"):
        steps[f"first {name}"] = seconds[name][::CALLS]
        steps[f"warm {name}"] = seconds[name][CALLS - 1 :: CALLS]
    return {step: median(times) * 1000 for step, times in steps.items()}
