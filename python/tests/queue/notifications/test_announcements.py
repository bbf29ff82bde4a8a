"""A single job is announced with its lane to the workers that have passed a filter_id."""

import re
from pathlib import Path

import pytest
from internals import sleeper_states
from psycopg import sql
from sessions import Clock

README = Path(__file__).parents[4] / "functions/internal/core/notify/README.md"
WANTED = '[{"queue": "q"}, {"queue": "limited"}]'


class Workers:
    """Idle workers, whose channels one session listens on. None of them calls by itself."""

    def __init__(self, session, clock):
        self.session, self.clock, self.names = session, clock, {}

    def wait(self, name, filter_id=1):
        [(channel, wait)] = self.session.rows(
            "select * from pgbaton.wait_for_subscriptions("
            "%s, %s, take_turns => true, filter_id => %s::bigint)",
            *(name, WANTED, filter_id),
        )
        self.session.conn.execute(sql.SQL("listen {}").format(sql.Identifier(channel)))
        self.names[channel] = name
        self.clock.advance("1 millisecond")
        return wait.total_seconds()

    def register(self, names, filter_id=1):
        for name in names * 2:
            self.wait(name, filter_id)

    def heard(self):
        self.session.conn.execute("select 1")
        notes = self.session.conn.notifies(timeout=0)
        return {self.names[note.channel]: note.payload for note in notes}

    def claim(self, name, session=None):
        """The jobs with their tokens, and the wait's reason; None if it must call again."""
        *claimed, (_, _, reason) = (session or self.session).rows(
            "select id, lease_token, headers ->> 'wait_reason'"
            " from pgbaton.claim_announced(%s, 1, '{1}')",
            name,
        )
        self.clock.advance("1 millisecond")
        return {job: token for job, token, _ in claimed}, reason


@pytest.fixture
def clock(db):
    with Clock(db.conn) as clock:
        yield clock


@pytest.fixture(params=["standard", "fifo"])
def workers(request, db, open_session, clock, sound):
    """The queue q has the lane 1. The workers also serve a queue with a limit."""
    db.rows("alter sequence pgbaton.lane_id_seq restart")
    db.rows("select pgbaton.create_queue('q', %s)", request.param)
    db.take_keys_as_labels()
    db.rows("select pgbaton.create_queue('limited'), pgbaton.set_queue_limits('limited', 5)")
    db.enqueue("q", "first")
    db.complete(db.claim("q"))
    yield Workers(open_session(), clock)
    sound()


def test_the_timeline_of_the_readme(db, workers):
    rows = re.findall(r"^\| \d+ \|(.*)\|$", README.read_text("utf-8"), re.MULTILINE)
    held = {}
    steps = {
        "`wait_for_subscriptions`": workers.wait,
        "`enqueue_job`": lambda _: db.enqueue("q", "k"),
        "`claim_announced`": lambda name: held.update(workers.claim(name)[0]),
        "`complete_announced`": lambda _: db.rows(
            "select pgbaton.complete_announced(%s, %s)", *held.popitem()
        ),
    }
    assert len(rows) > 6
    for row in rows:
        who, call, a, b, notified, _ = (cell.strip() for cell in row.split("|"))
        steps[call](who)
        states = sleeper_states(db.conn)
        assert (states.get("A", "none"), states.get("B", "none")) == (a, b), row
        assert workers.heard() == dict(re.findall(r"(\w): `(.*?)`", notified)), row
    assert db.rows("select distinct state::text from pgbaton.jobs") == [("completed",)]


def test_workers_take_turns_and_stay_registered(db, workers):
    workers.register("abc")
    for n, name in enumerate("abcabc"):
        job = db.enqueue("q", str(n))
        heard = workers.heard()
        assert heard[name] == "0:1"
        assert sorted(heard.values()) == ["0:1", "100:1", "400:1"]
        assert list(workers.claim(name)[0]) == [job]


def test_a_worker_without_a_filter_id_gets_the_payloads_that_it_knows(db, workers):
    workers.register("a", filter_id=None)
    workers.register("b")
    workers.register("c", filter_id=None)
    db.enqueue("q", "1")
    assert workers.heard() == {"a": "", "b": "400:1", "c": "100"}
    db.enqueue("q", "2")
    assert workers.heard() == {"b": "0:1", "c": "100"}


@pytest.mark.parametrize("gap", ["10 milliseconds", "1 second"])
def test_a_dead_worker_delays_one_job(db, workers, clock, gap):
    workers.register("dab")
    db.enqueue("q", "first")
    assert workers.heard()["d"] == "0:1"
    for n in range(6):
        clock.advance(gap)
        db.enqueue("q", str(n))
        heard = workers.heard()
        [woken] = [name for name in "ab" if heard[name] in ("", "0:1")]
        if heard[woken]:
            assert workers.claim(woken)[0]
        else:
            assert db.claim("q")
            workers.register(woken)
    assert sleeper_states(db.conn)["d"] == ("woken" if gap == "1 second" else "announced")


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_open_producers_choose_different_workers_without_waiting(db, workers, open_session, end):
    workers.register("ab")
    other = open_session()
    other.never_waits()
    db.begin()
    db.enqueue("q", "1")
    other.enqueue("q", "2")
    assert workers.heard() == {"a": "100:1", "b": "0:1"}
    db.end(end)
    assert workers.heard() == ({"a": "0:1", "b": "100:1"} if end == "commit" else {})


def test_a_transaction_with_many_jobs_ends_the_registrations(db, workers):
    """So its later enqueues have nobody to notify."""
    workers.register("ab")
    db.begin()
    for n in range(3):
        db.enqueue("q", str(n))
    db.commit()
    assert workers.heard() == {"a": "", "b": ""}
    assert sleeper_states(db.conn) == {"a": "woken", "b": "woken"}


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_standby_comes_back_for_a_job_that_is_being_claimed(db, workers, open_session, end):
    workers.register("ab")
    job = db.enqueue("q", "k")
    workers.session.never_waits()
    db.begin()
    assert list(workers.claim("a", db)[0]) == [job]
    assert workers.claim("b") == ({}, "busy")
    db.end(end)
    jobs, reason = workers.claim("b")
    assert (list(jobs), reason) == ([job] if end == "rollback" else [], "idle")


def test_a_job_under_the_limit_of_a_queue_is_announced(db, workers):
    workers.register("ab")
    db.enqueue("limited")
    assert workers.heard() == {"a": "0:2", "b": "100:2"}


@pytest.mark.parametrize(
    "limit", ["key_limit => 2", "key_rate_count => 9, key_rate_interval => '1 s'"]
)
def test_a_job_under_the_limit_of_a_key_is_not_announced(db, workers, limit):
    db.rows("select pgbaton.update_queue('limited', policy => 'singleton')")
    db.rows(f"select pgbaton.set_queue_limits('limited', {limit})")
    workers.register("ab")
    db.enqueue("limited", "k")
    assert workers.heard() == {"a": "", "b": "100"}


@pytest.mark.parametrize("names", ["a", "ab"])
def test_a_job_that_comes_before_any_answer_is_announced_to_all(db, workers, names):
    workers.register(names)
    jobs = [db.enqueue("q", name) for name in names]
    workers.heard()
    jobs.append(db.enqueue("q", "last"))
    assert workers.heard() == dict.fromkeys(names, "0:1")
    claimed, reason = workers.claim("a")
    assert (list(claimed), reason) == (jobs, "idle")


@pytest.mark.parametrize(("gap", "payload"), [("199 ms", "0:1"), ("201 ms", "")])
def test_a_worker_that_does_not_answer_in_time_is_woken(db, workers, clock, gap, payload):
    workers.register("a")
    db.enqueue("q", "1")
    workers.heard()
    clock.advance(gap)
    db.enqueue("q", "2")
    assert workers.heard() == {"a": payload}


def test_a_job_is_announced_to_a_worker_that_an_open_producer_has_chosen(db, workers, open_session):
    workers.register("a")
    other = open_session()
    other.never_waits()
    db.begin()
    db.enqueue("q", "1")
    job = other.enqueue("q", "2")
    assert workers.heard() == {"a": "0:1"}
    assert list(workers.claim("a")[0]) == [job]
    db.commit()
    assert workers.heard() == {"a": "0:1"}


def test_nothing_is_announced_after_a_skipped_notification(db, workers, open_session):
    workers.register("ab")
    silent = open_session()
    silent.rows("set pgbaton.notify = off")
    silent.enqueue("q", "1")
    db.enqueue("q", "2")
    assert workers.heard() == {"a": "", "b": "100"}


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
def test_a_claim_above_read_committed_is_left_to_the_general_call(db, workers, level):
    workers.register("a")
    db.enqueue("q", "k")
    db.begin(level)
    assert workers.claim("a", db) == ({}, None)
    db.commit()


@pytest.mark.parametrize("level", ["read committed", "repeatable read", "serializable"])
@pytest.mark.parametrize("kind", ["single", "batch", "delayed"])
def test_an_urgent_job_whose_producer_missed_the_worker_is_not_passed_over(
    db, workers, open_session, clock, level, kind
):
    add = {
        "single": "enqueue_job('q', singleton_key => 'urgent', priority => 200)",
        "batch": "enqueue_batch('q', '{1}', '{urgent}', priority => 200)",
        "delayed": "enqueue_job('q', singleton_key => 'urgent', priority => 200, delay => '1 ms')",
    }[kind]
    producer = open_session()
    producer.begin_with_snapshot(level)
    if level != "read committed":  # such a producer escapes even a settled registration
        workers.register("a")
    producer.rows(f"select pgbaton.{add}")
    if level == "read committed":
        workers.register("a")
    producer.commit()
    clock.advance("10 milliseconds")
    db.enqueue("q", "later")
    assert workers.heard() == {"a": "0:1"}
    jobs, reason = workers.claim("a")
    assert (len(jobs), reason) in ((2, "idle"), (0, None)), "both jobs, or the general call"


@pytest.mark.parametrize("wanted", [WANTED, None], ids=["named queues", "all queues"])
def test_a_grant_that_restricts_the_worker_applies_before_it_is_woken(db, workers, wanted):
    db.rows("""do $$ begin
        create role test_announcements in role pgbaton_worker;
    exception when duplicate_object then null; end $$""")
    workers.session.rows("set role test_announcements")
    register = "select pgbaton.wait_for_subscriptions('a', %s, take_turns => true, filter_id => 1)"
    for _ in range(2):
        workers.session.rows(register, wanted)
    db.enqueue("q", "k")
    db.begin()
    db.rows("set local pgbaton.notify = off")  # so that its row stays
    db.rows("select pgbaton.grant_queue('test_announcements', 'limited', 'work')")
    db.commit()
    assert workers.claim("a") == ({}, None)


def test_a_job_behind_the_watermark_is_left_to_the_general_call(db, workers):
    job = db.enqueue("q", "k")
    [token] = db.claim("q").values()
    for n in range(3):
        db.rows("select setval('pgbaton.position_seq', 50000 * (%s + 1))", n)
        workers.clock.advance("1 second")
        db.enqueue("q", str(n))
        db.complete(db.claim("q"))
    assert db.one("select value > 50000 from pgbaton._newest_watermark('lane', 1)")
    workers.register("a")
    db.begin()
    db.rows("set local pgbaton.notify = off")  # so that its row stays
    db.rows("select pgbaton.release_jobs(array[%s::bigint], %s)", job, token)
    db.commit()
    db.rows("alter sequence pgbaton.skipped_notify_seq restart")
    later = db.enqueue("q", "later")
    assert workers.heard() == {"a": "0:1"}
    assert workers.claim("a") == ({}, None)
    assert list(db.claim("q")) == [job, later]


@pytest.mark.parametrize("count", [9, 10])
def test_a_slot_stays_free_although_the_jobs_were_once_locked(db, workers, count):
    workers.register("a")
    added = [db.enqueue("q", str(n)) for n in range(count)]
    db.begin()
    assert list(db.claim("q")) == added
    db.rollback()
    jobs, _ = workers.claim("a")
    assert list(jobs) == (added if count < 10 else [])


def test_a_lane_is_announced_again_once_its_released_job_is_gone(db, workers):
    job = db.enqueue("q", "k")
    db.rows("select pgbaton.release_jobs(array[%s::bigint], %s)", job, db.claim("q")[job])
    db.complete(db.claim("q"))
    workers.register("a")
    job = db.enqueue("q", "k")
    jobs, reason = workers.claim("a")
    assert (list(jobs), reason) == ([job], "idle")
