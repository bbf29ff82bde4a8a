"""A role with grants of its own gets new objects only if it had all the old ones."""

import psycopg
import pytest
from routes import FROM_MAIN, routes

GRANTS = {
    "own_all": "execute on all functions in schema pgbaton",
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
    with psycopg.connect(dsn) as conn:

        def functions(role):
            return {name for (name,) in conn.execute(FUNCTIONS, [role])}

        assert functions("own_claimer") == {"claim_job_batch"}
        assert functions("own_all") == functions("postgres")
        assert functions("own_tables") == functions("public") == set()
        assert conn.execute(UNREADABLE, ["r", "own_tables"]).fetchall() == []
        assert conn.execute(UNREADABLE, ["S", "own_sequences"]).fetchall() == []
        assert ("key_lock",) in conn.execute(UNREADABLE, ["r", "own_all"]).fetchall()
