"""The max_attempts of a Django task holds however its job was enqueued."""

import importlib
import sys
from datetime import timedelta

import pytest

from pgbaton import Client, Retry

CALL = {"args": [], "kwargs": {}}
SOURCE = """
from pgbaton import current_job
from pgbaton.django.tasks import task

starts, stop = [], None

@task(max_attempts=2)
def pay():
    starts.append(current_job().id)
    raise TimeoutError

@task(max_attempts=1)
def interrupted():
    starts.append(current_job().id)
    stop()
    while not current_job().worker_stopping:
        pass

@task
def unlimited():
    starts.append(current_job().id)
    raise TimeoutError
"""


@pytest.fixture
def client(shop, tmp_path, monkeypatch):
    """The module `payouts` can be imported."""
    (tmp_path / "payouts.py").write_text(SOURCE)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr("pgbaton.django._options.LIMITED", limited := set())
    monkeypatch.setattr("pgbaton.django._worker.LIMITED", limited)
    yield Client(connection=shop)
    sys.modules.pop("payouts", None)


def retrying_at_once():
    from pgbaton.django.worker import make_worker

    return make_worker(rules={TimeoutError: Retry(after=timedelta(0))}, maintenance=False)


@pytest.mark.parametrize("is_imported", [True, False])
def test_a_job_that_was_enqueued_by_name_gets_the_limit_of_its_task(client, is_imported):
    if is_imported:
        importlib.import_module("payouts")
    by_name = client.enqueue_job("default", CALL, job_type="payouts.pay")
    own = client.enqueue_job("default", CALL, job_type="payouts.pay", max_attempts=3)
    assert retrying_at_once().run(burst=True).failed == 2
    assert sorted(sys.modules["payouts"].starts) == [by_name] * 2 + [own] * 3


def test_the_limit_of_one_enqueue_is_not_the_limit_of_its_task(client):
    payouts = importlib.import_module("payouts")
    once = int(payouts.unlimited.using(max_attempts=1).enqueue().id)
    by_name = client.enqueue_job("default", CALL, job_type="payouts.unlimited")
    retrying_at_once().run(burst=True)
    assert sorted(payouts.starts) == [once] + [by_name] * 20


def test_an_interrupted_last_attempt_fails(client):
    payouts, worker = importlib.import_module("payouts"), retrying_at_once()
    payouts.stop = worker.stop
    result = payouts.interrupted.enqueue()
    worker.run(burst=True)
    retrying_at_once().run(burst=True)
    result.refresh()
    assert (result.status, len(payouts.starts)) == ("FAILED", 1)
