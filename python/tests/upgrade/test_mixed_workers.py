"""Jobs arrive one by one during an upgrade, and old and new workers then share them."""

import os
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import frozen
import psycopg
import pytest
from invariants import assert_sound
from load import wait_until
from routes import routes

WORKER = Path(__file__).with_name("tenant_worker.py")
SET_UP = """
    select pgbaton.create_fifo_queue('orders'), pgbaton.set_tenant_mode('orders');
    select pgbaton.set_tenant_limits('orders', max_running => 2);
"""
ENQUEUE = "select pgbaton.enqueue_job('orders', singleton_key => %s, job_type => %s, tags => %s)"
SERVING = """
    select from pgbaton.finished_jobs where claimed_at > %s group by worker_id having count(*) > 9
"""
OUT_OF_ORDER = """
    select id from (
        select id, claimed_at < lag(finished_at) over (partition by singleton_key order by id)
        from pgbaton.finished_jobs
    ) as j (id, is_early) where is_early
"""


@routes(f"{frozen.LAST} plain")
@pytest.mark.timeout(300)
def test_old_and_new_workers_run_each_job_once_and_in_order(route, tmp_path):
    dsn, package = route.install(route.old, "mixed"), frozen.unpack(route.old, tmp_path)
    is_over = threading.Event()

    def produce():
        jobs = 0
        with psycopg.connect(dsn, autocommit=True) as producer:
            while not is_over.wait(0.03):
                producer.execute(ENQUEUE, [str(jobs % 9), "ab"[jobs % 2], [f"tenant:{jobs % 3}"]])
                jobs += 1
        return jobs

    def add_two_workers(environment, in_all):
        for _ in range(2):
            command = [sys.executable, WORKER, dsn, "a", "b"]
            worker = subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL)
            stack.enter_context(worker)
            stack.callback(worker.terminate)
        since = conn.execute("select now()").fetchone()
        wait_until(lambda: conn.execute(SERVING, since).rowcount == in_all, "all to run jobs")

    with psycopg.connect(dsn, autocommit=True) as conn, ExitStack() as stack:
        conn.execute(SET_UP)
        producing = stack.enter_context(ThreadPoolExecutor(1)).submit(produce)
        stack.callback(is_over.set)
        add_two_workers(os.environ | {"PYTHONPATH": str(package.parent)}, in_all=2)
        route.upgrade(dsn)
        add_two_workers(os.environ, in_all=4)
        is_over.set()
        jobs = producing.result()
        done = "select from pgbaton.finished_jobs where state = 'completed' and attempt = 1"
        wait_until(lambda: conn.execute(done).rowcount == jobs, "all jobs to be completed")
        assert conn.execute(OUT_OF_ORDER).fetchall() == []
        assert_sound(conn)
