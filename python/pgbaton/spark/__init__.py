"""Spark integration: map a function over a DataFrame, enqueue rows as jobs, and read jobs.

It uses PostgreSQL's JDBC driver if available, or else the data source `pgbaton`, which needs this
package on Spark's workers. See docs/spark.md.
"""

from __future__ import annotations

from pgbaton._util.extras import extra

with extra("spark"):
    from pgbaton.spark._datasource import register
    from pgbaton.spark._jdbc import jdbc_options
    from pgbaton.spark._map.map_rows import map_rows
    from pgbaton.spark._read.history import read_blocked, read_history
    from pgbaton.spark._read.snapshot import Snapshot, snapshot
    from pgbaton.spark._runs import ErrorCount, RunReport, outcomes, run_report, wait
    from pgbaton.spark._work.claim.held_jobs import Claim, Settled, claim
    from pgbaton.spark._work.process import Processed, TooManyFailures, process
    from pgbaton.spark._write.enqueue import Enqueued, enqueue, foreach_batch

__all__ = [
    "Claim",
    "Enqueued",
    "ErrorCount",
    "Processed",
    "RunReport",
    "Settled",
    "Snapshot",
    "TooManyFailures",
    "claim",
    "enqueue",
    "foreach_batch",
    "jdbc_options",
    "map_rows",
    "outcomes",
    "process",
    "read_blocked",
    "read_history",
    "register",
    "run_report",
    "snapshot",
    "wait",
]
