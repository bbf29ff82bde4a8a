"""A worker that sleeps, alone on the server, hears of each job that becomes claimable, or looks.

Each way in which one does, from the catalog, beside an overlapping transaction, in each order of
their commits, isolation level and policy, with and without a delay. The sleeper does what
wait_for_jobs tells it.
"""

from __future__ import annotations

import random
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

import psycopg
import pytest
from catches import caught
from invariants import empty
from psycopg import sql
from sessions import Clock, Session

pytestmark = pytest.mark.slow


Open = Callable[[], Session]
LEVELS = ("read committed", "repeatable read", "serializable")
POLICIES = ("standard", "fifo", "continue", "singleton", "stately", "short", "exclusive")
BATON = ("fifo", "continue", "singleton", "stately")
AT_ONCE = 0.2
DELAY = 4  # seconds; less than the time to any full check

# Functions that make no job claimable, or whose way stands elsewhere.
NEVER = {
    "makes nothing claimable": """pause_key pause_queue
        subscribe unsubscribe create_schedule drop_schedule pause_schedule kv_delete start_jobs
        report_progress extend_leases worker_heartbeat spark_begin spark_stage spark_abort
        spark_inbox_row spark_progress queue_progress worker_last_seen isolate_jobs isolated_jobs
        spark_bad_rows
        adopt_max_attempts set_setting runnable_jobs job_statuses pause_tenant
        note_enqueue_counts claim_job_batch wait_for_jobs cleanup_expired_jobs two_phase_backoff
        take_lease_failures wait_for_subscriptions repair_sequences wait_for_results
        take_expired_retries wait_causes claim_announced
        why_not_running unregister_worker parent_outcomes blocked_jobs job_dependencies
        first_deliveries last_progress spark_begin_map""",
    "the trigger of the view enqueue_inbox, which is tried": "enqueue_inbox_rows",
    "what it makes due or takes back, a sleeper's own look does as well: by the clock, below":
        "run_maintenance recover_stale_jobs",
    "another role's queues: test_a_grant_wakes": "grant_queue revoke_queue unrestrict_role",
    "a matrix of their own, in test_new_queues.py": "create_queue create_fifo_queue",
    "test_dropping_a_queue_wakes": "drop_queue",
    "it calls delete_jobs, which is tried": "erase_row",
    "it cancels as cancel_jobs does, which is tried": "spark_answers",
    "leases only: test_a_shorter_lease_wakes": "update_queue",
    "it enqueues as run_schedule does, which is tried": "declare_schedule",
    "it passes the baton as fail_job and skip_job do, which are tried": "report_leftovers",
    "limits, in test_limit_races.py": "set_queue_limits",
    "it was claimable before: test_a_job_that_changes_its_lane_is_not_missed":
        "change_priority retry_first spark_set_aside spark_take_up",
    "test_turning_fifo_off_wakes_a_worker, since it waits for open producers": "set_fifo_mode",
}  # fmt: skip


@dataclass
class Scene:
    """A queue in which nothing is claimable, and what a way needs to know."""

    db: Session
    policy: str
    job: int = 0
    token: int = 0
    attempt: str = "00000000-0000-0000-0000-000000000001"
    facts: dict[str, Any] = field(default_factory=dict)
    run_at: datetime | None = None
    """When the job that the sleeper is to get becomes due."""

    @property
    def key(self) -> str | None:
        return None if self.policy == "standard" else "k"

    def create(self, **settings: Any) -> None:
        policy = "fifo" if self.policy == "continue" else self.policy
        self.db.rows(
            "select pgbaton.create_queue('q', %s::text::pgbaton.queue_policy, max_attempts => 20,"
            " on_exhausted => %s::text::pgbaton.on_exhausted, retry_delay => '0',"
            " retry_backoff => false, lease => '1 hour')",
            policy,
            "continue" if self.policy == "continue" else "block",
        )
        self.db.take_keys_as_labels()

    def add_next(self) -> None:
        self.db.enqueue("q", self.key, run_at=self.run_at)

    def run_one(self) -> None:
        self.job = self.db.enqueue("q", self.key, tags=["first"])
        [(job, self.token)] = self.db.claim("q", 1).items()
        assert job == self.job

    def run_one_with_a_retry_delay(self) -> None:
        self.db.rows(f"select pgbaton.update_queue('q', retry_delay => '{DELAY} s')")
        self.run_one()

    def run_one_before_another(self) -> None:
        self.run_one()
        self.add_next()

    def fail_one(self) -> None:
        self.run_one()
        self.db.rows("select pgbaton.fail_job(%s, 'no', %s, false)", self.job, self.token)

    def fail_one_before_another(self) -> None:
        self.fail_one()
        self.add_next()

    def cancel_one_before_another(self) -> None:
        self.run_one_before_another()
        self.db.rows("select pgbaton.cancel_jobs(job_ids => array[%s])", self.job)

    def schedule_one_before_another(self) -> None:
        self.job = self.db.enqueue("q", self.key, run_at="2100-01-01")
        self.add_next()

    def schedule_one(self) -> None:
        self.job = self.db.enqueue("q", self.key, run_at="2100-01-01")

    def schedule_known(self) -> None:
        self.job = self.db.enqueue("q", self.key, dedup_id="d", run_at="2100-01-01")

    def run_one_before_a_child(self) -> None:
        self.run_one()
        self.db.rows(
            "select pgbaton.enqueue_job("
            "'q', singleton_key => %s, after => array[%s::bigint], run_at => %s)",
            None if self.policy == "standard" else "child", self.job, self.run_at,
        )  # fmt: skip

    def hold_one(self) -> None:
        self.run_one_before_a_child()
        self.job = self.db.one("select child_id from pgbaton.job_wait")

    def subscribe(self) -> None:
        self.db.rows("select pgbaton.subscribe('q', 'news')")

    def stage(self) -> None:
        self.db.rows("select pgbaton.spark_begin('run', 1)")
        self.db.rows(
            "select pgbaton.spark_stage('run', %s, 0, 0, 'q', '{1}', %s, run_ats => %s)",
            self.attempt, [self.key] if self.key else None, self.run_at and [self.run_at],
        )  # fmt: skip

    def cut_into_slices(self) -> None:
        self.stage()
        self.db.rows(
            "select pgbaton.spark_commit("
            "'run', array[%s]::uuid[], 1, queue => 'q', write_id => %s, slice_rows => 1)",
            self.attempt, self.attempt,
        )  # fmt: skip

    def make_schedule(self) -> None:
        self.db.rows(
            "select pgbaton.create_schedule('s', 'q', '0 0 1 1 *', singleton_key => %s)", self.key
        )

    def pause_key(self) -> None:
        self.db.rows("select pgbaton.pause_key('q', 'k')")
        self.add_next()
        assert not self.db.claim("q")

    def add_tenants(self) -> None:
        self.db.rows("select pgbaton.set_tenant_mode('q')")

    def pause_tenant(self) -> None:
        self.add_tenants()
        self.db.rows("select pgbaton.pause_tenant('q', 'default', '1 day')")
        self.add_next()
        assert not self.db.claim("q")

    def fill_tenant(self) -> None:
        self.add_tenants()
        self.db.rows("select pgbaton.set_tenant_limits('q', max_running => 1)")
        self.run_one()
        self.db.enqueue("q", "other")
        assert not self.db.claim("q")

    def pause_queue(self) -> None:
        self.db.rows("select pgbaton.pause_queue('q')")
        self.add_next()


@dataclass(frozen=True)
class Way:
    call: str
    prepare: Callable[[Scene], None]
    policies: tuple[str, ...] = POLICIES


def nothing(scene: Scene) -> None:
    """Nothing was there before."""


ONE, TWO, FAILED = Scene.run_one, Scene.run_one_before_another, Scene.fail_one
FAILED_TWO = Scene.fail_one_before_another
WAYS = {
    way.call: way
    for way in [
        Way("enqueue_job('q', singleton_key => %(key)s)", nothing),
        Way("enqueue_job('q', singleton_key => %(key)s, dedup_id => 'd')", nothing),
        Way("enqueue_job('q', singleton_key => %(key)s, dedup_id => 'd',"
            " on_duplicate => 'replace')",
            nothing),
        Way("enqueue_job('q', singleton_key => %(key)s, dedup_id => 'd', delay => '0',"
            " on_duplicate => 'replace')", Scene.schedule_known),
        Way("enqueue_batch('q', '{1}', case when %(key)s <> '' then array[%(key)s] end)", nothing),
        Way("enqueue_jobs('q', jsonb_build_array(jsonb_strip_nulls(jsonb_build_object("
            "'singleton_key', %(key)s::text, 'priority', 7))))", nothing),
        Way("publish('news', '1', singleton_key => %(key)s)", Scene.subscribe),
        Way("inbox", nothing),
        Way("spark_commit('run', array[%(attempt)s::uuid], 1)", Scene.stage),
        Way("spark_commit_slice('run', 'q', %(attempt)s::uuid, 1)", Scene.cut_into_slices),
        Way("complete_job(%(job)s, lease_token => %(token)s)", TWO, BATON),
        Way("complete_jobs(array[%(job)s], %(token)s)", TWO, BATON),
        Way("report_and_claim(jsonb_build_array("
            "jsonb_build_object('job_id', %(job)s, 'lease_token', %(token)s)))", TWO, BATON),
        Way("complete_claim(%(token)s)", TWO, BATON),
        # It claims jobs of a type that there is none of, so that what it passes on is for others.
        Way("""report_and_claim('[]', 'other', '[{"job_type": "none"}]',"""
            " completed_ids => array[%(job)s], completed_tokens => array[%(token)s])",
            TWO, BATON),
        Way("complete_job(%(job)s, '{}', %(token)s)", Scene.run_one_before_a_child),
        # It stores nothing if the other producer has given the key a next job.
        Way("complete_job(%(job)s, null, %(token)s)"
            " from pgbaton.complete_announced(%(job)s, %(token)s) where not is_stored",
            Scene.run_one_before_a_child),
        Way("fail_job(%(job)s, 'no', %(token)s)", ONE),
        Way("fail_job(%(job)s, 'no', %(token)s, false)", TWO, ("continue", "singleton", "stately")),
        Way("fail_jobs(array[%(job)s], '{no}', %(token)s)", ONE),
        Way("release_jobs(array[%(job)s], %(token)s)", ONE),
        Way("stop_job(%(job)s, '', %(token)s)", TWO, BATON),
        Way("stop_job_with_retry(%(job)s, 'no', %(token)s)", Scene.cancel_one_before_another,
            ("fifo", "continue")),
        Way("mark_job_unknown_stopped(%(job)s, '', %(token)s)", TWO, BATON),
        Way("acknowledge_cancellation(%(job)s, true, %(token)s)", Scene.cancel_one_before_another,
            BATON),
        Way("mark_worker_unresponsive(%(worker)s)", ONE),
        Way("report_crash(array[%(worker)s], 'no')", ONE),
        Way("reset_running_jobs('q')", ONE),
        Way("cancel_jobs(job_ids => array[%(job)s])", Scene.schedule_one_before_another,
            ("fifo", "continue")),
        Way("delete_jobs(job_ids => array[%(job)s])", FAILED_TWO, ("fifo",)),
        Way("delete_job('q', %(job)s)", FAILED_TWO, ("fifo",)),
        Way("delete_dead_job(%(job)s)", FAILED_TWO, ("fifo",)),
        Way("purge_dead_jobs('q', true)", FAILED_TWO, ("fifo",)),
        Way("skip_job('q', %(job)s)", FAILED_TWO, ("fifo",)),
        Way("requeue_dead_job(%(job)s)", FAILED_TWO, ("fifo",)),
        Way("retry_job('q', %(job)s)", FAILED),
        Way("retry_jobs('q')", FAILED),
        Way("retry_with_payload('q', %(job)s, '1')", FAILED),
        Way("act_on_jobs('retry', '{\"queue\": \"q\"}')", FAILED),
        Way("act_on_jobs('skip', '{\"queue\": \"q\"}')", FAILED_TWO, ("fifo",)),
        Way("act_on_jobs('requeue', '{\"queue\": \"q\"}')", FAILED_TWO, ("fifo",)),
        Way("act_on_jobs('delete', '{\"queue\": \"q\", \"states\": [\"failed\"]}')", FAILED_TWO,
            ("fifo",)),
        Way("act_on_jobs('erase', '{\"queue\": \"q\"}')", FAILED_TWO, ("fifo",)),
        Way("act_on_jobs('reschedule', '{\"queue\": \"q\"}')", Scene.schedule_one),
        Way("run_schedule('s')", Scene.make_schedule),
        Way("reset_fifo_key('q', 'k', 'why')", FAILED_TWO, ("fifo",)),
        Way("reschedule_job('q', %(job)s)", Scene.schedule_one),
        Way("stop_waiting('q', %(job)s)", Scene.hold_one),
        Way("resume_key('q', 'k')", Scene.pause_key, ("fifo", "continue", "singleton", "stately")),
        Way("resume_queue('q')", Scene.pause_queue),
        Way("enqueue_job('q', singleton_key => %(key)s, tags => '{tenant:a}')", Scene.add_tenants),
        Way("resume_tenant('q', 'default')", Scene.pause_tenant),
        Way("set_tenant_mode('q', false)", Scene.pause_tenant),
        Way("set_tenant_limits('q', reset => '{all}')", Scene.fill_tenant),
        Way("complete_job(job_id => %(job)s, lease_token => %(token)s)", Scene.fill_tenant),
    ]
}  # fmt: skip
LATER = "singleton_key => %(key)s, run_at => %(run_at)s"
ITEM = "jsonb_strip_nulls(jsonb_build_object('singleton_key', %(key)s::text, 'run_at', %(run_at)s))"
REPORT = (
    "report_and_claim(jsonb_build_array(jsonb_build_object('job_id', %(job)s,"
    f" 'lease_token', %(token)s, 'run_in', '{DELAY} s', 'outcome', OUTCOME)))"
)
# These give a job a due time. The other ways get theirs from the scene, if it adds their job.
DELAYING_WAYS = {
    way.call: way
    for way in [
        Way(f"enqueue_job('q', {LATER})", nothing),
        Way(f"enqueue_job('q', {LATER}, dedup_id => 'd', on_duplicate => 'replace')", nothing),
        Way(f"enqueue_job('q', '2', {LATER}, dedup_id => 'd', on_duplicate => 'replace')",
            Scene.schedule_known),
        Way("enqueue_batch('q', '{1}', case when %(key)s <> '' then array[%(key)s] end,"
            " run_at => %(run_at)s)", nothing),
        Way("enqueue_batch('q', '{1,2}', '{k,other}', run_at => %(run_at)s)", nothing),
        Way(f"enqueue_jobs('q', jsonb_build_array({ITEM}))", nothing),
        Way(f"enqueue_jobs('q', jsonb_build_array({ITEM}"
            " || jsonb_build_object('dedup_id', 'd', 'on_duplicate', 'skip')))", nothing),
        Way(f"enqueue_jobs('q', jsonb_build_array({ITEM},"
            " jsonb_build_object('singleton_key', 'now')))", nothing),
        Way(f"publish('news', '1', {LATER})", Scene.subscribe),
        Way("inbox", nothing),
        Way(f"fail_job(%(job)s, 'no', %(token)s, retry_in => '{DELAY} s')", ONE),
        Way("fail_jobs(array[%(job)s], '{no}', %(token)s)", Scene.run_one_with_a_retry_delay),
        Way(f"release_jobs(array[%(job)s], %(token)s, '{DELAY} s')", ONE),
        Way(REPORT.replace("OUTCOME", "'deferred'"), ONE),
        Way(REPORT.replace("OUTCOME", "'failed', 'error_message', 'no'"), ONE),
        Way("reschedule_job('q', %(job)s, %(run_at)s)", Scene.schedule_one),
        Way("act_on_jobs('reschedule', '{\"queue\": \"q\"}', run_at => %(run_at)s)",
            Scene.schedule_one),
    ]
}  # fmt: skip
ADD_A_JOB = (
    TWO, FAILED_TWO, Scene.cancel_one_before_another, Scene.schedule_one_before_another,
    Scene.run_one_before_a_child, Scene.hold_one, Scene.stage, Scene.cut_into_slices,
    Scene.pause_key, Scene.pause_tenant, Scene.pause_queue,
)  # fmt: skip
DELAYED_WAYS = DELAYING_WAYS | {call: way for call, way in WAYS.items() if way.prepare in ADD_A_JOB}
# The way is A, somebody who enqueues for the same key is B. "w": the sleeper lies down only now.
ORDERS = {
    "alone": "A a",
    "B begins and ends first": "B A b a",
    "B begins first and ends last": "B A a b",
    "A begins and ends first": "A B a b",
    "A begins first and ends last": "A B b a",
    "A has an older snapshot": "S B b A a",
    "B has an older snapshot": "T A a B b",
    "A is open as it lies down": "A w a",
    "both are open as it lies down": "A B w b a",
}
CASES, DELAYED_CASES = (
    [
        (call, policy, level, order)
        for call, way in ways.items()
        for policy in way.policies
        for level in LEVELS
        for order in ORDERS
    ]
    for ways in (WAYS, DELAYED_WAYS)
)


class Sleeper:
    """Does what the comment of wait_for_jobs says, without a clock: what it sleeps is noted."""

    def __init__(self, session: Session, queue: str = "q") -> None:
        self.session, self.queue = session, queue
        self.wait = 0.0
        self.jobs: list[int] = []
        self.looks = 0

    def look(self) -> None:
        self.looks += 1
        [(channel, wait)] = self.session.rows(
            "select channel, wait from pgbaton.wait_for_jobs('sleeper', array[%s])", self.queue
        )
        self.session.conn.execute(sql.SQL("listen {}").format(sql.Identifier(channel)))
        self.wait = wait.total_seconds()
        if self.wait == 0:
            self.jobs += self.claim()
            self.wait = AT_ONCE

    def claim(self) -> list[int]:
        return [
            row[0]
            for row in self.session.rows(
                "select id from pgbaton.claim_job_batch('sleeper', array[%s])", self.queue
            )
        ]

    def lie_down(self) -> None:
        """Until it sleeps long."""
        for _ in range(3):
            self.look()
        assert self.wait > AT_ONCE, self.wait

    def heard(self) -> int:
        self.session.conn.execute("select 1")
        return len(list(self.session.conn.notifies(timeout=0)))

    def passes(self) -> None:
        """A moment: it comes when it was notified, or looks again within 0.2 s anyway."""
        if self.heard() or self.wait <= AT_ONCE:
            self.look()

    def sleep(self, seconds: float, clock: Clock) -> None:
        """Lets this time pass. It looks only when its wait is over."""
        while self.wait <= seconds:
            seconds -= self.wait
            clock.advance(f"{self.wait} s")
            self.look()
        clock.advance(f"{seconds:f} s")
        for _ in range(3):
            self.passes()


class ClaimingSleeper(Sleeper):
    """Lets its claims register it, and calls wait_for_jobs only if a claim did not."""

    def look(self) -> None:
        *jobs, (_, wait, is_registered) = self.session.rows(
            "select id, wait, headers ? 'registered' from pgbaton.report_and_claim("
            "'[]', 'sleeper', jsonb_build_array(jsonb_build_object('queue', %s::text)),"
            " max_wait => '30 seconds') where kind in ('claimed', 'next')",
            self.queue,
        )
        self.jobs += [job for job, _, _ in jobs]
        # Only wait_for_jobs names the channel, and a worker calls it when a short wait is over.
        if is_registered and self.looks and max(wait.total_seconds(), self.wait) > AT_ONCE:
            self.wait = wait.total_seconds()
        else:
            super().look()


class AnnouncedSleeper(Sleeper):
    """Claims only from the lanes that it is told of, and never makes the check that follows."""

    def look(self) -> None:
        self.looks += 1
        [(channel, wait)] = self.session.rows(
            "select * from pgbaton.wait_for_subscriptions('sleeper',"
            " jsonb_build_array(jsonb_build_object('queue', %s::text)), '{}', '30 s', true, 1)",
            self.queue,
        )
        self.session.conn.execute(sql.SQL("listen {}").format(sql.Identifier(channel)))
        self.wait = wait.total_seconds()
        if self.wait == 0:
            self.jobs += self.claim()
            self.wait = AT_ONCE

    def passes(self) -> None:
        self.session.conn.execute("select 1")
        lanes = [note.payload.partition(":")[2] for note in self.session.conn.notifies(timeout=0)]
        if self.wait <= AT_ONCE or "" in lanes or (lanes and not self.claims_all_of(lanes)):
            self.look()

    def claims_all_of(self, lanes: list[str]) -> bool:
        *jobs, (_, reason) = self.session.rows(
            "select id, headers ->> 'wait_reason'"
            " from pgbaton.claim_announced('sleeper', 1, %s::integer[])",
            lanes,
        )
        self.jobs += [job for job, _ in jobs]
        return reason == "idle"


SLEEPERS = (Sleeper, ClaimingSleeper, AnnouncedSleeper)


class Party:
    """One of the two transactions. What fails with 40001 is done again when the other has ended."""

    def __init__(self, session: Session, level: str, call: Callable[[Session], object]) -> None:
        self.session, self.level, self.call = session, level, call
        self.waiting: Any = None
        self.is_undone = False

    def snapshot(self) -> None:
        self.session.begin_with_snapshot(self.level)

    def act(self) -> None:
        if self.session.conn.info.transaction_status == 0:
            self.session.begin(self.level)
        try:
            self.call(self.session)
        except psycopg.Error as error:
            assert error.sqlstate in ("40001", "55P03", "PB006"), error  # noqa: PT017
            self.is_undone = error.sqlstate != "PB006"
            self.session.rollback()

    def commit(self) -> None:
        if self.session.conn.info.transaction_status == 0:
            return
        try:
            self.session.commit()
        except psycopg.errors.SerializationFailure:
            self.is_undone = True

    def again(self) -> None:
        if self.is_undone:
            self.session.begin()
            try:
                self.call(self.session)
            except psycopg.Error as error:  # by now there is nothing to do any more
                assert error.sqlstate[:2] == "PB", error  # noqa: PT017
                self.session.rollback()
            else:
                self.session.commit()


def act(scene: Scene, call: str, session: Session) -> None:
    named = {
        "key": scene.key, "job": scene.job, "token": scene.token, "attempt": scene.attempt,
        "worker": f"worker {scene.db.pid}", "run_at": scene.run_at,
    }  # fmt: skip
    if call == "inbox":
        session.rows(
            "insert into pgbaton.enqueue_inbox (queue, payload, singleton_key, run_at)"
            " values ('q', '1', %(key)s, %(run_at)s)",
            **named,
        )
    else:
        session.rows("select pgbaton." + call, **named)  # type: ignore[arg-type]


def enqueue(scene: Scene, session: Session) -> None:
    session.enqueue("q", scene.key, run_at=scene.run_at)


@pytest.fixture(scope="module")
def stage(races_dsn: str) -> Iterator[list[Session]]:
    """Four sessions for all cases: opening them takes longer than a case."""
    with psycopg.connect(races_dsn, autocommit=True) as observer:
        sessions = [Session(races_dsn, observer) for _ in range(4)]
        for session in sessions:
            session.rows("set lock_timeout = '20ms'")
        # Autovacuum locks a table to cut its end off, for longer than a call may wait here.
        alter_tables(observer, "set (vacuum_truncate = false)")
        yield sessions
        for session in sessions:
            session.close()
        alter_tables(observer, "reset (vacuum_truncate)")


def alter_tables(conn, action):
    tables = conn.execute("""
        select oid::regclass::text from pg_class
        where relnamespace = 'pgbaton'::regnamespace and relkind = 'r'
    """)
    for (table,) in tables.fetchall():
        conn.execute(f"alter table {table} {action}")


def play(
    stage: list[Session], kind: type, call: str, policy: str, level: str, order: str,
    clock: Clock | None = None,
) -> None:  # fmt: skip
    """With a clock, the job is delayed."""
    db, first, second, asleep = stage
    for session in stage:
        session.rows("rollback")
        session.rows("unlisten *")
        session.rows("discard sequences")  # which empty() begins anew
        list(session.conn.notifies(timeout=0))
    empty(db.conn)
    scene = Scene(db, policy)
    scene.create()
    if clock:
        scene.run_at = db.one("select pgbaton._now()") + timedelta(seconds=DELAY)
    (DELAYED_WAYS if clock else WAYS)[call].prepare(scene)
    sleeper = kind(asleep)
    steps = ORDERS[order].split()
    if "w" not in steps:
        sleeper.lie_down()
    a = Party(first, level, lambda session: act(scene, call, session))
    b = Party(second, level, lambda session: enqueue(scene, session))
    for step in steps:
        {
            "A": a.act, "a": a.commit, "S": a.snapshot,
            "B": b.act, "b": b.commit, "T": b.snapshot, "w": sleeper.look,
        }[step]()  # fmt: skip
        sleeper.passes()
    for party in (a, b):
        party.commit()
        sleeper.passes()
        party.again()
        sleeper.passes()
    for _ in range(3):
        sleeper.passes()
    if clock:
        sleeper.sleep(DELAY + AT_ONCE, clock)
    left = db.claim("q")
    assert not left, (call, policy, level, order, sleeper.wait, sleeper.jobs)
    assert sleeper.jobs, (call, policy, level, order, "nothing became claimable")


def play_all(stage: list[Session], cases: list[tuple], clock: Clock | None = None) -> list[str]:
    failed = []
    for case in cases:
        try:
            play(stage, *case, clock=clock)
        except AssertionError as error:
            failed.append(f"{case}: {str(error).splitlines()[0]}")
    return failed


def test_sampled_calls_wake_a_sleeping_worker(stage: list[Session]) -> None:
    """Each way once, and 100 more."""
    dice = random.Random(15)  # noqa: S311
    some = [dice.choice([c for c in CASES if c[0] == call]) for call in WAYS]
    some += dice.sample(CASES, 100)
    print(f"{len(some)} of {len(CASES)} cases")
    assert play_all(stage, [(dice.choice(SLEEPERS), *case) for case in some]) == []


@pytest.mark.proof
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("kind", SLEEPERS)
def test_every_call_wakes_a_sleeping_worker(stage: list[Session], kind: type) -> None:
    print(f"{len(CASES)} cases: {len(WAYS)} ways, {len(ORDERS)} orders, {len(LEVELS)} levels")
    assert play_all(stage, [(kind, *case) for case in CASES]) == []


@pytest.mark.parametrize("kind", SLEEPERS)
def test_a_planted_lost_wake_up_is_caught(stage: list[Session], kind: type) -> None:
    """A worker that does not wait for open producers misses one that saw no sleeper."""
    db, case = stage[0], (next(iter(WAYS)), "standard", LEVELS[0], "A is open as it lies down")
    sound = db.one("select pg_get_functiondef('pgbaton._is_seen_by_all'::regproc)")
    play(stage, kind, *case)
    db.conn.execute(sound.replace("\nbegin\n", "\nbegin return true; ", 1).encode())
    try:
        with caught(match=r"lies down', 30\.0, \[\]"):
            play(stage, kind, *case)
    finally:
        db.conn.execute(sound.encode())


@pytest.fixture
def stage_clock(stage: list[Session]) -> Iterator[Clock]:
    with Clock(stage[0].conn) as clock:
        yield clock
        for session in stage:
            session.rows("rollback")
            session.rows("reset pgbaton.tended_at")  # it is ahead of the real time


def test_sampled_calls_tell_a_sleeping_worker_of_a_delayed_job(stage, stage_clock) -> None:
    """Each way alone, since another producer's notification would hide a loss, and 60 more."""
    dice = random.Random(16)  # noqa: S311
    some = [
        (AnnouncedSleeper, *case)
        for case in DELAYED_CASES
        if case[1] in ("standard", "fifo", "singleton") and case[2:] == (LEVELS[0], "alone")
    ]
    some += [(dice.choice(SLEEPERS), *case) for case in dice.sample(DELAYED_CASES, 60)]
    assert play_all(stage, some, stage_clock) == []


@pytest.mark.proof
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("kind", SLEEPERS)
def test_every_call_tells_a_sleeping_worker_of_a_delayed_job(stage, stage_clock, kind) -> None:
    assert play_all(stage, [(kind, *case) for case in DELAYED_CASES], stage_clock) == []


ANNOUNCES_ALL = ("min(t.due_at), jobs", "null, jobs"), ("min(t.due_at) is null", "true")
FAULTS_OF_DELAYS = {
    "a delayed job of a standard queue is announced": (
        "_insert_plain_spans", "enqueue_jobs(", "standard", ANNOUNCES_ALL,
    ),
    "a delayed job of a key is announced": (
        "_insert_keyed_spans", "enqueue_batch(", "fifo", ANNOUNCES_ALL,
    ),
    "a key passes to a delayed job in silence": (
        "_promote", "complete_job(", "fifo", [("group by p.ready", "where p.ready group by ready")],
    ),
}  # fmt: skip


@pytest.mark.parametrize("fault", FAULTS_OF_DELAYS)
def test_a_planted_lost_due_time_is_caught(stage, stage_clock, fault) -> None:
    function, start, policy, edits = FAULTS_OF_DELAYS[fault]
    db, call = stage[0], next(call for call in DELAYED_WAYS if call.startswith(start))
    case = (AnnouncedSleeper, call, policy, LEVELS[0], "alone", stage_clock)
    sound = faulty = db.one("select pg_get_functiondef(%s::regproc)", f"pgbaton.{function}")
    for old, new in edits:
        faulty, count = re.subn(re.escape(old).replace(r"\ ", r"\s+"), new, faulty)
        assert count == 1, old
    play(stage, *case)
    db.conn.execute(faulty.encode())
    try:
        with caught(match=r"'alone', 30\.0, \[\]"):
            play(stage, *case)
    finally:
        db.conn.execute(sound.encode())


def test_every_function_is_in_the_wake_up_matrix(open_session: Open) -> None:
    public = {
        row[0]
        for row in open_session().rows(
            "select p.proname from pg_proc as p where p.pronamespace = 'pgbaton'::regnamespace"
            " and p.provolatile = 'v' and p.prorettype <> 'trigger'::regtype"
            " and not has_function_privilege('pgbaton_monitor', p.oid, 'execute')"
            " and left(p.proname, 1) <> '_'"
        )
    }
    tried = {name for call in WAYS for name in re.findall(r"(?:^|from pgbaton\.)(\w+)\(", call)}
    excused = {name for names in NEVER.values() for name in names.split()}
    assert not tried & excused
    assert public - tried - excused == set(), "give them a way or a reason"
    assert tried <= public


# Ways that need something else


CHANGES_OF_LANE: list[str] = [
    "change_priority('q', %s, 7)",
    "act_on_jobs('prioritize', jsonb_build_object('ids', array[%s::bigint]), priority => 7)",
    "spark_take_up('q', array[%s::bigint], 'map_rows:0123456789abcdef')",
]


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("end", ["commit", "rollback"])
@pytest.mark.parametrize("change", CHANGES_OF_LANE)
def test_a_job_that_changes_its_lane_is_not_missed(
    open_session: Open, level: str, end: str, change: str
) -> None:
    db, a, session = open_session(), open_session(), open_session()
    session.rows(f"set default_transaction_isolation = '{level}'")
    db.rows("select pgbaton.create_queue('q')")
    job = db.enqueue("q")
    a.begin()
    a.conn.execute(f"select pgbaton.{change}".encode(), [job])
    sleeper = Sleeper(session)
    for _ in range(5):
        sleeper.look()
        assert sleeper.jobs == [], "the row is locked"
    a.end(end)
    sleeper.passes()
    assert sleeper.jobs == [job]


@pytest.mark.parametrize(
    ("policy", "level"),
    # Of singleton it goes back to the line of its key, which an older snapshot leaves to others.
    [*((policy, level) for policy in ("standard", "fifo") for level in LEVELS),
     ("singleton", "read committed")],
)  # fmt: skip
def test_a_sleep_ends_when_a_job_falls_due_or_a_lease_ends(
    open_session: Open, policy: str, level: str
) -> None:
    """Also one that began after the worker lay down, and none of other queues."""
    db, session = open_session(), open_session()
    scene = Scene(db, policy)
    with Clock(db.conn) as clock:
        scene.create()
        db.rows("select pgbaton.create_queue('theirs')")
        db.rows("select pgbaton.enqueue_job('theirs', delay => '1 second')")
        sleeper = Sleeper(session)
        session.rows(f"set default_transaction_isolation = '{level}'")
        sleeper.lie_down()
        assert sleeper.wait == 30
        for seconds in (9, 3):
            if seconds == 9:
                db.enqueue("q", scene.key, delay="9 seconds")
            else:
                db.enqueue("q", scene.key)
                db.claim("q", 1, "3 seconds")
            assert sleeper.heard(), "it would sleep longer"
            sleeper.lie_down()
            assert sleeper.wait == pytest.approx(seconds, abs=0.001)
            assert sleeper.jobs == []
            clock.advance(f"{sleeper.wait} s")
            sleeper.look()
            sleeper.passes()  # of a key it goes to its line first
            [job] = sleeper.jobs
            db.rows("select pgbaton.complete_job(%s, lease_token => s.lease_token)"
                    " from pgbaton.span as s where s.lo = %s", job, job)  # fmt: skip
            sleeper.jobs.clear()
            sleeper.lie_down()
        assert sleeper.wait == 30


def test_nobody_sleeps_longer_than_a_lease_of_its_queues(open_session: Open) -> None:
    db, session = open_session(), open_session()
    db.rows("select pgbaton.create_queue('q', lease => '5 seconds')")
    sleeper = Sleeper(session)
    sleeper.lie_down()
    assert sleeper.wait == 5
    db.rows("select pgbaton.update_queue('q', lease => '2 seconds')")
    assert sleeper.heard(), "a shorter lease wakes"
    sleeper.lie_down()
    assert sleeper.wait == 2


@pytest.mark.parametrize("level", LEVELS)
def test_turning_fifo_off_wakes_a_worker(open_session: Open, level: str) -> None:
    db, session, other = open_session(), open_session(), open_session()
    scene = Scene(db, "fifo")
    scene.create()
    scene.run_one_before_another()
    sleeper = Sleeper(session)
    sleeper.lie_down()
    other.begin(level)
    other.rows("select pgbaton.set_fifo_mode('q', false, true)")
    other.commit()
    assert sleeper.heard()


@pytest.mark.parametrize("level", LEVELS)
def test_a_worker_is_notified_once_per_sleep(open_session: Open, level: str) -> None:
    """Fifty enqueues, one transaction each or one for all, one notification."""
    db, session = open_session(), open_session()
    db.rows("select pgbaton.create_queue('q')")
    sleeper = Sleeper(session)
    before = db.one("select pgbaton.wake_ups()")
    for _ in range(2):
        sleeper.look()
        assert sleeper.heard() == 0
        for _ in range(50):
            db.enqueue("q")
        assert sleeper.heard() == 1
        db.claim("q", 100)
    assert db.one("select pgbaton.wake_ups()") == before + 2
    sleeper.look()
    db.begin(level)
    for _ in range(50):
        db.enqueue("q")
    db.commit()
    assert sleeper.heard() == 1


def test_a_rolled_back_notification_leaves_the_worker_asleep(open_session: Open) -> None:
    db, session, third = open_session(), open_session(), open_session()
    db.rows("select pgbaton.create_queue('q')")
    sleeper = Sleeper(session)
    sleeper.lie_down()
    db.never_waits()
    third.never_waits()
    db.begin()
    db.enqueue("q")
    third.enqueue("q")
    assert sleeper.heard() == 1, "by the other, whom the open one does not stop"
    db.rollback()
    third.enqueue("q")
    assert sleeper.heard() == 1


def test_an_idle_system_stays_idle(open_session: Open) -> None:
    """Beside a transaction that has written something else, too."""
    db, session, stranger = open_session(), open_session(), open_session()
    db.rows("select pgbaton.create_queue('q')")
    stranger.begin()
    stranger.rows("create table public.something ()")
    sleeper = Sleeper(session)
    for wait in [0.2, 30, 30, 30]:
        sleeper.look()
        assert sleeper.wait == wait


def test_workers_of_two_roles_may_share_a_name(open_session: Open) -> None:
    db, mine, theirs = open_session(), open_session(), open_session()
    db.rows("select pgbaton.create_queue('q'), pgbaton.create_queue('theirs')")
    db.rows("drop role if exists pgbaton_test_other")
    db.rows("create role pgbaton_test_other in role pgbaton_worker")
    db.rows("select pgbaton.grant_queue('pgbaton_test_other', 'theirs', 'work')")
    try:
        theirs.rows("set role pgbaton_test_other")
        sleeper, other = Sleeper(mine), Sleeper(theirs, "theirs")
        sleeper.lie_down()
        other.lie_down()
        channels = db.rows("select distinct channel from pgbaton.sleeper")
        assert len(channels) == 2
        theirs.rows("select pgbaton.wait_for_jobs('sleeper')")  # all of its queues
        theirs.rows("select * from pgbaton.claim_job_batch('sleeper')")
        db.enqueue("q")
        assert (sleeper.heard(), other.heard()) == (1, 0)
        db.enqueue("theirs")
        assert (sleeper.heard(), other.heard()) == (0, 1)
        other.lie_down()
        db.rows("select pgbaton.revoke_queue('pgbaton_test_other', 'theirs', 'work')")
        assert other.heard() == 1
        sleeper.lie_down()
        sleeper.heard()
        db.rows("select pgbaton.unrestrict_role('pgbaton_test_other')")
        assert sleeper.heard() == 1
    finally:
        theirs.rows("reset role")
        db.rows("delete from pgbaton.queue_grant")
        db.rows("drop role pgbaton_test_other")


def test_dropping_a_queue_wakes(db, open_session):
    """Else the worker would not hear of a new queue of the same name."""
    db.rows("select pgbaton.create_queue('q')")
    sleeper = open_session()
    channel = sleeper.one("select channel from pgbaton.wait_for_jobs('s', '{q}')")
    sleeper.rows(f'listen "{channel}"')
    db.rows("select pgbaton.drop_queue('q'), pgbaton.create_queue('q')")
    assert [note.channel for note in sleeper.conn.notifies(timeout=30, stop_after=1)] == [channel]
