"""A worker warns once of too few slots and of busy keys."""

import asyncio
import time
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace as Stub

import pytest

from pgbaton import Worker
from pgbaton._runtime.claiming import advice


def events(caplog, name):
    return [r.getMessage() for r in caplog.records if r.__dict__.get("pgbaton_event") == name]


def warnings_after(
    monkeypatch,
    growth=0.5,
    cpu=0.0,
    call=0.01,
    jobs=4,
    kind="thread",
    own=(),
    handler=0.99,
    long_jobs=0,
    next_key="b",
):
    """A minute with a claim for four slots each second, on a clock of its own."""
    said, now = [], 0
    monkeypatch.setattr(advice, "time", Stub(monotonic=lambda: now, process_time=lambda: cpu * now))
    context = Stub(
        settings=Stub(capacity=4, queue_capacity=own),
        slots=Stub(occupied=[Stub(started_at=-5)] * long_jobs, is_shared=lambda slot: False),
        handlers=Stub(of_queue=lambda queue: [Stub(kind=kind)]),
        log=Stub(worker=lambda level, event, message: said.append(message)),
    )
    watch, start = advice.CapacityAdvice(context, ["mail"]), datetime(2030, 1, 1, tzinfo=UTC)
    for now in range(60):
        job = Stub(created_at=start, run_at=None, claimed_at=start + timedelta(0, growth * now))
        watch.note_ended([Stub(seconds=handler, job=Stub(queue="mail", singleton_key="a"))] * jobs)
        job.queue, job.singleton_key = "mail", next_key
        exchange = Stub(jobs=[job] * jobs, key_batches=[[job]] * jobs, exclusive={1})
        watch.note_claim(exchange, 4 - long_jobs, now - call)
    return said


def test_waiting_handlers_and_a_growing_backlog(monkeypatch):
    [said] = warnings_after(monkeypatch)
    assert "all its 4 slots" in said
    assert "Raise capacity" in said
    [said] = warnings_after(monkeypatch, own={"mail": 4})
    assert "Raise queue_capacity" in said


@pytest.mark.parametrize(
    "case",
    [
        {"growth": 0},
        {"cpu": 0.9},
        {"call": 0.9},
        {"jobs": 3},
        {"kind": "process"},
        {"handler": 0.01},
        {"next_key": "a"},
    ],
    ids=str,
)
def test_no_advice_where_more_slots_may_not_help(monkeypatch, case):
    assert warnings_after(monkeypatch, **case) == []


def test_handlers_that_still_run_count_as_busy(monkeypatch):
    assert len(warnings_after(monkeypatch, jobs=2, long_jobs=2)) == 1


def test_a_worker_gives_the_advice(dsn, client, caplog, monkeypatch):
    for name, value in {"PERIOD": 1e-6, "MIN_GROWTH": 0, "MAX_IDLE": 2, "MAX_CPU": 1e9}.items():
        monkeypatch.setattr(advice, name, value)
    client.enqueue_batch("mail", range(6))
    worker = Worker(dsn, capacity=1)
    worker.handler("mail")(lambda job: None)
    worker.run(burst=True)
    assert len(events(caplog, "at capacity")) == 1


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["thread", "async", "list"])
def test_the_time_of_each_kind_of_handler_counts(dsn, client, monkeypatch, kind):
    async def wait(job):
        await asyncio.sleep(0.02)

    runs = []
    monkeypatch.setattr(advice.CapacityAdvice, "note_ended", lambda _, ended: runs.extend(ended))
    client.enqueue_job("mail")
    worker = Worker(dsn)
    register = worker.batch_handler if kind == "list" else worker.handler
    register("mail")(wait if kind == "async" else lambda job: time.sleep(0.02))
    worker.run(burst=True)
    [run] = runs
    assert run.seconds > 0.01


def key_warnings(monkeypatch, handler=0.1, call=0.8, wait=5, keys="a", free=4, size=1, fifo=True):
    """A minute with a claim each second, which reports a job of key a and gets these keys."""
    said, now, start = [], 0, datetime(2030, 1, 1, tzinfo=UTC)
    monkeypatch.setattr(advice, "time", Stub(monotonic=lambda: now))
    context = Stub(
        settings=Stub(key_batch_size=size),
        slots=Stub(is_idle=True),
        log=Stub(worker=lambda level, event, message: said.append(message)),
    )
    times = {"created_at": start, "run_at": None, "claimed_at": start + timedelta(0, wait)}
    jobs = [Stub(id=key, queue="orders", singleton_key=key, **times) for key in keys]
    ended = [Stub(job=Stub(queue="orders", singleton_key="a"), seconds=handler)]
    watch = advice.BusyKeyAdvice(context)
    for now in range(60):
        watch.note_claim(ended, Stub(jobs=jobs, exclusive=set(keys * fifo)), free, now - call)
        watch.note_claim([], Stub(jobs=[], exclusive=set()), 3, now)  # a poll for the spare slots
    return said


@pytest.mark.parametrize("case", [{}, {"keys": "ba"}, {"free": 1}], ids=str)
def test_busy_keys_are_named_once_with_the_remedy_and_its_price(monkeypatch, case):
    [said] = key_warnings(monkeypatch, **case)
    assert "busy keys of queue orders" in said
    assert "key_batch_size" in said
    assert "a crash may then repeat" in said


@pytest.mark.parametrize(
    "case",
    [
        {"handler": 0.9},
        {"call": 0.2},
        {"wait": 0},
        {"keys": "b"},
        {"keys": "abcd"},
        {"size": 9},
        {"fifo": False},
    ],
    ids=str,
)
def test_no_advice_where_key_batches_would_not_help(monkeypatch, case):
    assert key_warnings(monkeypatch, **case) == []


def test_a_worker_names_its_busy_key(dsn, client, caplog, monkeypatch):
    monkeypatch.setattr(advice, "PERIOD", 1e-6)
    monkeypatch.setattr(advice, "MIN_WAIT", 0)
    client.enqueue_batch("orders", range(20), ["k"] * 20)
    worker = Worker(dsn)
    worker.handler("orders")(lambda job: None)
    worker.run(burst=True)
    assert len(events(caplog, "busy keys")) == 1
    assert events(caplog, "at capacity") == []


def test_advice_about_the_load_is_repeated_after_a_while(monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.WARNING_INTERVAL", 30)
    assert len(warnings_after(monkeypatch)) == len(key_warnings(monkeypatch)) == 2
