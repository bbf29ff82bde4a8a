"""Handing a busy key to its next job, against concurrent transactions."""

import pytest
from internals import newest_watermark, pending_releases

TURN = """
    select id, lease_token
    from pgbaton.report_and_claim(
        '[]', 'w', '[{"queue": "q"}]',
        completed_ids => %s::bigint[], completed_tokens => %s::bigint[]
    )
    where kind = 'claimed'
"""
HAND_OVERS = (
    "select coalesce(pg_stat_get_xact_function_calls('pgbaton._lease_successors'::regproc), 0)"
)
CANCEL = "select pgbaton.cancel_jobs(job_ids => %s::bigint[])"


@pytest.fixture(autouse=True)
def queue(db, clock, sound):
    """The clock stands still, so only the first claim of a session runs maintenance."""
    db.rows("select pgbaton.create_fifo_queue('q')")
    db.rows("set track_functions = 'pl'")
    yield
    sound()


@pytest.fixture
def other(open_session):
    session = open_session()
    session.begin()
    return session


def start_turn(session, held):
    return session.start(TURN, list(held), list(held.values()))


def turn(session, held):
    return dict(start_turn(session, held).rows())


def begin_hand_over(session, held):
    session.begin()
    before = session.one(HAND_OVERS)
    claimed = turn(session, held)
    assert session.one(HAND_OVERS) == before + 1
    return claimed


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_others_see_both_steps_or_neither(db, other, end):
    first, second, _ = db.enqueue_batch("q", 3, ["a"] * 3)
    assert list(begin_hand_over(db, turn(db, {}))) == [second]
    other.never_waits()
    assert other.claim("q") == {}
    other.enqueue("q", "a")
    other.commit()
    db.end(end)
    running = other.rows("select id from pgbaton.jobs where state = 'active'")
    assert running == [(second if end == "commit" else first,)]


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_locked_successor_is_neither_awaited_nor_overtaken(db, other, end):
    _, second, third, _, next_of_b = (db.enqueue("q", key) for key in "aaabb")
    held = turn(db, {})
    other.rows(CANCEL, [second])
    db.never_waits()
    assert list(begin_hand_over(db, held)) == [next_of_b]
    db.commit()
    other.end(end)
    assert list(turn(db, {})) == [third if end == "commit" else second]


def test_it_holds_no_later_job_while_it_waits_for_a_locked_one(db, other):
    first, second, *successors = db.enqueue_batch("q", 4, list("abab"))
    held = turn(db, {})
    other.rows(CANCEL, [first])
    waiting = start_turn(db, held).until_blocked(other)
    other.never_waits()
    other.rows(CANCEL, [second])
    other.commit()
    assert list(dict(waiting.rows())) == successors


@pytest.mark.parametrize("commits_first", [False, True])
def test_the_job_of_an_open_producer_is_not_stranded(db, other, commits_first):
    db.enqueue_batch("q", 3, list("abb"))
    held = turn(db, {})
    late = other.enqueue("q", "a")
    db.never_waits()
    begin_hand_over(db, held)
    for session in (other, db) if commits_first else (db, other):
        session.commit()
    assert list(turn(db, {})) == [late]


def allocate_positions(db):
    """As an earlier backlog would, so that the lane's watermark has room to rise."""
    db.rows("select setval('pgbaton.position_seq', nextval('pgbaton.position_seq') + 64000)")


def test_a_slow_handler_gets_hand_overs_and_the_watermarks_follow(db, clock):
    ids = db.enqueue_batch("q", 4, ["a"] * 4)
    held = turn(db, {})
    for job in ids[1:]:
        allocate_positions(db)
        clock.advance("3 s")
        before = {kind: newest_watermark(db.conn, kind) for kind in ("horizon", "lease", "lane")}
        held = begin_hand_over(db, held)
        db.commit()
        assert list(held) == [job]
    assert all(newest_watermark(db.conn, kind) > value for kind, value in before.items())


def test_a_slow_handler_does_not_miss_a_job_that_became_due(db, clock):
    _, second = db.enqueue_batch("q", 2, ["a"] * 2)
    held = turn(db, {})
    due = db.one("select pgbaton.enqueue_job('q', singleton_key => 'b', delay => '1 s')")
    clock.advance("2 s")
    assert list(turn(db, held)) == [second, due]


def test_a_slow_handler_recovers_an_expired_lease(db, clock):
    db.rows("select pgbaton.create_queue('plain')")
    lost = db.enqueue("plain")
    db.claim("plain", lease="1 s")
    db.enqueue_batch("q", 2, ["a"] * 2)
    held = turn(db, {})
    clock.advance("2 s")
    turn(db, held)
    assert db.one("select state::text from pgbaton.get_job(%s)", lost) != "active"


def test_a_slow_handler_processes_the_events_of_other_queues(db, open_session, clock):
    db.rows("select pgbaton.create_queue('plain')")
    db.enqueue_batch("q", 2, ["a"] * 2)
    held, other = turn(db, {}), open_session()
    parent = other.enqueue("plain")
    other.rows("select pgbaton.enqueue_job('plain', after => array[%s::bigint])", parent)
    other.complete(other.claim("plain"))
    assert pending_releases(db.conn) == 1
    clock.advance("0.11 s")
    turn(db, held)
    assert pending_releases(db.conn) == 0


def test_a_slow_handler_runs_the_sweep(db, clock):
    db.enqueue_batch("q", 2, ["a"] * 2)
    held = turn(db, {})
    before = newest_watermark(db.conn, "sweep")
    clock.advance("11 s")
    turn(db, held)
    assert newest_watermark(db.conn, "sweep") > before


def due_for_a_lane_watermark(db, clock):
    """A running job whose hand-over would record the first watermark of its lane."""
    ids = db.enqueue_batch("q", 3, ["a"] * 3)
    allocate_positions(db)
    held = turn(db, {})
    clock.advance("2 s")
    return ids, held


def test_it_holds_no_lane_while_it_waits_for_a_job(db, other, clock):
    (first, *_), held = due_for_a_lane_watermark(db, clock)
    other.rows(CANCEL, [first])
    waiting = start_turn(db, held).until_blocked(other)
    other.never_waits()
    other.rows("select pgbaton.drop_queue('q', force => true)")
    other.commit()
    assert waiting.rows() == []


def test_a_queue_is_dropped_after_a_hand_over_that_locked_its_lane(db, other, clock):
    _, held = due_for_a_lane_watermark(db, clock)
    begin_hand_over(db, held)
    assert newest_watermark(db.conn, "lane") > 0
    dropping = other.start("select pgbaton.drop_queue('q', force => true)").until_blocked(db)
    db.commit()
    dropping.rows()
    other.commit()
    assert newest_watermark(db.conn, "lane") == 0


def test_a_late_completion_counts_on_the_last_attempt(db, clock):
    db.rows("select pgbaton.update_queue('q', max_attempts => 1, lease => '1 s')")
    first, second = db.enqueue_batch("q", 2, ["a"] * 2)
    held = turn(db, {})
    clock.advance("2 s")
    assert list(turn(db, held)) == [second]
    assert db.one("select state::text from pgbaton.get_job(%s)", first) == "completed"


def test_a_repeated_call_takes_no_further_job(db, open_session):
    db.enqueue_batch("q", 3, ["a"] * 3)
    held, again = turn(db, {}), open_session()
    assert turn(again, {}) == {}
    begin_hand_over(db, held)
    waiting = start_turn(again, held).until_blocked(db)
    db.commit()
    assert waiting.rows() == []


@pytest.mark.parametrize(("index", "state"), [(1, "cancelling"), (5, "unscheduled")])
def test_a_cancellation_that_waited_finds_its_job_in_the_split_span(db, other, index, state):
    ids = db.enqueue_batch("q", 20, ["a"] * 20)
    begin_hand_over(db, turn(db, {}))
    waiting = other.start(CANCEL, [ids[index]]).until_blocked(db)
    db.commit()
    waiting.rows()
    other.commit()
    assert db.one("select state::text from pgbaton.get_job(%s)", ids[index]) == state


def test_a_child_that_is_added_meanwhile_is_released(db, other):
    first, _ = db.enqueue_batch("q", 2, ["a"] * 2)
    begin_hand_over(db, turn(db, {}))
    add = "select pgbaton.enqueue_job('q', singleton_key => 'b', after => %s::bigint[])"
    adding = other.start(add, [first]).until_settled()
    db.commit()
    child = adding.one()
    other.commit()
    assert list(turn(db, {})) == [child]


def test_a_new_limit_counts_the_job_that_was_handed_over(db, other):
    db.enqueue_batch("q", 2, ["a"] * 2)
    begin_hand_over(db, turn(db, {}))
    limiting = other.start("select pgbaton.set_queue_limits('q', max_running => 1)")
    limiting.until_blocked(db)
    db.commit()
    limiting.rows()
    other.commit()
    db.enqueue("q", "b")
    assert turn(db, {}) == {}


@pytest.mark.parametrize("isolation", ["repeatable read", "serializable"])
def test_an_old_snapshot_does_not_miss_a_pause(db, other, isolation):
    db.enqueue_batch("q", 2, ["a"] * 2)
    held = turn(db, {})
    db.begin_with_snapshot(isolation)
    other.rows("select pgbaton.pause_key('q', 'a')")
    other.commit()
    assert start_turn(db, held).refusal() == "40001"
    db.rollback()
