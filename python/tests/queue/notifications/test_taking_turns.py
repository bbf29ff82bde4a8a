"""Of the workers that pass take_turns, a job wakes one. The others are told when to check."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from internals import idle_workers
from psycopg import sql
from sessions import Clock, Session
from test_wake_ups import WAYS, Open, Scene, act

NOW = 0
STANDBYS = [100, 400, 1600, 5000, 5000]
ONE_WOKEN = [NOW, *STANDBYS]
SIX = "abcdef"


class Idle:
    """Idle workers, whose channels one session listens on. None of them claims by itself."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.names: dict[str, str] = {}

    def register(
        self, name: str, subscriptions: str = '[{"queue": "q"}]', take_turns: bool = True
    ) -> float:
        """Returns how long it may sleep once all producers have seen it."""
        for _ in range(2):
            [(channel, wait)] = self.session.rows(
                "select * from pgbaton.wait_for_subscriptions(%s, %s, take_turns => %s)",
                name, subscriptions, take_turns,
            )  # fmt: skip
        self.session.conn.execute(sql.SQL("listen {}").format(sql.Identifier(channel)))
        self.names[channel] = name
        return wait.total_seconds()

    def register_six(self) -> list[float]:
        return [self.register(name) for name in SIX]

    def heard(self) -> dict[str, int]:
        """The milliseconds after which each notified worker checks."""
        self.session.conn.execute("select 1")
        delays: dict[str, int] = {}
        for note in self.session.conn.notifies(timeout=0):
            name, delay = self.names[note.channel], int(note.payload or NOW)
            delays[name] = min(delay, delays.get(name, delay))
        return delays

    def delays(self) -> list[int]:
        return sorted(self.heard().values())

    def woken(self) -> str:
        return "".join(sorted(name for name, delay in self.heard().items() if delay == NOW))


@pytest.fixture
def idle(open_session: Open) -> Idle:
    return Idle(open_session())


@pytest.fixture
def clock(db: Session) -> Iterator[Clock]:
    """Stands still, so that no worker is overdue on a slow machine."""
    with Clock(db.conn) as clock:
        yield clock


pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("clock")]


def create(db: Session, policy: str = "standard") -> None:
    Scene(db, policy).create()


@pytest.mark.parametrize(
    ("call", "policy"),
    [
        (call, policy)
        for call, way in WAYS.items()
        for policy in [p for p in way.policies if p in ("standard", "fifo")] or way.policies[:1]
    ],
)
def test_every_call_wakes_few_workers_and_schedules_the_rest(
    db: Session, idle: Idle, call: str, policy: str
) -> None:
    scene = Scene(db, policy)
    scene.create()
    WAYS[call].prepare(scene)
    idle.register_six()
    idle.heard()
    act(scene, call, db)
    delays = idle.delays()
    assert len(delays) == 6
    # A call that both leaves a release row and makes a job claimable wakes a worker for each.
    wakes_all = call.startswith(("resume_queue", "resume_tenant", "set_tenant"))
    assert delays.count(NOW) in ((6,) if wakes_all else (1, 2))
    assert max(delays) <= 5000


def test_the_longest_idle_worker_is_woken_and_the_newest_stands_by(db: Session, idle: Idle) -> None:
    create(db)
    idle.register_six()
    db.enqueue("q")
    assert idle.heard() == {"a": NOW, "f": 100, "e": 400, "d": 1600, "c": 5000, "b": 5000}
    db.enqueue("q")
    assert idle.heard() == {"b": NOW, "f": 100, "e": 400, "d": 1600, "c": 5000}
    assert idle_workers(db.conn) == 4


@pytest.mark.parametrize(("jobs", "woken"), [(1, "a"), (3, "abc"), (6, SIX), (500, SIX)])
@pytest.mark.parametrize("policy", ["standard", "fifo"])
@pytest.mark.parametrize("how", ["batch", "transaction", "release"])
def test_one_worker_is_woken_per_job(
    db: Session, idle: Idle, how: str, policy: str, jobs: int, woken: str
) -> None:
    create(db, policy)
    keys = [f"k{n}" for n in range(jobs)] if policy == "fifo" else None
    if how == "release":
        db.enqueue_batch("q", jobs, keys)
        held = db.claim("q", jobs)
    idle.register_six()
    db.begin()
    if how == "batch":
        db.enqueue_batch("q", jobs, keys)
    elif how == "transaction":
        for key in keys or [None] * jobs:
            db.enqueue("q", key)
    else:
        db.rows("select pgbaton.release_jobs(%s::bigint[], %s)", list(held), max(held.values()))
    db.commit()
    assert idle.woken() == woken


def test_a_batch_wakes_one_for_each_key(db: Session, idle: Idle) -> None:
    create(db, "fifo")
    db.enqueue_batch("q", 100, ["x", "y"] * 50)
    held = db.claim("q")
    idle.register_six()
    db.enqueue_batch("q", 100, ["v", "w"] * 50)
    assert idle.woken() == "ab"
    db.complete(held)
    assert idle.woken() == "cd"


def test_workers_that_do_not_take_turns_are_all_woken(db: Session, idle: Idle) -> None:
    create(db)
    idle.register("x", take_turns=False)
    idle.register("y")
    idle.register("y", take_turns=False)
    idle.register_six()
    db.enqueue("q")
    assert idle.woken() == "axy"


def test_an_overdue_worker_uses_up_no_wake_up(db: Session, idle: Idle, clock: Clock) -> None:
    create(db)
    idle.register("x")
    clock.advance("32 seconds")
    idle.register_six()
    db.enqueue("q")
    assert idle.woken() == "ax"


def test_a_worker_that_cannot_run_the_job_is_not_chosen(db: Session, idle: Idle) -> None:
    """It wants this job type, and this queue, but not together."""
    create(db)
    db.rows("select pgbaton.create_queue('r')")
    idle.register("x", '[{"queue": "q", "job_type": "one"}, {"queue": "r", "job_type": "two"}]')
    idle.register_six()
    db.enqueue("q", job_type="two")
    assert idle.woken() == "a"


def test_each_job_type_of_a_batch_wakes_a_worker_of_its_own(db: Session, idle: Idle) -> None:
    create(db)
    for name in SIX:
        idle.register(name, f'[{{"queue": "q", "job_type": "{"one" if name < "e" else "two"}"}}]')
    db.rows("""select pgbaton.enqueue_jobs('q', '[{"job_type": "one"}, {"job_type": "two"}]')""")
    assert idle.woken() == "abef"


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_concurrent_producers_wake_different_workers(
    db: Session, idle: Idle, open_session: Open, end: str
) -> None:
    create(db)
    db.enqueue("q")  # creates the lane
    db.claim("q")
    idle.register_six()
    other = open_session()
    other.never_waits()
    idle.session.never_waits()
    db.begin()
    db.enqueue("q")
    assert idle.register("f") == 30, "an open producer does not disturb its standbys"
    other.enqueue("q")
    assert idle.woken() == "b"
    db.end(end)
    other.enqueue("q")
    assert idle.woken() == ("ac" if end == "commit" else "a")


def test_a_producer_that_can_lock_no_worker_wakes_all(
    db: Session, idle: Idle, open_session: Open
) -> None:
    create(db)
    db.enqueue("q")  # creates the lane
    db.claim("q")
    idle.register_six()
    other = open_session()
    other.never_waits()
    db.begin()
    db.enqueue_batch("q", 6)
    other.enqueue("q")
    assert idle.woken() == SIX
    db.rollback()


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
def test_an_old_snapshot_wakes_all(db: Session, idle: Idle, open_session: Open, level: str) -> None:
    """It still shows the worker that another producer has woken since."""
    create(db)
    db.enqueue("q")  # creates the lane
    db.claim("q")
    idle.register_six()
    db.begin_with_snapshot(level)
    open_session().enqueue("q")
    assert idle.woken() == "a"
    db.enqueue("q")
    db.commit()
    assert idle.woken() == SIX


@pytest.mark.parametrize("cause", ["delay", "lease"])
def test_one_worker_waits_for_a_due_time(db: Session, idle: Idle, clock: Clock, cause: str) -> None:
    create(db)
    if cause == "delay":
        idle.register_six()
        db.enqueue("q", delay="10 seconds")
    else:
        db.enqueue("q")
        db.claim("q", 1)
        idle.register_six()
        db.rows(
            "select pgbaton.extend_leases(array[s.lo], s.lease_token, '10 seconds')"
            " from pgbaton.leased_span as s"
        )
    assert idle.delays() == [NOW, *(10_000 + delay for delay in STANDBYS)]
    expected = pytest.approx([10 + delay / 1000 for delay in ONE_WOKEN], abs=0.001)
    assert idle.register_six() == expected
    assert idle.register_six() == expected, "each keeps its position"
    assert idle.register("x", '[{"queue": "q", "job_type": "t"}]') == pytest.approx(10, abs=0.001)
    assert idle.register("y", take_turns=False) == pytest.approx(10, abs=0.001)
    clock.advance("10.001 seconds")
    assert idle.register("f") == 0, "a standby finds the job if the others have died"


def test_due_jobs_wake_one_worker_each(db: Session, idle: Idle, clock: Clock) -> None:
    create(db)
    db.rows("select pgbaton.enqueue_batch('q', '{1,2,3}', run_at => pgbaton._now() + '10 s')")
    idle.register_six()
    clock.advance("10 seconds")
    db.rows("select pgbaton.run_maintenance()")
    assert idle.woken() == "abc"


def test_a_free_slot_wakes_one(db: Session, idle: Idle) -> None:
    create(db)
    db.rows("select pgbaton.set_queue_limits('q', max_running => 1)")
    db.enqueue_batch("q", 10)
    held = db.claim("q")
    idle.register_six()
    db.complete(held)
    assert idle.delays() == ONE_WOKEN


def test_a_refilled_rate_reaches_other_workers(db: Session, idle: Idle, clock: Clock) -> None:
    create(db)
    db.rows("select pgbaton.set_queue_limits('q', rate_count => 3, rate_interval => '10 seconds')")
    db.enqueue_batch("q", 10)
    assert len(db.claim("q")) == 3
    waits = idle.register_six()
    assert [round((wait - waits[0]) * 1000) for wait in waits] == ONE_WOKEN
    clock.advance(f"{waits[0]} seconds")
    assert len(db.rows("select id from pgbaton.claim_job_batch('a', batch_size => 1)")) == 1
    assert idle.woken() == "bc"
    assert len(db.claim("q")) == 2
    assert idle.heard() == {}, "the others check before the next refill"


@pytest.mark.parametrize("again", ["", "a", "ca", "fedcba"])
def test_the_fast_path_for_one_job_notifies_as_the_general_one(
    db: Session, idle: Idle, clock: Clock, again: str
) -> None:
    """Registering again changes the order of the standbys, but not who has been idle longest."""
    create(db)
    source = db.one("select pg_get_functiondef('pgbaton._notify_sleepers'::regproc)")
    general = source.replace("if v_is_current and workers = 1 and", "if false and")
    assert general != source
    heard = []
    try:
        for body in (source, general):
            db.conn.execute(body.encode())
            for name in SIX:
                db.rows("select pgbaton.unregister_worker(%s)", name)
            for name in "cabfed" + again:
                clock.advance("1 ms")
                idle.register(name)
            for _ in range(2):
                db.enqueue("q")
                heard.append((idle.heard(), idle_workers(db.conn)))
            db.complete(db.claim("q"))
    finally:
        db.conn.execute(source.encode())
    assert heard[:2] == heard[2:]
    assert [(delays["c"], left) for delays, left in heard[:1]] == [(NOW, 5)]


def test_the_worker_that_a_single_job_wakes_is_no_longer_registered(db, idle, clock):
    db.rows("select pgbaton.create_queue('q')")
    db.enqueue("q")
    db.complete(db.claim("q"))
    for name in "abc":
        idle.register(name)
        clock.advance("1 millisecond")
    db.enqueue("q")
    assert idle.heard() == {"a": NOW, "c": 100, "b": 400}
    assert db.rows("select worker_id from pgbaton.sleeper order by 1") == [("b",), ("c",)]
