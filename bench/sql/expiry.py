"""Measures how long claims take to clear a flood of expired jobs, and prints a table.

Meanwhile a second connection enqueues, claims and completes jobs of another queue one by one.
"""

from __future__ import annotations

import argparse
import time
from concurrent.futures import ThreadPoolExecutor
from statistics import median

from bench.server import SETTINGS
from pgbaton import Client, embedded
from pgbaton.install import install

BATCH = 10_000


def clear(client: Client, queue: str) -> float:
    """Seconds until the live job behind the flood is claimed."""
    started = time.monotonic()
    while not client.report_and_claim([], "flooded", [(queue, None)]).jobs:
        pass
    return time.monotonic() - started


def live_job(client: Client) -> float:
    started = time.monotonic()
    client.enqueue_job("live")
    [job] = client.claim_job_batch("live", ["live"])
    client.complete_job(job.id, lease_token=job.lease_token)
    return time.monotonic() - started


def measure(client: Client, other: Client, jobs: int, keys: int) -> str:
    queue = f"flood of {jobs} on {keys}"
    client.create_queue(queue, "fifo" if keys else "standard")
    names = [n % keys for n in range(BATCH)] if keys else None
    for _ in range(jobs // BATCH):
        client.enqueue_batch(queue, range(BATCH), names, expires_in="1 microsecond")
    client.enqueue_job(queue, singleton_key=names[-1] if names else None)
    waits = [live_job(other)]
    with ThreadPoolExecutor(1) as pool:
        clearing = pool.submit(clear, client, queue)
        while not clearing.done():
            waits.append(live_job(other))
            time.sleep(0.02)
    seconds, [stats] = clearing.result(), client.job_totals(queue)
    return (
        f"| {stats.expired:,} | {keys:,} | {seconds:.1f} | {seconds / jobs * 1e6:.0f} |"
        f" {median(waits) * 1000:.0f} | {max(waits) * 1000:.0f} |"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, nargs="+", default=[100_000, 1_000_000])
    sizes = parser.parse_args().jobs
    print("| Expired | Keys | Seconds | µs a job | Live job ms, median | Longest |")
    print("|--:|--:|--:|--:|--:|--:|")
    with embedded.temporary_server(settings=SETTINGS) as server:
        install(server.dsn())
        with Client(server.dsn()) as client, Client(server.dsn()) as other:
            other.create_queue("live")
            for keys in (0, 1000):
                for jobs in sizes:
                    print(measure(client, other, jobs, keys), flush=True)


if __name__ == "__main__":
    main()
