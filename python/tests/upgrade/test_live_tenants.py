"""A database with tenants, limits and pauses is upgraded while the workers of its release run."""

import os
import subprocess
import sys
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import frozen
import psycopg
import pytest
from invariants import assert_sound
from load import wait_until
from routes import routes

WORKER = Path(__file__).with_name("tenant_worker.py")
TYPES = [f"type {n}" for n in range(6)]
TENANTS = ["free", "narrow", "slow", "paused"]
SETUP = """
    select pgbaton.create_fifo_queue('orders'), pgbaton.create_queue('backlog');
    select pgbaton.set_tenant_mode('orders'), pgbaton.set_tenant_mode('backlog');
    select pgbaton.set_tenant_limits('orders', 'narrow', max_running => 1);
    select pgbaton.set_tenant_limits('orders', 'slow', null, 5, '0.1 s');
    select pgbaton.pause_tenant('orders', 'paused', '1 hour');
    select pgbaton.enqueue_batch('backlog', '{1,2,3,4,5}', job_type => 'type ' || n % 4,
        tags => array['tenant:shop', 'upload ' || n]) from generate_series(1, 12) as n;
    select pgbaton.enqueue_batch('backlog', array_fill('1'::jsonb, '{60}'), job_type => 'coffee',
        tags => '{tenant:cafe}');
"""
ENQUEUE = """
    select pgbaton.enqueue_job(
        'orders', singleton_key => %(tenant)s || n %% 4, job_type => 'type ' || n %% 6,
        tags => array['tenant:' || %(tenant)s, 'tag ' || n %% 2]
    )
    from generate_series(1, 12) as n
    where (select count(*) from pgbaton.live_jobs where tags @> array['tenant:' || %(tenant)s]) < 12
"""
FINISHED = """
    select t.name, count(*) from pgbaton.finished_jobs as j, unnest(%s::text[]) as t (name)
    where j.queue = 'orders' and j.state = 'completed' and j.tags @> array['tenant:' || t.name]
    group by t.name
"""
RUNNING_AT_ONCE = """
    select count(*) from pgbaton.live_jobs where state = 'active' and tags @> '{tenant:narrow}'
"""
BACKLOG = "select job_type from pgbaton.claim_job_batch('w', '{backlog}', batch_size => 1)"


def starts_of_cafe(conn, claims):
    return sum(conn.execute(BACKLOG).fetchone() == ("coffee",) for _ in range(claims))


@routes(f"{frozen.LAST} plain")
def test_a_stored_tenant_gets_no_default_that_it_had_left_out(route):
    dsn = route.install(route.old, "inherited")
    in_force = "select name, max_running, rate_count from pgbaton.list_tenants('q')"
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute("""
            select pgbaton.create_queue('q'), pgbaton.set_tenant_mode('q');
            select pgbaton.set_tenant_limits('q', null, null, 2, '1 min');
            select pgbaton.set_tenant_limits('q', 'a', 8);
            select pgbaton.set_tenant_limits('q', 'b', null, 5, '1 min');
        """)
        route.upgrade(dsn)
        assert conn.execute(in_force).fetchall() == [("a", 8, None), ("b", None, 5)]
        conn.execute("select pgbaton.set_tenant_limits('q', null, 3, 4)")
        assert conn.execute(in_force).fetchall() == [("a", 8, None), ("b", 3, 5)]


@routes(f"{frozen.LAST} plain")
@pytest.mark.timeout(300)
def test_tenants_keep_their_limits_pauses_and_equal_shares(route, tmp_path):
    dsn, package = route.install(route.old, "tenants"), frozen.unpack(route.old, tmp_path)
    conn, is_over, enqueued = psycopg.connect(dsn, autocommit=True), threading.Event(), Counter()

    def produce():
        with psycopg.connect(dsn, autocommit=True) as producer:
            while not is_over.wait(0.05):
                for tenant in TENANTS:
                    enqueued[tenant] += producer.execute(ENQUEUE, {"tenant": tenant}).rowcount
                    assert producer.execute(RUNNING_AT_ONCE).fetchone()[0] <= 1

    def finished():
        assert [worker.poll() for worker in workers] == [None] * len(workers)
        return Counter(dict(conn.execute(FINISHED, [TENANTS]).fetchall()))

    def let_them_work(when):
        goal = finished() + Counter(dict.fromkeys(TENANTS[:3], 24))
        wait_until(lambda: finished() >= goal, f"the tenants to be served {when} the upgrade")

    conn.execute(SETUP)
    assert starts_of_cafe(conn, 12) == 6
    workers = [
        subprocess.Popen(
            [sys.executable, WORKER, dsn, *types],
            env=os.environ | {"PYTHONPATH": str(package.parent)},
            stdout=subprocess.PIPE,
            text=True,
        )
        for types in (TYPES[:4], TYPES[3:])
    ]
    with conn, ThreadPoolExecutor(1) as threads:
        producing = threads.submit(produce)
        try:
            let_them_work("before")
            route.upgrade(dsn)
            let_them_work("after")
            is_over.set()
            producing.result()
            assert "paused" not in finished()
            conn.execute("select pgbaton.resume_tenant('orders', 'paused')")
            wait_until(lambda: finished() == enqueued, "all jobs to be completed")
        finally:
            is_over.set()
            for worker in workers:
                worker.terminate()
            outputs = [worker.communicate(timeout=60)[0] for worker in workers]
        assert outputs == [f"{package / '__init__.py'}\n"] * 2
        assert conn.execute("select from pgbaton.finished_jobs where attempt > 1").rowcount == 0
        assert starts_of_cafe(conn, 20) == 10
        conn.execute("select pgbaton.run_maintenance()")
        assert (
            conn.execute("select from pgbaton.list_audit() where action = 'repair'").rowcount == 0
        )
        assert_sound(conn)
