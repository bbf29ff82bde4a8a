"""The short calls serve tenants and limited queues, and refuse wherever the order could matter."""

import json

import pytest
from psycopg import sql

LIMITS = {
    "queue": "set_queue_limits('q', max_running => %s)",
    "queue's rate": "set_queue_limits('q', rate_count => %s, rate_interval => '3 s')",
    "tenant": "set_tenant_limits('q', null, %s)",
    "tenant's rate": "set_tenant_limits('q', null, null, %s, '3 s')",
    "queue of tenants": "set_queue_limits('q', max_running => %s)",
}
REFUSED = {}, None


class Worker:
    """Registered for some job types, with a session of its own."""

    def __init__(self, session, name, job_types):
        self.session, self.name = session, name
        self.wanted = json.dumps([{"queue": "q", "job_type": one} for one in job_types])
        session.never_waits()
        self.register()

    def register(self):
        for _ in range(2):
            channel = self.session.one(
                "select channel from pgbaton.wait_for_subscriptions("
                "%s, %s, take_turns => true, filter_id => 1)",
                *(self.name, self.wanted),
            )
        self.session.conn.execute(sql.SQL("listen {}").format(sql.Identifier(channel)))

    def heard(self):
        self.session.conn.execute("select 1")
        return [note.payload for note in self.session.conn.notifies(timeout=0)]

    def lanes(self):
        """Raises if a payload names no lane, or is not one that every earlier worker can parse."""
        names = [payload.split(":")[1] for payload in self.heard()]
        assert names
        assert all(name.isdigit() for name in names)
        return [int(name) for name in names]

    def claim(self, lanes=None):
        """The jobs with their tokens, and the wait's reason; None if it must call again."""
        *claimed, (_, _, reason) = self.session.rows(
            "select id, lease_token, headers ->> 'wait_reason'"
            " from pgbaton.claim_announced(%s, 1, %s::integer[])",
            *(self.name, lanes or self.lanes()),
        )
        return {job: token for job, token, _ in claimed}, reason


class Queue:
    def __init__(self, db, scope, open_session):
        self.db, self.scope, self.open_session, self.jobs = db, scope, open_session, 0

    def limit(self, size):
        if size is not None:
            self.db.rows(f"select pgbaton.{LIMITS[self.scope]}", size)

    def worker(self, name="w", job_types="xy"):
        return Worker(self.open_session(), name, job_types)

    def add(self, job_type="x", tenant="a", session=None):
        self.jobs += 1
        tags = [f"tenant:{tenant}"] if "tenant" in self.scope else []
        return (session or self.db).enqueue("q", str(self.jobs), tags=tags, job_type=job_type)

    def add_silently(self, job_type):
        """As a job whose notification a worker has long since answered."""
        self.db.begin()
        self.db.rows("set local pgbaton.notify = off")
        job = self.add(job_type)
        self.db.commit()
        self.db.rows("alter sequence pgbaton.skipped_notify_seq restart")
        return job


@pytest.fixture(params=LIMITS)
def queue(request, db, open_session, clock, sound):
    policy = "fifo" if request.param in ("queue's rate", "tenant") else "standard"
    db.rows("select pgbaton.create_queue('q', %s, lease => '1 h')", policy)
    db.take_keys_as_labels()
    if "tenant" in request.param:
        db.rows("select pgbaton.set_tenant_mode('q')")
    queue = Queue(db, request.param, open_session)
    for job_type in "xy":
        queue.add(job_type)
        db.complete(db.claim("q"))
    db.never_waits()
    yield queue
    sound()


def test_jobs_are_announced_up_to_the_limit_and_no_further(queue, db, clock):
    queue.limit(2)
    worker, running = queue.worker(), {}
    for job_type in "xy":
        job = queue.add(job_type)
        jobs, reason = worker.claim()
        assert (list(jobs), reason) == ([job], "idle")
        running |= jobs
    last = queue.add()
    assert worker.claim() == REFUSED
    assert db.claim("q") == {}
    query = "select * from pgbaton.complete_announced(%s, %s)"
    assert db.rows(query, *running.popitem()) == [(True, True)]
    if "rate" in queue.scope:
        assert db.claim("q") == {}
        clock.advance("3 seconds")
    else:
        assert worker.heard(), "the freed slot wakes it"
    assert list(db.claim("q")) == [last]


@pytest.mark.parametrize("size", [2, 3])
@pytest.mark.parametrize("job_types", ["xxx", "xyx"])
def test_a_claim_takes_all_jobs_or_none(queue, db, size, job_types):
    queue.limit(size)
    worker = queue.worker()
    added = [queue.add(job_type) for job_type in job_types]
    jobs, reason = worker.claim()
    assert (sorted(jobs), reason) == ((added, "idle") if size == 3 else ([], None))
    queue.add()
    assert len(db.claim("q")) == size - len(jobs)


def test_a_job_that_has_waited_for_the_limit_is_not_passed_over(queue, db):
    queue.limit(1)
    worker = queue.worker()
    waiting = queue.add_silently("x")
    queue.add("y")
    assert worker.claim() == REFUSED
    assert list(db.claim("q")) == [waiting]


def test_the_last_slot_is_left_to_an_idle_worker_whose_job_is_first(queue):
    queue.limit(1)
    worker, other = queue.worker(job_types="y"), queue.worker("other", "x")
    first = queue.add("x")
    queue.add("y")
    assert worker.claim() == REFUSED
    query = "select id from pgbaton.claim_job_batch('other', '{q}', '{x}')"
    assert other.session.rows(query) == [(first,)]


@pytest.mark.parametrize("size", [1, 2])
@pytest.mark.parametrize("job_type", "xy")
def test_room_is_left_for_an_earlier_job_that_is_locked(queue, db, open_session, size, job_type):
    queue.limit(size)
    worker, locker = queue.worker(), open_session()
    first = queue.add(job_type)
    locker.begin()
    locker.rows("select from pgbaton.span where lo = %s for update", first)
    second = queue.add("y")
    jobs, reason = worker.claim()
    # A limited tenant with a job in another lane is always left to the general claim.
    has_room = size == 2 and not (queue.scope.startswith("tenant") and job_type == "x")
    assert (list(jobs), reason) == (([second], "busy") if has_room else ([], None))
    locker.rollback()
    assert first in db.claim("q")


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_two_open_claims_stay_within_the_limit(queue, db, end):
    queue.limit(1)
    one, two = queue.worker("one", "x"), queue.worker("two", "y")
    first = queue.add("x")
    lanes = one.lanes()
    one.session.begin()
    assert list(one.claim(lanes)[0]) == [first]
    queue.add("y")
    lanes = two.lanes()
    assert two.claim(lanes) == REFUSED
    one.session.end(end)
    assert two.claim(lanes) == REFUSED
    assert len(db.claim("q")) + (end == "commit") <= 1


@pytest.mark.parametrize("queue", ["queue", "queue's rate"], indirect=True)
def test_the_permit_of_an_open_general_claim_is_not_used_twice(queue, db, open_session):
    queue.limit(1)
    worker, other = queue.worker(job_types="y"), open_session()
    first = queue.add("x")
    other.begin()
    assert list(other.claim("q")) == [first]
    queue.add("y")
    assert worker.claim() == REFUSED
    other.commit()
    assert db.claim("q") == {}


def test_a_claim_does_not_wait_for_a_change_of_the_limit(queue, db):
    queue.limit(1)
    worker = queue.worker()
    job = queue.add()
    lanes = worker.lanes()
    db.begin()
    queue.limit(2)
    assert worker.claim(lanes) == REFUSED
    db.rollback()
    assert list(worker.claim(lanes)[0]) == [job]


@pytest.mark.parametrize("queue", ["tenant"], indirect=True)
class TestTenants:
    @pytest.mark.parametrize("limit", [None, 1])
    def test_jobs_of_several_tenants_leave_no_turn(self, queue, db, limit):
        queue.limit(limit)
        worker = queue.worker()
        added = [queue.add(tenant=tenant) for tenant in "abc"]
        jobs, reason = worker.claim()
        assert (list(jobs), reason) == (added, "idle")
        assert db.rows("select from pgbaton.turn") == []

    def test_a_paused_tenant_starts_nothing(self, queue, db):
        db.rows("select pgbaton.pause_tenant('q', 'a', '1 h')")
        worker = queue.worker()
        queue.add()
        assert worker.claim() == REFUSED

    def test_a_job_that_commits_after_the_claim_keeps_its_turn(self, queue, db, open_session):
        worker, producer = queue.worker(), open_session()
        first = queue.add()
        producer.begin()
        second = queue.add(session=producer)
        assert list(worker.claim()[0]) == [first]
        producer.commit()
        assert list(db.claim("q")) == [second]

    def test_a_job_that_commits_during_the_claim_gets_a_turn(self, queue, db):
        worker = queue.worker()
        first = queue.add()
        lanes = worker.lanes()
        worker.session.begin()
        assert list(worker.claim(lanes)[0]) == [first]
        second = queue.add()
        worker.session.commit()
        assert list(db.claim("q")) == [second]

    @pytest.mark.parametrize("count", [1, 2])
    def test_a_tenant_that_another_claim_holds_does_not_hold_up_the_others(self, queue, db, count):
        queue.limit(5)
        worker = queue.worker()
        held, other = [queue.add() for _ in range(count)], queue.add(tenant="b")
        db.begin()
        assert db.one("select pgbaton._try_lock_tenant(id, 'a') from pgbaton.queue")
        jobs, reason = worker.claim()
        assert (list(jobs), reason) == ([other], None)
        db.commit()
        assert list(db.claim("q")) == held


@pytest.mark.parametrize("queue", ["queue of tenants"], indirect=True)
def test_the_general_claim_gives_the_last_slot_once_a_tenants_pause_has_run_out(queue, db, clock):
    queue.limit(1)
    db.rows("select pgbaton.pause_tenant('q', 'a', '1 second')")
    queue.add("x")
    assert db.claim("q") == {}
    queue.worker("first to look")
    standby = queue.worker()
    clock.advance("1 second")
    queue.add("y", tenant="b")
    lane = db.one("select id from pgbaton.lane where tenant = 'b' and ring_id is not null")
    assert standby.claim([lane]) == REFUSED
    assert len(db.claim("q")) == 1


def finish(session, jobs):
    """In one call, which is the general one for several jobs."""
    session.rows(
        "select pgbaton.report_and_claim(completed_ids => %s, completed_tokens => %s)",
        *(list(jobs), list(jobs.values())),
    )


@pytest.mark.parametrize("queue", ["queue"], indirect=True)
@pytest.mark.parametrize("running", [1, 2])
@pytest.mark.parametrize("waiting", ["x", "xx", "xy"])
@pytest.mark.parametrize("missing", [0, 1])
def test_a_freed_slot_wakes_a_worker_only_if_a_job_had_no_room(
    queue, db, running, waiting, missing
):
    queue.limit(running + len(waiting) - missing)
    for _ in range(running):
        queue.add()
    jobs = db.claim("q")
    worker = queue.worker()
    for job_type in waiting:
        queue.add(job_type)
    worker.heard()
    finish(db, jobs)
    assert worker.heard() == [""] * missing


@pytest.mark.parametrize("queue", ["tenant"], indirect=True)
@pytest.mark.parametrize(("tenant", "heard"), [("b", [""]), ("c", [])])
def test_freed_slots_of_tenants_wake_a_worker_only_for_their_jobs(queue, db, tenant, heard):
    queue.limit(1)
    queue.add(tenant="a")
    queue.add(tenant="b")
    jobs = db.claim("q")
    worker = queue.worker()
    queue.add(tenant=tenant)
    worker.heard()
    db.complete(jobs)
    assert worker.heard() == heard


@pytest.mark.parametrize("queue", ["queue"], indirect=True)
def test_a_worker_watches_a_slot_that_was_not_needed_when_it_was_freed(queue, db, open_session):
    queue.limit(2)
    queue.add()
    jobs, finisher, worker = db.claim("q"), open_session(), queue.worker()
    second = queue.add()
    finisher.begin()
    finish(finisher, jobs)
    assert list(worker.claim()[0]) == [second]
    queue.add()
    assert worker.claim() == REFUSED
    wait = "select wait from pgbaton.wait_for_subscriptions('w', %s, take_turns => true)"
    assert [worker.session.one(wait, worker.wanted).total_seconds() for _ in "123"] == [0.2] * 3
    finisher.commit()
    assert worker.session.one(wait, worker.wanted).total_seconds() == 0
