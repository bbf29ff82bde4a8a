"""A task that leaves a transaction open fails, and later tasks on its thread keep their writes."""

import pytest

from pgbaton import Client, Worker

WAYS = ["begin", "autocommit", "atomic", "aborted"]


@pytest.fixture
def kept(shop, monkeypatch):
    """Returns the committed notes. Connections outlive their tasks."""
    from django.db import connections

    monkeypatch.setitem(connections.settings["default"], "CONN_MAX_AGE", 600)
    return lambda: [note for (note,) in shop.execute("select note from shop_order order by id")]


@pytest.fixture
def finished(site):
    from django.tasks.signals import task_finished

    def note(task_result, **_):
        sent.setdefault(task_result.id, []).append(task_result.status)

    sent = {}
    task_finished.connect(note)
    yield sent
    task_finished.disconnect(note)


def run_in_one_thread():
    from pgbaton.django.worker import make_worker

    return make_worker(capacity=1, maintenance=False).run(burst=True)


@pytest.mark.parametrize("kind", ["in_thread", "in_coroutine"])
def test_a_task_that_returns_in_a_transaction_fails_at_once(kept, finished, kind):
    from shop import careless

    results = [getattr(careless, kind).enqueue(how) for how in WAYS]
    careless.write.enqueue("next")
    counts = run_in_one_thread()
    assert (counts.failed, counts.completed, kept()) == (len(WAYS), 1, ["next"])
    for result in results:
        result.refresh()
        assert (result.status, result.attempts, finished[result.id]) == ("FAILED", 1, ["FAILED"])
        assert "open transaction" in result.errors[0].traceback


@pytest.mark.parametrize("how", WAYS[:3])
def test_a_task_that_raises_in_a_transaction_keeps_its_error(kept, how):
    from shop import careless

    result = careless.in_thread.using(priority=20).enqueue(how, raises=True)
    careless.write.enqueue("next")
    run_in_one_thread()
    result.refresh()
    assert (result.status, result.errors[0].exception_class) == ("READY", KeyError)
    assert kept() == ["next"]


def test_a_handler_under_close_connections_fails_too(kept, site):
    from shop.careless import leave_open

    from pgbaton.django import close_connections

    worker = Worker(site, capacity=1, maintenance=False)
    worker.around(close_connections)
    worker.handler("default")(lambda job: leave_open(job.payload))
    with Client(site) as client:
        client.enqueue_jobs("default", [{"payload": how} for how in WAYS])
    assert (worker.run(burst=True).failed, kept()) == (len(WAYS), [])


def test_a_failure_hook_that_leaves_a_transaction_harms_no_task(kept, site):
    from django.db import connection
    from shop.careless import write

    from pgbaton.django import close_connections

    connection.cursor().execute("begin")
    hook = close_connections(None)
    next(hook)
    write.call("next")
    assert (next(hook, None), kept()) == (None, ["next"])


def test_without_autocommit_only_uncommitted_writes_fail(kept, monkeypatch):
    from django.db import connections
    from shop.careless import read, write

    results = [read.enqueue(), write.enqueue("lost"), write.enqueue("committed", commits=True)]
    monkeypatch.setitem(connections.settings["default"], "AUTOCOMMIT", False)
    run_in_one_thread()
    monkeypatch.setitem(connections.settings["default"], "AUTOCOMMIT", True)
    for result in results:
        result.refresh()
    assert [result.status for result in results] == ["SUCCESSFUL", "FAILED", "SUCCESSFUL"]
    assert kept() == ["committed"]
