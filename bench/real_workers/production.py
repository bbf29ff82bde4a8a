"""pgbaton as a team would deploy it: own roles, many queues and tasks, and tenants with a limit."""

from __future__ import annotations

from contextlib import suppress
from itertools import product

import psycopg
from psycopg.conninfo import make_conninfo
from psycopg.types.json import Jsonb

from .base import Connection

QUEUES = [f"queue-{n}" for n in range(20)]
JOB_TYPES = [f"task-{n}" for n in range(5)]
TASKS = list(product(QUEUES, JOB_TYPES))
TENANTS = 10  # in each queue
MAX_RUNNING = 2  # of each tenant
WORKER_ROLE = "bench_worker"
RESTRICTED_ROLES = [f"bench_service_{n}" for n in range(5)]


def fill(dsn: str, jobs: int) -> None:
    """Sets up an installation. Consecutive jobs differ in the queue, then tenant, then task."""
    with psycopg.connect(dsn, autocommit=True) as conn:
        for n, queue in enumerate(QUEUES):
            conn.execute("select pgbaton.create_queue(%s)", [queue])
            conn.execute("select pgbaton.set_tenant_mode(%s)", [queue])
            conn.execute(
                "select pgbaton.set_tenant_limits(%s, null, %s::integer)", [queue, MAX_RUNNING]
            )
            backlog = [
                {
                    "payload": {"i": number},
                    "tags": [f"tenant:{place % TENANTS}"],
                    "job_type": JOB_TYPES[place // TENANTS % len(JOB_TYPES)],
                }
                for place, number in enumerate(range(n, jobs, len(QUEUES)))
            ]
            conn.execute("select from pgbaton.enqueue_jobs(%s, %s)", [queue, Jsonb(backlog)])
        create_login(conn, WORKER_ROLE)
        for role, queue in zip(RESTRICTED_ROLES, QUEUES, strict=False):
            create_login(conn, role)
            conn.execute("select pgbaton.grant_queue(%s, %s, 'work')", [role, queue])


def create_login(conn: Connection, role: str) -> None:
    """Roles belong to the server, so the set-up of another database may have created it."""
    with suppress(psycopg.errors.DuplicateObject, psycopg.errors.UniqueViolation):
        conn.execute(f"create role {role} login in role pgbaton_worker")


def worker_dsn(dsn: str) -> str:
    """The worker is no superuser, and has no grant that restricts it."""
    return make_conninfo(dsn, user=WORKER_ROLE)
