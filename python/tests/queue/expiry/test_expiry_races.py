"""Expiry waits for no open transaction, and catches up when that ends."""

import pytest
from calls import run_all, state

pytestmark = pytest.mark.slow

MAINTAIN = "select pgbaton.run_maintenance() -> 'deadlines_missed'"


def test_a_key_goes_on_with_the_job_of_an_open_producer(fifo, open_session, clock, sound):
    head = fifo.enqueue("q", "k", expires_in="1 second")
    producer = open_session()
    producer.begin()
    behind = producer.enqueue("q", "k")
    clock.advance("1 second")
    fifo.never_waits()
    assert fifo.claim("q") == {}
    assert state(fifo, head) == "unscheduled"
    producer.commit()
    assert run_all(fifo) == [behind]
    sound()


@pytest.mark.parametrize(("end", "expired"), [("commit", 0), ("rollback", 1)])
def test_maintenance_leaves_the_job_of_an_open_claim(fifo, open_session, clock, end, expired):
    job = fifo.enqueue("q", "k", expires_in="1 second")
    worker = open_session()
    worker.begin()
    assert list(worker.claim("q")) == [job]
    clock.advance("1 second")
    assert fifo.one(MAINTAIN) == 0
    worker.end(end)
    clock.advance("1 second")
    assert fifo.one(MAINTAIN) == expired


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_job_completes_while_its_successor_expires(fifo, open_session, clock, sound, end):
    *_, last = (fifo.enqueue("q", "k", expires_in=each) for each in (None, "1 second", None))
    running = fifo.claim("q")
    clock.advance("1 second")
    maintenance = open_session()
    maintenance.begin()
    assert maintenance.one(MAINTAIN) == 1
    fifo.never_waits()
    assert fifo.complete(running) == ["ok"]
    maintenance.end(end)
    assert run_all(fifo) == [last]
    assert fifo.one("select expired from pgbaton.job_totals('q')") == 1
    sound()
