"""Retry delays, and what counts as an attempt."""

from __future__ import annotations

from collections.abc import Callable
from itertools import pairwise

import pytest
from calls import state
from sessions import Clock, Session

pytestmark = pytest.mark.slow


Open = Callable[[], Session]


@pytest.fixture
def q(db: Session) -> Session:
    """The session that arranges and looks, with a queue q of three attempts."""
    db.rows("select pgbaton.create_queue('q', max_attempts => 3)")
    return db


@pytest.fixture
def later(db: Session, clock: Clock) -> Callable[[list[int]], list[float]]:
    """In how many seconds jobs run again."""
    clock.skip_midnight()
    return lambda jobs: [
        row[0]
        for row in db.rows(
            "select extract(epoch from j.run_at - pgbaton._now())::double precision"
            " from unnest(%s::bigint[]) with ordinality as i (id, no)"
            " cross join lateral pgbaton.get_job(i.id) as j order by i.no",
            jobs,
        )
    ]


Later = Callable[[list[int]], list[float]]


def fail_all(db: Session) -> list[int]:
    failed: list[int] = []
    while held := db.claim("q", 1000):
        db.rows(
            "select pgbaton.fail_jobs(%s, array_fill('no'::text, array[%s]), %s)",
            list(held), len(held), next(iter(held.values())),
        )  # fmt: skip
        failed += held
    return failed


def test_jitter_spreads_simultaneous_retries(db: Session, later: Later, clock: Clock) -> None:
    """By default each wait is drawn between half of what the curve says and all of it."""
    db.rows("select pgbaton.create_queue('q', max_attempts => null)")
    db.enqueue_batch("q", 1000)
    for wait in (1, 2, 4, 8):
        waits = sorted(later(fail_all(db)))
        assert len(waits) == 1000
        assert wait / 2 <= waits[0] < 0.55 * wait
        assert 0.95 * wait < waits[-1] <= wait
        assert len(set(waits)) > 900
        assert max(b - a for a, b in pairwise(waits)) < wait / 20
        clock.advance("8 s")


CURVES: dict[str, tuple[dict[str, object], list[float]]] = {
    "constant": ({"retry_delay": "10 s", "retry_backoff": False}, [10, 10, 10]),
    "linear": ({"backoff_schedule": ["10 s", "20 s", "30 s"]}, [10, 20, 30]),
    "list": ({"backoff_schedule": ["1 s", "1 hour"]}, [1, 3600, 3600]),
    "exponential": ({"retry_delay": "10 s", "retry_backoff": True}, [10, 20, 40]),
}


def test_retry_settings_are_read_at_the_failure(q: Session, later: Later) -> None:
    """What a job brings itself stays with it."""
    plain = q.enqueue("q")
    own = q.enqueue("q", retry_delay="7 s", retry_backoff=False)
    q.rows("select pgbaton.update_queue('q', retry_delay => '1 minute', retry_backoff => false)")
    assert fail_all(q) == [plain, own]
    assert later([plain, own]) == [60, 7]
    q.rows("select pgbaton.update_queue('q', retry_delay => '2 minutes')")
    assert later([plain, own]) == [60, 7], "a wait that has begun stays"


def test_max_attempts_is_read_at_the_failure(q: Session) -> None:
    plain, own = q.enqueue("q"), q.enqueue("q", max_attempts=3)
    q.rows("select pgbaton.update_queue('q', max_attempts => 1)")
    fail_all(q)
    assert [state(q, job) for job in (plain, own)] == ["failed", "retry"]


@pytest.mark.parametrize("fate", ["hangs before", "is killed", "hangs with the job"])
def test_a_stuck_recovery_delays_only_its_job(
    q: Session, open_session: Open, clock: Clock, fate: str
) -> None:
    """Recovery is part of each claim."""
    clock.skip_midnight()
    first, second = q.enqueue_batch("q", 2)
    assert list(q.claim("q", 1, "5 s")) == [first]
    reaper = open_session()
    reaper.begin()
    reaper.rows("select pgbaton.run_maintenance()")
    clock.advance("6 s")
    if fate != "hangs before":
        reaper.rows("select pgbaton.recover_stale_jobs()")
    if fate == "is killed":
        q.rows("select pg_terminate_backend(%s, 30000)", reaper.pid)
    q.never_waits()
    others = [second] if fate == "hangs with the job" else [first, second]
    assert sorted(q.claim("q", 10)) == others, "nobody else has to wait"
    if fate == "hangs with the job":
        reaper.rollback()
        assert list(q.claim("q")) == [first]
