"""graphile-worker's runner, in Node. Keys are its queue names."""

from __future__ import annotations

import json
import os
from pathlib import Path

from bench.real_workers import with_graphile
from bench.real_workers.base import Connection

from .base import CONCURRENCY, TASKS, Job, System, Variant
from .journal import Journal

SCRIPT = Path(__file__).resolve().with_name("graphile.mjs")


class Graphile(System):
    def version(self) -> str:
        return with_graphile.SYSTEM.version()

    def install(self, dsn: str, variant: Variant) -> None:
        with_graphile.node(dsn, {"install": True})

    def enqueue(self, conn: Connection, job: Job) -> None:
        conn.execute(
            "select graphile_worker.add_job(%s, %s::json, queue_name => %s)",
            [job.task, job.payload, job.global_key],
        )

    def work(self, dsn: str, journal: Journal) -> None:
        request = {
            "tasks": [task for _, task in TASKS],
            "concurrency": CONCURRENCY,
            "startsFile": str(journal.starts_file),
            "readyFile": str(journal.ready_file),
        }
        command = ["node", str(SCRIPT), str(with_graphile.MODULES), json.dumps(request)]
        # Node takes over this process, whose CPU is measured.
        os.execvpe("node", command, with_graphile.node_environment(dsn))


SYSTEM = Graphile()
