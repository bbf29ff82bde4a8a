"""PgQueuer on one asyncpg connection. It has no queues, so each task is an entrypoint."""

from __future__ import annotations

import asyncio
import json
from datetime import timedelta
from typing import Any

from pgqueuer import PgQueuer
from pgqueuer.db import AsyncpgDriver
from psycopg import RawCursor

from bench.real_workers import with_pgqueuer
from bench.real_workers.base import Backlog, Connection

from .base import TASKS, Job, System, Variant
from .journal import Journal


class PgQueuerSystem(System):
    def version(self) -> str:
        return with_pgqueuer.SYSTEM.version()

    def install(self, dsn: str, variant: Variant) -> None:
        with_pgqueuer.SYSTEM.fill(dsn, Backlog(jobs=0))

    def enqueue(self, conn: Connection, job: Job) -> None:
        columns = [[0], [job.task], [job.payload.encode()], [timedelta()], [None], [None]]
        with RawCursor(conn) as cursor:
            cursor.execute(with_pgqueuer.ENQUEUE, columns)

    def work(self, dsn: str, journal: Journal) -> None:
        asyncio.run(work(dsn, journal))


async def work(dsn: str, journal: Journal) -> None:
    async def handle(job: Any) -> None:
        await journal.handle(**json.loads(job.payload))

    app = PgQueuer(AsyncpgDriver(await with_pgqueuer.connect(dsn)))
    for _, task in TASKS:
        app.entrypoint(task)(handle)
    journal.note_ready()
    await app.run()


SYSTEM = PgQueuerSystem()
