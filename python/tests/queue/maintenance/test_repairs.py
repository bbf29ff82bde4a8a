"""Whatever is wrong with a watermark, a floor or an event, maintenance makes the job claimable."""

import pytest

pytestmark = pytest.mark.slow


LEVELS = ["read committed", "repeatable read", "serializable"]
LOSE_EVENTS = "delete from pgbaton.baton_release"
NEXT_EVENT = "nextval('pgbaton.baton_release_id_seq')"
NEXT_POSITION = "nextval('pgbaton.position_seq')"
NOW = "pgbaton._micros(pgbaton._now())"


def watermark(kind, value):
    lanes = "pgbaton.lane" if kind == "lane" else "(select 0 as id) as l"
    return f"""
        with marked as (update pgbaton.lane set has_watermark = true)
        insert into pgbaton.watermark select '{kind}', id, {value}, '3', pgbaton._now() from {lanes}
    """  # noqa: S608


def floor(value):
    return f"select setval('pgbaton.release_floor_seq', {value})"


# Each of these leaves a job in the queue q that the next claim would take, and returns it.
def ready(db, key="k"):
    return db.enqueue("q", key)


def released(db, key="k"):
    job = db.enqueue("q", key)
    token = db.claim("q")[job]
    db.rows(watermark("lane", NEXT_POSITION))
    db.rows("select pgbaton.release_jobs(array[%s::bigint], %s)", job, token)
    return job


def due(db, key="k"):
    return db.one(
        "select pgbaton.enqueue_job('q', singleton_key => %s, run_at => pgbaton._now() + '1 s')",
        key,
    )


def expired(db, key="k"):
    db.enqueue("q", key)
    [job] = db.claim("q", lease="1 second")
    return job


def waiting(db, key="k"):
    db.enqueue("q", key)
    db.complete(db.claim("q"))
    db.begin("repeatable read")
    job = db.enqueue("q", key)
    db.commit()
    return job


def deferred(db):
    job = waiting(db)
    db.rows(
        "insert into pgbaton.deferred_release"
        " select id, queue_id, '{3}', singleton_key from pgbaton.baton_release"
    )
    db.rows("update pgbaton.baton_release set singleton_key = null, blockers = '{3}'")
    return job


def resumed(db, key="k"):
    job = db.enqueue("q", key)
    db.rows("select pgbaton.pause_key('q', %s)", key)
    # What resume_key leaves if the holder is locked.
    db.rows("""
        with gone as (delete from pgbaton.paused_key returning queue_id, singleton_key)
        insert into pgbaton.baton_release (queue_id, singleton_key) select * from gone
    """)
    return job


def fail(db, claimed):
    for job, token in claimed.items():
        db.rows(
            "select pgbaton.fail_job(%s, 'no', lease_token => %s, retryable => false)", job, token
        )


def child(db, key="k", on_failed=None):
    parent = db.enqueue("parents")
    job = db.one(
        "select pgbaton.enqueue_job('q', singleton_key => %s, after => array[%s::bigint],"
        " on_failed => %s)",
        key,
        parent,
        on_failed or "wait",
    )
    if on_failed:
        fail(db, db.claim("parents"))
    else:
        db.complete(db.claim("parents"))
    return job


def child_of_failed(db):
    return child(db, on_failed="run")


DAMAGE = {
    "lane watermark": (ready, watermark("lane", NEXT_POSITION)),
    "lane watermark beyond all jobs": (ready, watermark("lane", 10**15)),
    "lost rewind": (released, "delete from pgbaton.rewind"),
    "floor above a rewind": (released, floor(NEXT_EVENT)),
    "floor beyond all events": (released, floor(10**15)),
    "due watermark": (due, watermark("due", NOW)),
    "due watermark in the future": (due, watermark("due", f"2 * {NOW}")),
    "lease watermark": (expired, watermark("lease", NOW)),
    "lease watermark in the future": (expired, watermark("lease", f"2 * {NOW}")),
    "watermark above a key event": (waiting, watermark("released", NEXT_EVENT)),
    "watermark above a parent event": (child, watermark("released", NEXT_EVENT)),
    "watermark beyond all events": (waiting, watermark("released", 10**15)),
    "lost key event": (waiting, LOSE_EVENTS),
    "lost event of deferred keys": (deferred, LOSE_EVENTS),
    "lost event of a resumed key": (resumed, LOSE_EVENTS),
    "lost event of a completed parent": (child, LOSE_EVENTS),
    "lost event of a failed parent": (child_of_failed, LOSE_EVENTS),
}


@pytest.fixture(autouse=True)
def queues(db, clock):
    db.rows("select pgbaton.create_queue('q', 'fifo', lease => '1 day', retry_delay => '0')")
    db.rows("select pgbaton.create_queue('parents')")
    db.rows("select pgbaton.run_maintenance()")


def maintain(db, level="read committed"):
    db.begin(level)
    assert "failed" not in db.one("select pgbaton.run_maintenance()")
    db.commit()


def health(db):
    return db.rows("select status, detail from pgbaton.health() where check_name = 'maintenance'")[
        0
    ]


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("name", DAMAGE)
def test_damage_is_explained_repaired_and_reported(db, clock, sound, name, level):
    make_job, damage = DAMAGE[name]
    job = make_job(db)
    clock.advance("10 minutes")
    db.rows(damage)
    assert db.causes(job)[0] == ("overlooked", "run_maintenance")
    maintain(db, level)
    claimed = db.claim("q")
    assert list(claimed) == [job]
    status, detail = health(db)
    assert (status, "had to repair" in detail) == ("warn", True)
    db.complete(claimed)
    sound()

    later = make_job(db)
    clock.advance("2 seconds")
    assert list(db.claim("q")) == [later], "later jobs need no maintenance"
    clock.advance("25 hours")
    maintain(db)
    assert health(db)[0] == "ok"


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("make_job", dict.fromkeys(make_job for make_job, _ in DAMAGE.values()))
def test_work_that_only_awaits_a_claim_is_no_damage(db, clock, make_job, level):
    job = make_job(db)
    clock.advance("10 minutes")
    assert ("overlooked", "run_maintenance") not in db.causes(job)
    maintain(db, level)
    assert list(db.claim("q")) == [job]
    assert health(db)[0] == "ok"


def test_a_failed_holder_in_a_queue_that_continues(db, sound):
    db.enqueue("q", "k")
    job = db.enqueue("q", "k")
    fail(db, db.claim("q"))
    maintain(db)
    assert (db.claim("q"), health(db)[0]) == ({}, "ok")
    db.rows("update pgbaton.queue set on_exhausted = 'continue'")
    maintain(db)
    assert (list(db.claim("q")), health(db)[0]) == ([job], "warn")
    sound()


def test_a_child_that_waits_for_an_operator_is_no_damage(db):
    child(db, on_failed="wait")
    for _ in range(2):
        maintain(db)
    assert (db.claim("q"), health(db)[0]) == ({}, "ok")


def test_a_lost_baton_lock(db, sound):
    job = waiting(db)
    db.rows("delete from pgbaton.baton_lock")
    assert list(db.claim("q")) == [job]
    sound()


@pytest.mark.parametrize(
    ("make_job", "search"),
    [
        (resumed, "select pgbaton._restore_holder_events(2)"),
        (child, "select pgbaton._restore_parent_events(2)"),
    ],
)
def test_a_search_continues_in_the_next_call_and_then_starts_over(db, make_job, search):
    for key in "abcde":
        make_job(db, key)
        db.rows(LOSE_EVENTS)
    db.rows("update pgbaton.span set changed_at = now() where singleton_key in ('b', 'c', 'e')")
    pages = []
    for _ in range(4):
        db.rows(search)
        pages.append(set(db.rows(f"{LOSE_EVENTS} returning singleton_key, parent_id")))
    assert [len(page) for page in pages] == [2, 2, 1, 2]
    assert len(set.union(*pages)) == 5


@pytest.mark.parametrize("is_ahead", [True, False])
def test_each_sequence_set_ahead_or_back(db, clock, is_ahead):
    sequences = db.rows("""
        select 'pgbaton.' || sequencename, min_value from pg_sequences
        where schemaname = 'pgbaton' order by 1
    """)
    for name, lowest in sequences:
        for make_job in (released, waiting, child):
            job = make_job(db)
            value = db.one("select pgbaton._sequence_value(%s)", name)
            if is_ahead:
                db.rows("select setval(%s, %s)", name, value + 64_000)
            else:
                db.rows("select setval(%s, %s, false)", name, lowest)
            clock.advance("10 minutes")
            if "repair_sequences" in db.one("select pgbaton.run_maintenance()").get("skipped", ""):
                db.rows("select pgbaton.repair_sequences()")
                maintain(db)
            claimed = db.claim("q")
            assert list(claimed) == [job], (name, make_job)
            db.complete(claimed)
            if not is_ahead and name.endswith("_id_seq") and value >= lowest:
                # Otherwise the next case would get ids that are in use.
                db.rows("select setval(%s, greatest(%s, nextval(%s)))", name, value, name)
