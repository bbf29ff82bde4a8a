"""PgQueuer on one asyncpg connection. The options are `uvloop` and the arguments of its `run`."""

from __future__ import annotations

import asyncio
import json
from datetime import timedelta
from importlib.metadata import version
from typing import Any

import asyncpg
import uvloop
from pgqueuer import PgQueuer
from pgqueuer.adapters.persistence.qb import QueryQueueBuilder
from pgqueuer.db import AsyncpgDriver
from pgqueuer.queries import Queries
from psycopg import RawCursor
from psycopg.conninfo import conninfo_to_dict

from .base import QUEUE, Backlog, Calls, Connection, System, Trial, numbers
from .meter import Meter

ENQUEUE = QueryQueueBuilder().build_enqueue_query().encode()


class PgQueuerSystem(System):
    def version(self) -> str:
        return f"PgQueuer {version('pgqueuer')}"

    def fill(self, dsn: str, backlog: Backlog) -> None:
        asyncio.run(fill(dsn, backlog))

    def enqueue(self, conn: Connection, number: int, key: str | None) -> None:
        payload = json.dumps({"i": number}).encode()
        with RawCursor(conn) as cursor:
            cursor.execute(ENQUEUE, [[0], [QUEUE], [payload], [timedelta()], [None], [None]])

    def work(self, trial: Trial) -> Calls:
        options = dict(trial.cell.options)
        loop_factory = uvloop.new_event_loop if options.pop("uvloop", False) else None
        with asyncio.Runner(loop_factory=loop_factory) as runner:
            return runner.run(work(trial, options))

    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        # Its log has no payloads. The ids count from 1 in the order of the enqueue.
        return numbers(conn, "select job_id - 1 from pgqueuer_log where status = 'successful'")


async def connect(dsn: str) -> Any:
    parts = conninfo_to_dict(dsn)
    return await asyncpg.connect(database=parts.pop("dbname"), **parts)


async def fill(dsn: str, backlog: Backlog) -> None:
    conn = await connect(dsn)
    queries = Queries(AsyncpgDriver(conn))
    await queries.install()
    payloads = [json.dumps({"i": i}).encode() for i in range(backlog.jobs)]
    await queries.enqueue([QUEUE] * backlog.jobs, payloads, [0] * backlog.jobs)
    await conn.close()


async def work(trial: Trial, options: dict[str, Any]) -> Calls:
    conn = await connect(trial.dsn)
    app = PgQueuer(AsyncpgDriver(conn))
    meter = Meter(trial.cell, app.shutdown.set)

    async def handle(job: Any) -> None:
        await meter.handle_async(json.loads(job.payload)["i"])

    app.entrypoint(QUEUE)(handle)
    await app.run(**options)
    await conn.close()
    return meter.calls


SYSTEM = PgQueuerSystem()
