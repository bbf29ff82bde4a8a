"""The one turn of a tenant with many job types, against open transactions and old snapshots."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from datetime import timedelta

import pytest
from sessions import Session

pytestmark = pytest.mark.slow

Open = Callable[[], Session]
LEVELS = ["read committed", "repeatable read", "serializable"]
CLAIM = (
    "select id, lease_token, payload #>> '{}'"
    " from pgbaton.claim_job_batch('w', '{q}', %s, batch_size => %s::integer)"
)


@pytest.fixture(autouse=True)
def queue(db: Session, sound: Callable[[], None]) -> Iterator[None]:
    db.rows("select pgbaton.create_queue('q', lease => '1 h'), pgbaton.set_tenant_mode('q')")
    db.never_waits()
    yield
    sound()


@pytest.fixture
def other(open_session: Open) -> Session:
    return open_session()


def add(session: Session, tenant: str, types: str) -> None:
    """One job for each letter. Its payload is its tenant and type."""
    for job_type in types:
        session.rows(
            "select pgbaton.enqueue_job('q', to_jsonb(%s::text), job_type => %s, tags => %s)",
            tenant + job_type,
            job_type,
            [f"tenant:{tenant}"],
        )


def take(session: Session, size: int = 1, types: str = "") -> list[str]:
    return sorted(payload for *_, payload in session.rows(CLAIM, list(types) or None, size))


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("max_running", [None, 50])
def test_shares_are_equal_at_each_isolation_level(
    db: Session, level: str, max_running: int | None
) -> None:
    if max_running:
        db.rows("select pgbaton.set_tenant_limits('q', null, %s::integer)", max_running)
    add(db, "a", "uvwxyz" * 2)
    add(db, "b", "x" * 12)
    starts = take(db) + take(db)
    for _ in range(10):
        db.begin(level)
        starts += take(db)
        db.commit()
    assert starts[::2] == ["au", "av", "aw", "ax", "ay", "az"]
    assert starts[1::2] == ["bx"] * 6


@pytest.mark.parametrize("level", LEVELS[:2])
def test_lanes_that_were_all_created_at_once_share_one_turn(
    db: Session, open_session: Open, level: str
) -> None:
    producers = {job_type: open_session() for job_type in "xyz"}
    for job_type, producer in producers.items():
        producer.begin(level)
        add(producer, "a", job_type * 4)
    for producer in producers.values():
        producer.commit()
    add(db, "b", "x" * 8)
    assert Counter(take(db)[0][0] for _ in range(8)) == {"a": 4, "b": 4}


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("is_joined", [False, True])
def test_an_open_producer_keeps_the_turn_of_its_type(
    db: Session, other: Session, level: str, is_joined: bool
) -> None:
    add(db, "a", "xxyz")
    starts = take(db) if is_joined else []
    other.begin(level)
    add(other, "a", "y")
    starts += take(db) + take(db, 10) + take(db, 10)
    assert sorted(starts) == ["ax", "ax", "ay", "az"]
    other.commit()
    assert take(db, 10, "y") == ["ay"]


@pytest.mark.parametrize("open_types", ["x", "z", "xy", "wy", "wxyz"])
def test_an_open_producer_neither_adds_a_share_nor_starves_a_type(
    db: Session, other: Session, open_types: str
) -> None:
    add(db, "a", "wxyz" * 8)
    add(db, "b", "x" * 8)
    other.begin()
    add(other, "a", open_types)
    starts = [take(db)[0] for _ in range(16)]
    other.commit()
    assert starts[1::2] == ["bx"] * 8
    assert set(starts[::2]) == {"aw", "ax", "ay", "az"}


@pytest.mark.parametrize("end", ["commit", "rollback"])
@pytest.mark.parametrize("types", ["", "z"])
def test_two_claims_serve_one_joint_turn(db: Session, other: Session, end: str, types: str) -> None:
    add(db, "a", "xxyyzz")
    assert take(db) == ["ax"]
    other.begin()
    assert take(other, 2) == ["ay", "ay"]
    starts = take(db, 2, types)
    assert starts == ["az", "az"]
    other.end(end)
    assert take(db, 10) == (["ax"] if end == "commit" else ["ax", "ay", "ay"])


@pytest.mark.parametrize("level", LEVELS[1:])
def test_an_old_snapshot_that_empties_a_joint_turn_loses_no_job(
    db: Session, other: Session, level: str
) -> None:
    add(db, "a", "xxy")
    assert take(db) == ["ax"]
    other.begin_with_snapshot(level)
    add(db, "a", "y")
    assert take(other, 10) == ["ax", "ay"]
    assert take(other, 10) == []
    other.commit()
    assert take(db, 10, "y") == ["ay"]


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("claims_too", [False, True])
def test_a_slot_that_is_about_to_be_freed_is_not_lost_to_an_empty_type(
    db: Session, other: Session, level: str, claims_too: bool
) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', max_running => 1)")
    for job_type in "xy":
        add(db, "a", job_type)
        db.complete(db.claim("q"))
    add(db, "a", "z")
    running = db.claim("q")
    other.begin(level)
    other.complete(running)
    if claims_too:
        assert take(other) == []
    add(db, "a", "x")
    assert take(db) == []
    other.commit()
    assert take(db, 10, "x") == ["ax"]


def test_a_claim_that_fills_a_tenant_keeps_a_slot_that_is_freed_meanwhile(
    db: Session, other: Session
) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', max_running => 2)")
    add(db, "a", "xyzxyz")
    running = db.claim("q", 1)
    other.begin()
    assert take(other, 10) == ["ay"]
    db.complete(running)
    assert take(db) == []
    other.commit()
    assert take(db, 10, "z") == ["az"]


def test_a_claim_keeps_a_slot_that_is_freed_after_it_has_counted(
    db: Session, other: Session
) -> None:
    db.rows("select pgbaton.set_tenant_limits('q', max_running => 2)")
    add(db, "a", "xyxyxy")
    first, running = db.claim("q", 1), db.claim("q", 1)
    db.complete(first)
    db.begin()
    db.rows("lock table pgbaton.joint_turn in share mode")  # stops the claim before it drops turns
    claim = other.start(CLAIM, None, 1).until_blocked(db)
    db.complete(running)
    db.commit()
    assert len(claim.rows()) == 1
    assert len(take(db, 10)) == 1


def test_a_wait_ends_with_the_pause_of_a_joint_turn(db: Session) -> None:
    add(db, "a", "xxy")
    assert take(db) == ["ax"]
    db.rows("select pgbaton.pause_tenant('q', 'a', '20 s')")
    waits = [db.one("select wait from pgbaton.wait_for_jobs('v', '{q}', '{y}')") for _ in range(2)]
    assert timedelta(0) < waits[1] <= timedelta(seconds=20)


@pytest.mark.parametrize("types", ["x", "xy"])
@pytest.mark.parametrize(("small_tenants", "max_running"), [(9, None), (50, None), (9, 1000)])
def test_an_open_claim_keeps_only_its_own_jobs_from_others(
    db: Session, other: Session, small_tenants: int, max_running: int | None, types: str
) -> None:
    if max_running:
        db.rows("select pgbaton.set_queue_limits('q', %s::integer)", max_running)
    for tenant in range(small_tenants):
        add(db, str(tenant), types[tenant % len(types)])
    add(db, "big ", types * 20)
    other.begin()
    assert len(take(other, small_tenants + 1)) == small_tenants + 1
    assert len(take(db, 10)) == 10
    other.commit()


@pytest.mark.parametrize("level", LEVELS[:2])
@pytest.mark.parametrize("end", ["commit", "rollback"])
@pytest.mark.parametrize(("open_types", "types"), [("x", "y"), ("x", "yz"), ("xy", "yz"), ("", "")])
def test_an_open_claim_leaves_a_tenant_its_turns(
    db: Session, other: Session, level: str, end: str, open_types: str, types: str
) -> None:
    add(db, "a", "xyz" * 12)
    add(db, "b", "y" * 16)
    assert take(db) + take(db) == ["ax", "by"]
    other.begin()
    assert take(other, 1, open_types)[0][0] == "a"
    starts = []
    for _ in range(12):
        db.begin(level)
        starts += take(db, 1, types)
        db.commit()
    assert Counter(start[0] for start in starts[2:]) == {"a": 5, "b": 5}
    assert {start[1] for start in starts if start[0] == "a"} == set(types or "xyz")
    other.end(end)
    assert Counter(take(db)[0][0] for _ in range(8)) == {"a": 4, "b": 4}


def test_an_open_claim_at_the_limit_of_a_queue_leaves_a_tenant_its_turns(
    db: Session, other: Session
) -> None:
    db.rows("select pgbaton.set_queue_limits('q', 2)")
    add(db, "b", "y" * 8)
    add(db, "a", "xy" * 8)
    running = db.claim("q", 1)
    other.begin()
    assert take(other, 1, "x") == ["ax"]
    starts = []
    for _ in range(8):
        db.complete(running)
        running = db.claim("q", 1)
        starts.append(db.one("select payload #>> '{}' from pgbaton.get_job(%s)", *running))
    other.commit()
    assert Counter(start[0] for start in starts[2:]) == {"a": 3, "b": 3}


def test_an_empty_type_gets_no_turn_beside_an_open_claim(db, other):
    add(db, "a", "xxxy")
    assert take(db) == ["ax"]
    db.rows("select pgbaton.cancel_jobs(null, array[id]) from pgbaton.jobs where job_type = 'y'")
    other.begin()
    assert take(other, 1, "x") == ["ax"]
    turns = "select position from pgbaton.turn union all select position from pgbaton.joint_turn"
    before = db.rows(turns)
    assert take(db, 1, "y") == []
    assert db.rows(turns) == before
    other.commit()
    add(db, "a", "y")
    assert take(db, 10) == ["ax", "ay"]


@pytest.mark.parametrize("end", ["commit", "rollback"])
@pytest.mark.parametrize("is_joined", [False, True])
@pytest.mark.parametrize("size", [1, 20])
def test_a_limited_tenant_that_another_claim_holds_is_passed_over(db, other, end, is_joined, size):
    """Its turns are neither moved nor doubled, and it gets its share afterwards."""
    db.rows("select pgbaton.set_tenant_limits('q', 'a', 100)")
    add(db, "a", "xyz" * 8)
    add(db, "b", "x" * 8)
    if is_joined:
        assert take(db) + take(db) == ["ax", "bx"]
    other.begin()
    assert take(other)[0][0] == "a"
    turns = """
        select t.position, t.xmax::text from pgbaton.turn as t
        join pgbaton.lane as l on l.id = t.lane_id where l.tenant = 'a'
        union all select position, xmax::text from pgbaton.joint_turn where tenant = 'a' order by 1
    """
    before = db.rows(turns)
    assert set(take(db, size)) == {"bx"}
    assert db.rows(turns) == before
    other.end(end)
    add(db, "b", "x" * 8)
    assert Counter(take(db)[0][0] for _ in range(8)) == {"a": 4, "b": 4}
