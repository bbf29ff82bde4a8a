"""A worker warns once of keys that order nothing, and of too few slots."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace as Stub

import pytest

from pgbaton import Worker, task
from pgbaton._runtime import advice


def events(caplog, name):
    return [r.getMessage() for r in caplog.records if r.__dict__.get("pgbaton_event") == name]


def test_keys_without_effect_get_a_warning(dsn, client, caplog):
    client.create_queue("labels")
    client.set_setting("key_warning", "off", "labels")
    client.create_queue("short", "short")
    client.create_queue("keyless")
    worker = Worker(f"{dsn} options='-c role=pgbaton_worker'", capacity=2)
    for queue in ("mail", "orders", "labels", "short", "keyless"):
        key = None if queue == "keyless" else lambda n: n
        notify = task(queue, "notify", key=key)(lambda n: None)
        worker.add(notify)
        for n in range(3):
            notify.enqueue(client, n)
    assert worker.run(burst=True).completed == 15
    [said] = events(caplog, "ignored keys")
    assert "queue mail ignores keys" in said
    assert "`pgbaton queue update --fifo mail`" in said


def warnings_after(monkeypatch, growth=0.5, cpu=0.0, call=0.01, jobs=4, kind="thread", own=()):
    """A minute with a claim for four slots each second, on a clock of its own."""
    said, now = [], 0
    monkeypatch.setattr(advice, "time", Stub(monotonic=lambda: now, process_time=lambda: cpu * now))
    context = Stub(
        settings=Stub(capacity=4, queue_capacity=own),
        handlers=Stub(of_queue=lambda queue: [Stub(kind=kind)]),
        log=Stub(worker=lambda level, event, message: said.append(message)),
    )
    watch, start = advice.CapacityAdvice(context, ["mail"]), datetime(2030, 1, 1, tzinfo=UTC)
    for now in range(60):
        job = Stub(created_at=start, run_at=None, claimed_at=start + timedelta(0, growth * now))
        watch.note_claim(Stub(jobs=[job] * jobs, key_batches=[[job]] * jobs), 4, now - call)
    return said


def test_waiting_handlers_and_a_growing_backlog(monkeypatch):
    [said] = warnings_after(monkeypatch)
    assert "all its 4 slots" in said
    assert "Raise capacity" in said
    [said] = warnings_after(monkeypatch, own={"mail": 4})
    assert "Raise queue_capacity" in said


@pytest.mark.parametrize(
    "case", [{"growth": 0}, {"cpu": 0.9}, {"call": 0.9}, {"jobs": 3}, {"kind": "process"}], ids=str
)
def test_no_advice_where_more_slots_may_not_help(monkeypatch, case):
    assert warnings_after(monkeypatch, **case) == []


def test_a_worker_gives_the_advice(dsn, client, caplog, monkeypatch):
    for name, value in {"PERIOD": 1e-6, "MIN_GROWTH": 0, "MAX_IDLE": 2, "MAX_CPU": 1e9}.items():
        monkeypatch.setattr(advice, name, value)
    client.enqueue_batch("mail", range(6))
    worker = Worker(dsn, capacity=1)
    worker.handler("mail")(lambda job: None)
    worker.run(burst=True)
    assert len(events(caplog, "at capacity")) == 1
