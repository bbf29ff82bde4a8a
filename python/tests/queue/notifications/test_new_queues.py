"""The wake-up matrix of calls that create a queue for which a worker waits."""

import json

import pytest
from psycopg import sql
from sessions import Session

pytestmark = pytest.mark.slow

AT_ONCE = 0.2
CREATE, DROP = "select pgbaton.create_queue('q')", "select pgbaton.drop_queue('q')"
IS_FIFO = "select policy = 'fifo' from pgbaton.list_queues() where queue = 'q'"
# The statements of each transaction. The queue exists beforehand if they drop it.
WAYS = {
    "create_queue": [[CREATE]],
    "create_fifo_queue": [["select pgbaton.create_fifo_queue('q')"]],
    "dropped and created together": [[DROP, CREATE]],
    "dropped and created apart": [[DROP], [CREATE]],
}


class Sleeper:
    """Follows the description of wait_for_subscriptions, without a clock."""

    def __init__(self, session: Session, queues: list[str], claim_registers: bool = False) -> None:
        self.session, self.claim_registers = session, claim_registers
        self.subscriptions = json.dumps([{"queue": queue} for queue in queues])
        self.wait = 0.0
        self.jobs: list[int] = []
        self.skipped: list[str] = []

    def claim(self) -> bool:
        """Returns whether that has registered it."""
        rows = self.session.rows(
            "select kind, id, queue, wait, headers ? 'registered' from pgbaton.report_and_claim("
            "'[]', 'w', %s::jsonb, max_wait => case when %s then interval '30 s' end)",
            self.subscriptions, self.claim_registers,
        )  # fmt: skip
        self.jobs += [row[1] for row in rows if row[0] == "claimed"]
        self.skipped = [row[2] for row in rows if row[0] == "skipped"]
        [(wait, is_registered)] = [row[3:] for row in rows if row[0] == "next"]
        self.wait = wait.total_seconds() if is_registered else 0
        return bool(is_registered)

    def register(self) -> None:
        [(channel, wait)] = self.session.rows(
            "select * from pgbaton.wait_for_subscriptions('w', %s::jsonb, take_turns => true)",
            self.subscriptions,
        )
        self.session.conn.execute(sql.SQL("listen {}").format(sql.Identifier(channel)))
        self.wait = wait.total_seconds()
        if self.wait == 0:
            self.claim()

    def heard(self) -> int:
        self.session.rows("select 1")
        return len(list(self.session.conn.notifies(timeout=0)))

    def passes(self) -> None:
        """A second, in which it calls only if it is notified or its wait is short."""
        for _ in range(5):
            if self.heard():
                if not self.claim():
                    self.register()
            elif self.wait <= AT_ONCE:
                self.register()


def assert_gets_first_job(db: Session, sleeper: Sleeper) -> None:
    sleeper.passes()
    job = db.enqueue("q", "k" if db.one(IS_FIFO) else None)
    sleeper.passes()
    assert sleeper.jobs == [job]


@pytest.mark.parametrize(
    ("idle_from", "level"),
    [
        ("before", "read committed"), ("open", "read committed"), ("before", "serializable"),
        ("snapshot", "repeatable read"), ("open", "repeatable read"),
    ],
)  # fmt: skip
@pytest.mark.parametrize(
    ("queues", "claim_registers"), [(["q"], False), (["other", "q"], False), (["other", "q"], True)]
)
@pytest.mark.parametrize("way", WAYS)
def test_a_sleeping_worker_gets_the_first_job(
    db, open_session, clock, way, queues, claim_registers, idle_from, level
):
    db.rows("select pgbaton.create_queue('other')")
    if DROP in WAYS[way][0]:
        db.rows(CREATE)
    operator, sleeper = open_session(), Sleeper(open_session(), queues, claim_registers)
    if idle_from == "before":
        sleeper.passes()
        assert sleeper.wait > AT_ONCE
    for statements in WAYS[way]:
        operator.begin_with_snapshot(level)
        if idle_from == "snapshot":
            sleeper.passes()
        while refusal := operator.refusal(statements[0]):  # a drop needs a current snapshot
            assert (statements[0], refusal) == (DROP, "40001")
            operator.rollback()
            operator.begin(level)
        for statement in statements[1:]:
            operator.rows(statement)
        sleeper.passes()
        operator.commit()
        sleeper.passes()
        if statements == [DROP]:
            assert sleeper.skipped == ["q"]
    assert_gets_first_job(db, sleeper)


@pytest.mark.parametrize("way", ["create_queue", "dropped and created together"])
def test_a_queue_is_created_after_the_worker_has_resolved_its_name(db, open_session, way):
    [statements] = WAYS[way]
    if DROP in statements:
        db.rows(CREATE)
    operator, sleeper = open_session(), Sleeper(open_session(), ["q"])
    operator.begin()
    for statement in statements:
        operator.rows(statement)
    sleeper.passes()
    operator.rows("lock table pgbaton.sleeper")
    call = sleeper.session.start(
        "select wait from pgbaton.wait_for_subscriptions('w', %s::jsonb)", sleeper.subscriptions
    ).until_blocked(operator)
    operator.commit()
    sleeper.wait = call.one().total_seconds()
    assert_gets_first_job(db, sleeper)


def test_only_the_awaited_queue_wakes_a_worker(db, open_session):
    sleeper = Sleeper(open_session(), ["q"])
    sleeper.passes()
    db.rows("select pgbaton.create_queue('other')")
    db.begin()
    db.rows(CREATE)
    db.rollback()
    assert (sleeper.heard(), sleeper.wait) == (0, 30)
    db.rows(CREATE)
    assert sleeper.heard() == 1


def test_a_worker_hears_nothing_of_a_queue_until_it_is_granted(db, open_session):
    db.rows("select pgbaton.create_queue('q'), pgbaton.create_queue('own')")
    db.rows("drop role if exists pgbaton_test_waiting")
    db.rows("create role pgbaton_test_waiting in role pgbaton_worker")
    db.rows("select pgbaton.grant_queue('pgbaton_test_waiting', 'own', 'work')")
    sleeper = Sleeper(open_session(), ["q"])
    try:
        sleeper.session.rows("set role pgbaton_test_waiting")
        sleeper.passes()
        job = db.enqueue("q")
        assert (sleeper.heard(), sleeper.wait) == (0, 30)
        db.rows("select pgbaton.grant_queue('pgbaton_test_waiting', 'q', 'work')")
        sleeper.passes()
        assert sleeper.jobs == [job]
    finally:
        sleeper.session.rows("reset role")
        db.rows("delete from pgbaton.queue_grant")
        db.rows("drop role pgbaton_test_waiting")
