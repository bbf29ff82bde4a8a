"""An idle worker reads none of the events that an old snapshot retains, whatever wrote them."""

import itertools
from collections.abc import Callable, Iterator

import pytest
from cost import measure
from sessions import Clock, Session

pytestmark = pytest.mark.slow

EVENTS = 200
IDLE_CALLS = [
    "claim_job_batch('w', '{q}')",
    """report_and_claim('[]', 'w', '[{"queue": "q"}]')""",
    """report_and_claim('[]', 'w', '[{"queue": "q"}]', max_wait => '30 s', filter_id => 1)""",
    "claim_announced('w', 1, '{1}')",
    "wait_for_jobs('other', '{q}')",
    "wait_for_subscriptions('third')",
]
NUMBERS = itertools.count()


def new_keys(count: int) -> list[str]:
    return [f"k {next(NUMBERS)}" for _ in range(count)]


def work_off(db: Session) -> None:
    while jobs := db.claim("q", 1000):
        db.complete(jobs)


def let_keys_run_dry(db: Session, producer: Session, count: int) -> None:
    """The producer stays open."""
    keys = new_keys(count)
    db.enqueue_batch("q", count, keys)
    jobs = db.claim("q", count)
    producer.begin()
    producer.enqueue_batch("q", count, keys)
    db.complete(jobs)
    assert db.claim("q") == {}


def producers_with_snapshots(db: Session, other: Session) -> None:
    for level in ("repeatable read", "serializable"):
        other.begin(level)
        other.enqueue_batch("q", EVENTS // 2, new_keys(EVENTS // 2))
        other.commit()


def workers_with_snapshots(db: Session, other: Session) -> None:
    db.enqueue_batch("q", EVENTS, new_keys(EVENTS))
    jobs = db.claim("q", EVENTS)
    other.begin("repeatable read")
    other.complete(jobs)
    other.commit()


def dry_keys(db: Session, other: Session) -> None:
    for _ in range(EVENTS // 8):
        let_keys_run_dry(db, other, 8)
        other.commit()
        work_off(db)


def deferred_keys(db: Session, other: Session) -> None:
    for _ in range(EVENTS // 10):
        let_keys_run_dry(db, other, 10)
        other.commit()
        work_off(db)


def parents(db: Session, other: Session) -> None:
    other.begin("repeatable read")
    for key in new_keys(EVENTS):
        other.enqueue("q", key, after=[other.enqueue("q", f"parent of {key}")])
    other.commit()


def failed_holders(db: Session, other: Session) -> None:
    other.begin("repeatable read")
    for _ in range(EVENTS):
        other.rows("select pgbaton.update_queue('q', on_exhausted => 'continue')")
    other.commit()


SOURCES = [
    producers_with_snapshots, workers_with_snapshots, dry_keys, deferred_keys, parents,
    failed_holders,
]  # fmt: skip


@pytest.fixture(autouse=True)
def old_snapshot(db: Session, open_session: Callable[[], Session]) -> Iterator[None]:
    db.rows("select pgbaton.create_fifo_queue('q', lease => '1 day')")
    dump = open_session()
    dump.begin_with_snapshot("repeatable read")
    yield
    dump.rollback()


def last_event(db: Session) -> int:
    return db.one("select coalesce(pg_sequence_last_value('pgbaton.baton_release_id_seq'), 0)")


def events_read(db: Session, call: str) -> int:
    db.begin()
    reads = measure(db, f"select from pgbaton.{call}").reads
    db.commit()
    return sum(rows for name, rows in reads.items() if "_release" in name)


def assert_idle_calls_are_cheap(db: Session, clock: Clock) -> None:
    # Beside an open writer, a wait looks behind the watermarks for up to a minute.
    for _ in range(12):
        clock.advance("11 seconds")
        work_off(db)
    reads = {call: max(events_read(db, call) for _ in range(3)) for call in IDLE_CALLS}
    assert max(reads.values()) < EVENTS / 2, reads


@pytest.mark.parametrize("source", SOURCES)
def test_idle_calls_skip_the_processed_events(db, open_session, clock, sound, source):
    before = last_event(db)
    source(db, open_session())
    work_off(db)
    assert last_event(db) - before >= EVENTS
    assert_idle_calls_are_cheap(db, clock)
    sound()


@pytest.mark.parametrize("blocked", [1, 20])
def test_idle_calls_skip_those_after_an_event_that_stays(db, open_session, clock, sound, blocked):
    producer = open_session()
    let_keys_run_dry(db, producer, blocked)
    for _ in range(2):
        producers_with_snapshots(db, open_session())
        work_off(db)
    assert_idle_calls_are_cheap(db, clock)
    producer.commit()
    assert len(db.claim("q", 100)) == blocked
    sound()


def test_deferring_keys_skips_the_events_of_earlier_deferrals(db, open_session, clock):
    producer = open_session()
    for _ in range(5):
        deferred_keys(db, producer)
    assert_idle_calls_are_cheap(db, clock)
    keys = new_keys(10)
    db.enqueue_batch("q", 10, keys)
    jobs = db.claim("q")
    producer.begin()
    producer.enqueue_batch("q", 10, keys)
    db.complete(jobs)
    db.begin()
    reads = measure(db, f"select from pgbaton.{IDLE_CALLS[0]}").reads
    db.commit()
    assert db.one("select count(*) from pgbaton.deferred_release") == 10
    assert reads.get("baton_release_key_idx", 0) < 50
