"""graphile-worker's runner, in Node. The options are its worker preset; keys are queue names.

It stores no results, and the next job of a key does not wait for a retry, which comes after 2.7
seconds. So a failed first attempt counts as the job's run and completion.
"""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict

from .base import Backlog, Calls, Connection, System, Trial, numbers

HERE = Path(__file__).resolve().parent
MODULES = HERE.parents[1] / "build" / "peers" / "node_modules"
VARIABLES = {"host": "PGHOST", "port": "PGPORT", "user": "PGUSER", "dbname": "PGDATABASE"}
# It orders by run_at and not by id, so each job gets its own.
ENQUEUE = """
    select count(*) from graphile_worker.add_jobs(array(
        select json_populate_record(null::graphile_worker.job_spec, json_build_object(
            'identifier', task, 'payload', json_build_object('i', n - 1), 'queue_name', key,
            'run_at', now() - interval '1 hour' + n * interval '1 millisecond'
        ))
        from unnest(%s::text[], %s::text[]) with ordinality as k (key, task, n)
    ))
"""


class Graphile(System):
    def version(self) -> str:
        package = json.loads((MODULES / "graphile-worker" / "package.json").read_text())
        return f"graphile-worker {package['version']}"

    def fill(self, dsn: str, backlog: Backlog) -> None:
        node(dsn, {"install": True})
        with psycopg.connect(dsn) as conn:
            conn.execute(ENQUEUE, (backlog.keys_of_jobs(), backlog.types_of_jobs()))

    def enqueue(self, conn: Connection, number: int, key: str | None) -> None:
        conn.execute(
            "select graphile_worker.add_job('handle', %s::json, queue_name => %s)",
            (json.dumps({"i": number}), key),
        )

    def work(self, trial: Trial) -> Calls:
        cell = trial.cell
        request = {
            "options": cell.options,
            "jobs": cell.backlog.jobs,
            "seconds": cell.seconds,
            "handlerMs": cell.handler_ms,
            "tasks": cell.backlog.type_names(),
            "failEvery": cell.backlog.fail_every,
        }
        return Calls(**json.loads(node(trial.dsn, request)))

    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        left = "select payload ->> 'i' from graphile_worker._private_jobs where last_error is null"
        return set(range(backlog.jobs)) - numbers(conn, left)


def node(dsn: str, request: dict[str, Any]) -> bytes:
    command = ["node", str(HERE / "graphile.mjs"), str(MODULES), json.dumps(request)]
    return subprocess.check_output(command, env=node_environment(dsn))


def node_environment(dsn: str) -> dict[str, str]:
    server = {VARIABLES[name]: str(value) for name, value in conninfo_to_dict(dsn).items()}
    # graphile-worker prefers DATABASE_URL, which may name the user's own database.
    environment = {name: value for name, value in os.environ.items() if name != "DATABASE_URL"}
    return environment | server


SYSTEM = Graphile()
