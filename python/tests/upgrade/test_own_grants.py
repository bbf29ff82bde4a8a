"""A role with grants of its own can do after an upgrade what it could before, and little else."""

import psycopg
import pytest
from psycopg.conninfo import make_conninfo
from routes import FROM_MAIN, routes

from pgbaton import Worker

pytestmark = pytest.mark.slow


# What the Worker of that version calls.
WORKER = (
    "acknowledge_cancellation claim_job_batch complete_and_claim complete_jobs extend_leases"
    " fail_jobs release_jobs run_maintenance unregister_worker wait_for_jobs worker_heartbeat"
)
GRANTS = {
    "own_all": "execute on all functions in schema pgbaton",
    "own_worker": "execute on function " + ", ".join(f"pgbaton.{f}" for f in WORKER.split()),
    "own_claimer": "execute on function pgbaton.claim_job_batch",
    "own_tables": "select on all tables in schema pgbaton",
    "own_sequences": "select on all sequences in schema pgbaton",
}
FUNCTIONS = """
    select proname::text from pg_proc
    where pronamespace = 'pgbaton'::regnamespace and prosecdef and prorettype <> 'trigger'::regtype
        and has_function_privilege(%s, oid, 'execute')
"""
UNREADABLE = """
    select relname from pg_class
    where relnamespace = 'pgbaton'::regnamespace and relkind = %s::"char"
        and not has_table_privilege(%s, oid, 'select')
"""


@pytest.fixture
def dsn(route):
    dsn = route.install(route.old, "own_grants")
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute("select pgbaton.create_queue('mail'), pgbaton.enqueue_job('mail')")
        for role, grant in GRANTS.items():
            conn.execute(f"create role {role} login; grant usage on schema pgbaton to {role}")
            conn.execute(f"grant {grant} to {role}")
    yield dsn
    route.server.drop("own_grants")
    with psycopg.connect(route.server.server.dsn(), autocommit=True) as admin:
        admin.execute(f"drop role {', '.join(GRANTS)}")


@routes(*FROM_MAIN)
def test_roles_keep_their_abilities(route, dsn):
    route.upgrade(dsn)
    worker = Worker(make_conninfo(dsn, user="own_worker"))
    worker.handler("mail")(lambda job: None)
    assert worker.run(burst=True).completed == 1
    with psycopg.connect(dsn) as conn:

        def functions(role):
            return {name for (name,) in conn.execute(FUNCTIONS, [role])}

        assert functions("own_worker") - set(WORKER.split()) == {
            "claim_announced",
            "complete_announced",
            "report_and_claim",
            "take_expired_retries",
            "take_lease_failures",
            "version",
            "wait_for_subscriptions",
        }
        assert functions("own_claimer") == {"claim_job_batch"}
        assert functions("own_all") == functions("postgres")
        assert functions("own_tables") == functions("public") == set()
        assert conn.execute(UNREADABLE, ["r", "own_tables"]).fetchall() == []
        assert conn.execute(UNREADABLE, ["S", "own_sequences"]).fetchall() == []
        assert ("key_lock",) in conn.execute(UNREADABLE, ["r", "own_all"]).fetchall()
