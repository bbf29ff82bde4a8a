"""A dump that is taken during a free run restores to a database in which every job can run."""

import subprocess

import psycopg
import pytest
from controller import SETTINGS, Controller, kept_on_failure, make_queues
from failovers import wait_for_work
from invariants import assert_sound
from load import wait_until
from sampling import SEED
from sessions import Clock

from pgbaton.embedded import temporary_server
from pgbaton.install import install

UNBLOCK = """
    select pgbaton.resume_queue(name) from pgbaton.queue;
    select pgbaton.resume_key(q.name, k.singleton_key)
    from pgbaton.paused_key as k inner join pgbaton.queue as q on q.id = k.queue_id
"""


def dump(controller):
    """Work goes on between the snapshot of the tables and the reading of the sequences."""
    server = controller.server
    with psycopg.connect(server.dsn()) as conn:
        conn.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
        [(snapshot,)] = conn.execute("select pg_export_snapshot()")
        wait_for_work(controller, 200)
        command = [server.bindir / "pg_dump", "-Fc", f"--snapshot={snapshot}", server.dsn()]
        return subprocess.run(command, check=True, capture_output=True).stdout


def drain(conn):
    def is_drained():
        clock.advance("1 minute")
        assert "failed" not in conn.execute("select pgbaton.run_maintenance()").fetchone()[0]
        claim = "select id, lease_token from pgbaton.claim_job_batch('w', batch_size => 100)"
        while jobs := conn.execute(claim).fetchall():
            for job in jobs:
                conn.execute("select pgbaton.complete_job(%s, lease_token => %s)", job)
        return not Controller.is_work_left(conn)

    conn.execute(UNBLOCK)
    with Clock(conn) as clock:
        wait_until(is_drained, "the restored jobs to run")
        assert_sound(conn)


@pytest.mark.timeout(600)
@pytest.mark.parametrize("count", [2, pytest.param(12, marks=pytest.mark.proof)])
def test_every_restored_job_runs(count):
    with kept_on_failure(SEED) as folder, temporary_server(settings=SETTINGS) as server:
        install(server.dsn())
        make_queues(server.dsn())
        controller = Controller(server, folder, SEED, None)
        try:
            controller.tell_where()
            controller.start_all()
            wait_for_work(controller, 200)
            dumps = [dump(controller) for _ in range(count)]
        finally:
            controller.stop()
        for number, archive in enumerate(dumps):
            with psycopg.connect(server.dsn(), autocommit=True) as admin:
                admin.execute(f"create database copy_{number}")
            copy = server.dsn(dbname=f"copy_{number}")
            restore = [server.bindir / "pg_restore", "--single-transaction", "-d", copy]
            subprocess.run(restore, input=archive, check=True)
            with psycopg.connect(copy, autocommit=True) as conn:
                drain(conn)
