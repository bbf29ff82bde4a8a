"""A Django worker beside other releases, other databases and slow tasks."""

import importlib
from datetime import timedelta

import pytest
from workers import running, wait_for_state, wait_until

from pgbaton import Client, Worker

pytestmark = pytest.mark.slow

CALL = {"args": [], "kwargs": {}}


def test_an_old_worker_leaves_a_new_task_to_a_new_worker(shop, site):
    from shop.tasks import add

    from pgbaton.django._worker import make_worker

    client, new = Client(connection=shop), Worker(site)
    new.handler("default")(lambda job: None)
    first = client.enqueue_job("default", CALL, job_type="shop.tasks.new")
    with running(make_worker()):
        wait_until(lambda: client.get_job(first).snooze_count)
        second = client.enqueue_job("default", CALL, job_type="shop.tasks.new")
        wait_for_state(client, int(add.enqueue(1).id), "completed")
        assert new.run(burst=True).completed == 2
    assert [client.get_job(job).snooze_count for job in (first, second)] == [1, None]


def test_the_worker_tries_an_unknown_task_again_later(shop, monkeypatch):
    from pgbaton.django._worker import make_worker

    monkeypatch.setattr("pgbaton.django.tasks.UNKNOWN_TASK_DELAY", timedelta(seconds=0.1))
    client = Client(connection=shop)
    job_id = client.enqueue_job("default", CALL, job_type="shop.tasks.new")
    with running(make_worker()):
        wait_until(lambda: (client.get_job(job_id).snooze_count or 0) > 1)
    assert client.get_job(job_id).attempt == 0


def test_the_pool_of_another_database_is_named(site, monkeypatch, caplog):
    from django.db import connections

    from pgbaton.django._worker import _fit_to_pool

    monkeypatch.setitem(connections.settings, "replica", {"OPTIONS": {"pool": {"max_size": 2}}})
    _fit_to_pool(options := {}, ["default"])
    assert options == {"capacity": 2}
    assert "the database 'replica' lowers the capacity to 2" in caplog.text


SLOW_TASK = """
import asyncio
from pgbaton import current_job
from pgbaton.django.tasks import task

@task
async def fetch():
    while not current_job().cancel_requested:
        await asyncio.sleep(0.02)
"""


def test_the_timeout_of_an_async_task_stores_its_stack(shop, tmp_path, monkeypatch):
    from pgbaton.django._worker import make_worker

    (tmp_path / "slow_tasks.py").write_text(SLOW_TASK)
    monkeypatch.syspath_prepend(tmp_path)
    result = importlib.import_module("slow_tasks").fetch.enqueue()
    with running(make_worker(timeout=timedelta(seconds=0.3))):
        wait_until(lambda: result.refresh() or ", in fetch" in str(result.errors))
    assert "ran longer" in result.errors[-1].traceback


OFFLOADING_TASK = """
import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from pgbaton.django.tasks import task

executor, gate, effects = ThreadPoolExecutor(), threading.Event(), []

def write():
    effects.append("begun")
    gate.wait(60)
    effects.append("ended")

@task
async def export():
    if effects:
        effects.append("retry")
    else:
        await asyncio.get_running_loop().run_in_executor(executor, write)
"""


def test_an_async_task_is_retried_only_after_its_thread(shop, tmp_path, monkeypatch, caplog):
    from pgbaton.django._worker import make_worker

    monkeypatch.setattr("pgbaton._runtime.timing.HUNG_AFTER", 0.05)
    (tmp_path / "offloading_tasks.py").write_text(OFFLOADING_TASK)
    monkeypatch.syspath_prepend(tmp_path)
    tasks, client = importlib.import_module("offloading_tasks"), Client(connection=shop)
    job_id = int(tasks.export.enqueue().id)
    with tasks.executor, running(make_worker(timeout=timedelta(seconds=0.5))):
        wait_until(lambda: "has a hung handler" in caplog.text or "failed, attempt" in caplog.text)
        state = client.get_job(job_id).state
        tasks.gate.set()
        wait_until(lambda: "failed, attempt" in caplog.text)
    assert state == "active"
    assert tasks.effects[:2] == ["begun", "ended"]


CARELESS_TASKS = """
import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pgbaton.django.tasks import task

executor, effects = ThreadPoolExecutor(), []

def write(loop, timeout):
    loop.call_soon_threadsafe(timeout.reschedule, 0)
    time.sleep(0.5)
    effects.append("written")

@task(max_attempts=1)
async def swallow():
    with suppress(asyncio.CancelledError):
        await asyncio.sleep(60)

@task(max_attempts=1, singleton_key=lambda: "a")
async def give_up():
    loop = asyncio.get_running_loop()
    async with asyncio.timeout(None) as timeout:
        await loop.run_in_executor(executor, write, loop, timeout)
"""


@pytest.mark.parametrize(("name", "effects"), [("swallow", []), ("give_up", ["written"])])
def test_an_async_task_hides_no_timeout_and_no_thread(shop, tmp_path, monkeypatch, name, effects):
    from pgbaton.django._worker import make_worker

    (tmp_path / f"{name}_tasks.py").write_text(CARELESS_TASKS)
    monkeypatch.syspath_prepend(tmp_path)
    tasks, client = importlib.import_module(f"{name}_tasks"), Client(connection=shop)
    job_id = int(getattr(tasks, name).enqueue().id)
    timeout = timedelta(seconds=0.3 if name == "swallow" else 60)
    with tasks.executor, running(make_worker(timeout=timeout)):
        wait_until(lambda: client.get_job(job_id).state in ("failed", "completed"))
        assert (client.get_job(job_id).state, tasks.effects) == ("failed", effects)
