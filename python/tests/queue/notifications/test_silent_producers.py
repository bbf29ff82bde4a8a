"""While a producer is open whose keyed job will notify nobody, one idle worker checks often."""

import pytest
from psycopg import sql

FIRST, USUAL, LONG = 0.004, 0.2, 30
PRODUCERS = {
    "plain": "enqueue_job('q', singleton_key => 'k')",
    "with options": "enqueue_job('q', singleton_key => 'k', max_attempts => 3)",
    "batch": "enqueue_batch('q', '{1}', '{k}')",
    "tenant": "enqueue_job('q', singleton_key => 'k', tags => '{tenant:a}')",
}


class Workers:
    def __init__(self, session, clock):
        self.session, self.clock, self.names = session, clock, {}

    def wait(self, name="a"):
        [(channel, wait)] = self.session.rows(
            "select * from pgbaton.wait_for_jobs(%s, '{q}', take_turns => true)", name
        )
        self.session.conn.execute(sql.SQL("listen {}").format(sql.Identifier(channel)))
        self.names[channel] = name
        return wait.total_seconds()

    def waits(self, seconds, name="a"):
        """Its sleeps during this time."""
        waits = []
        while sum(waits) < seconds:
            waits.append(self.wait(name))
            self.clock.advance(f"{waits[-1]:f} s")
        return waits

    def settle(self, names):
        for name in names * 2:
            self.wait(name)
            self.clock.advance("1 millisecond")

    def heard(self):
        self.session.conn.execute("select 1")
        notes = self.session.conn.notifies(timeout=0)
        return {self.names[note.channel]: note.payload for note in notes}


@pytest.fixture(params=["fifo", "singleton"])
def workers(request, db, open_session, clock, sound):
    db.rows("select pgbaton.create_queue('q', %s)", request.param)
    yield Workers(open_session(), clock)
    sound()


@pytest.fixture
def producer(open_session, workers):
    session = open_session()
    yield session
    session.rollback()


def run_dry(db, producer, call="plain", level="read committed"):
    """The key's job ends while the producer of the next one is open."""
    db.enqueue("q", "k")
    running = db.claim("q")
    producer.begin(level)
    producer.rows(f"select pgbaton.{PRODUCERS[call]}")
    db.complete(running)


@pytest.mark.parametrize("call", PRODUCERS)
@pytest.mark.parametrize("level", ["read committed", "repeatable read"])
@pytest.mark.parametrize("open_for", [0.001, 0.02, 0.5])
def test_the_wait_is_a_fifth_of_the_time_since_the_key_ran_dry(
    db, workers, producer, call, level, open_for
):
    if call == "tenant":
        db.rows("select pgbaton.set_tenant_mode('q')")
    run_dry(db, producer, call, level)
    assert max(workers.waits(open_for)) <= max(FIRST, open_for / 5)
    producer.commit()
    assert workers.wait() == 0
    assert len(db.claim("q")) == 1


@pytest.mark.parametrize("call", PRODUCERS)
def test_so_is_that_for_a_job_that_found_no_worker(workers, producer, call):
    producer.rows("select pgbaton.set_tenant_mode('q', false)")
    producer.begin()
    producer.rows(f"select pgbaton.{PRODUCERS[call]}")
    assert workers.waits(0.019) == [FIRST] * 5
    producer.commit()
    assert workers.wait() == 0


def test_a_producer_that_stays_open_costs_few_more_checks(db, workers, producer):
    run_dry(db, producer)
    assert len(workers.waits(1)) < 30
    assert set(workers.waits(2)) == {USUAL}


def test_a_key_that_runs_dry_beside_an_import_costs_one(db, workers, producer, clock):
    db.enqueue("q", "k")
    running = db.claim("q")
    producer.begin()
    producer.enqueue("q", "k")
    clock.advance("2 seconds")
    db.complete(running)
    assert workers.waits(0.5) == [FIRST, USUAL, USUAL, USUAL]


def test_an_idle_worker_settles_in_two_calls(workers):
    assert workers.waits(1) == [FIRST, LONG]


def test_the_producers_of_other_queues_cost_nothing(db, workers, producer):
    db.rows("select pgbaton.create_fifo_queue('theirs')")
    producer.begin()
    producer.enqueue("theirs", "k")
    assert workers.waits(0.3) == [FIRST, USUAL, USUAL]


def test_a_producer_that_will_notify_costs_nothing(workers, producer):
    workers.settle("b")
    producer.begin()
    producer.enqueue("q", "k")
    assert workers.waits(0.3) == [USUAL, USUAL]


def test_nobody_is_woken_for_a_key_that_cannot_be_decided(db, workers, producer):
    db.enqueue("q", "k")
    running = db.claim("q")
    workers.settle("ab")
    producer.begin()
    producer.enqueue("q", "k")
    before = db.one("select pgbaton.wake_ups()")
    db.complete(running)
    assert (workers.heard(), db.one("select pgbaton.wake_ups()")) == (
        {"a": "4", "b": "100"},
        before,
    )
    assert (workers.wait("a"), workers.wait("b")) == (FIRST, USUAL)


def test_only_the_last_worker_to_register_checks_often(db, workers, producer, clock):
    run_dry(db, producer)
    for name in "abc":
        assert workers.wait(name) == FIRST
        clock.advance("1 millisecond")
    assert [workers.wait(name) for name in "abc"] == [USUAL, USUAL, FIRST]


def test_a_commit_during_the_check_is_not_left_for_long(db, workers, producer, open_session):
    """The check has found the key undecided, and then waits to read the lanes."""
    run_dry(db, producer)
    workers.waits(0.005)
    blocker = open_session()
    blocker.begin()
    blocker.rows("select pg_advisory_xact_lock(1)")
    sound = db.one("select pg_get_functiondef('pgbaton._is_seen_by_all'::regproc)")
    pause = "\nbegin perform pg_advisory_xact_lock(1);\n"
    db.conn.execute(sound.replace("\nbegin\n", pause, 1).encode())
    try:
        check = workers.session.start(
            "select wait from pgbaton.wait_for_jobs('a', '{q}', take_turns => true)"
        ).until_blocked()
        producer.commit()
        blocker.commit()
        assert check.rows()[0][0].total_seconds() == FIRST
    finally:
        db.conn.execute(sound.encode())


def test_requests_for_a_key_that_stays_busy_cost_nothing(db, workers, producer):
    db.enqueue("q", "k")
    db.claim("q")
    producer.begin()
    producer.enqueue("q", "k")
    assert workers.waits(0.3) == [FIRST, USUAL, USUAL]


def test_a_producer_that_could_not_look_at_its_key_is_watched(db, workers, producer):
    """It leaves an event, which nobody sees before its commit."""
    db.enqueue("q", "k")
    running = db.claim("q")
    db.begin()
    db.complete(running)
    producer.begin()
    producer.enqueue("q", "k")
    db.commit()
    assert workers.waits(0.019) == [FIRST] * 5


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
@pytest.mark.parametrize("open_for", [0.5, 20])
def test_a_request_whose_snapshot_lacks_the_worker_is_waited_for(
    db, workers, producer, level, open_for
):
    producer.begin(level)
    producer.enqueue("q", "k")  # so it is known that such producers exist
    producer.commit()
    running = db.claim("q")
    producer.begin_with_snapshot(level)
    db.complete(running)
    waits = workers.waits(open_for)
    assert max(waits) <= max(USUAL, open_for / 5)
    assert len(waits) < 30
    producer.enqueue("q", "k")
    producer.commit()
    assert workers.wait() == 0
    db.complete(db.claim("q"))
    assert workers.waits(1)[-1] > 5, "it sleeps long again"


def test_the_report_that_leaves_a_key_dry_also_registers_its_worker(db, workers, producer):
    db.enqueue("q", "k")
    [(job, token)] = db.claim("q").items()
    producer.begin()
    producer.enqueue("q", "k")
    assert db.rows(
        "select extract(epoch from wait)::float8, headers from pgbaton.report_and_claim('[]', 'a',"
        " completed_ids => array[%s::bigint], completed_tokens => array[%s::bigint],"
        " max_wait => '30 s', filter_id => 1)",
        *(job, token),
    ) == [(FIRST, {"wait_reason": "busy", "registered": "true"})]
