"""A bulk action covers the jobs that matched when it began, once each, and ends."""

from datetime import timedelta

import psycopg
import pytest

from pgbaton import Client

pytestmark = pytest.mark.slow

JOBS = 6


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        client.create_queue("q", max_attempts=1)
        client.set_fifo_mode("q", False)
        yield client


def act(client, action, search, meanwhile=lambda: None, **move):
    """Acts on two jobs a step, and returns how many it changed."""
    done, after = 0, None
    for _ in range(100):
        step = client.act_on_jobs(action, search, max_rows=2, after=after, **move)
        done += step.done
        if (after := step.next_after) is None:
            return done
        meanwhile()
    pytest.fail("the action does not end")


def enqueue(client, queue="q"):
    return client.enqueue_batch(queue, range(JOBS), ["k"] * JOBS)


def claim(client, queue="q", worker="w", count=100):
    return client.claim_job_batch(worker, [queue], batch_size=count)


def fail(client, jobs, error="refused"):
    for job in jobs:
        client.fail_job(job.id, error, job.lease_token)


def set_clock(conn, expression):
    conn.execute(
        "create or replace function pgbaton._now() returns timestamptz language sql volatile"
        f" as $$ select {expression} $$"
    )


@pytest.mark.parametrize("action", ["retry", "requeue", "skip", "delete", "erase"])
@pytest.mark.parametrize(
    "search",
    [{"queue": "q"}, {"singleton_key": "k"}, {"singleton_key": "k", "ids": list(range(1, 999))}],
)
def test_jobs_fail_faster_than_the_action_goes(client, action, search):
    def fail_more():
        enqueue(client)
        fail(client, claim(client))

    fail_more()
    assert act(client, action, search, fail_more) == JOBS


@pytest.mark.parametrize("action", ["cancel", "delete", "reschedule", "prioritize"])
@pytest.mark.parametrize("search", [{"queue": "q"}, {"singleton_key": "k"}])
def test_producers_are_faster_than_the_action(dsn, client, action, search):
    move = {"priority": 7} if action == "prioritize" else {}
    with Client(dsn) as other:

        def produce():
            enqueue(other)  # its new ids are below those of the client's first jobs
            enqueue(client)

        produce()
        assert act(client, action, search, produce, **move) == 2 * JOBS


def test_jobs_that_start_later_are_not_cancelled_as_running(client):
    enqueue(client)
    claim(client, count=3)

    def start_more():
        enqueue(client)
        claim(client)

    assert act(client, "cancel", {"states": ["active"]}, start_more) == 3


def test_jobs_that_finish_later_are_not_erased(client):
    ids = enqueue(client)
    client.cancel_jobs(job_ids=ids[:3])
    assert act(client, "erase", {"queue": "q"}, lambda: client.cancel_jobs(job_ids=ids)) == 3


@pytest.mark.parametrize(
    ("search", "expected"),
    [
        ({"queue": "again"}, JOBS),
        ({"states": ["retry"]}, 4),
        ({"error": "Refused"}, 3),
        ({"cause": "refused"}, 3),
        ({"worker_id": "w"}, 3),
    ],
)
def test_jobs_that_run_meanwhile_count_as_they_were(client, search, expected):
    client.create_queue("again", max_attempts=100, retry_delay=timedelta(0))
    client.set_fifo_mode("again", False)
    enqueue(client, "again")
    ours, others = claim(client, "again", count=3), claim(client, "again", "other", count=1)
    fail(client, ours)
    fail(client, others, "timeout")
    assert act(client, "cancel", search, lambda: fail(client, claim(client, "again"))) == expected


@pytest.mark.parametrize("action", ["cancel", "delete"])
@pytest.mark.parametrize(
    ("search", "expected"),
    [({"states": ["pending"]}, 3), ({"holds_key": True}, 3), ({"queue": "f"}, 12)],
)
def test_a_job_that_gets_its_key_from_the_action_counts_as_waiting(
    client, action, search, expected
):
    client.create_fifo_queue("f")
    for key in "abc" * 4:
        client.enqueue_job("f", singleton_key=key)
    assert act(client, action, search) == expected


@pytest.mark.parametrize("search", [{"states": ["pending", "active"]}, {"holds_key": True}])
def test_a_job_that_gets_its_key_and_starts_counts_as_waiting(client, search):
    client.create_fifo_queue("f")
    for key in "abc" * 4:
        client.enqueue_job("f", singleton_key=key)
    assert act(client, "cancel", search, lambda: claim(client, "f")) == 3


@pytest.mark.parametrize("search", [{"states": ["retry"]}, {"error": "429"}])
def test_jobs_that_snooze_again_are_covered(client, search):
    def snooze():
        for job in claim(client):
            client.release_jobs([job.id], job.lease_token, error_message="429")

    enqueue(client)
    snooze()
    assert act(client, "cancel", search, snooze) == JOBS


@pytest.mark.parametrize("search", [{"states": ["pending"]}, {"holds_key": True}])
def test_holders_that_become_due_are_covered(conn, client, search):
    client.create_fifo_queue("f")
    for key in "abcdef":
        client.enqueue_job("f", singleton_key=key, delay=timedelta(hours=1))
    set_clock(conn, "clock_timestamp() + interval '2 hours'")
    assert act(client, "cancel", search, client.run_maintenance) == 6


def test_holders_that_are_resumed_are_covered(client):
    client.create_fifo_queue("f")
    for key in "abcdef":
        client.enqueue_job("f", singleton_key=key)
        client.pause_key("f", key)

    def resume():
        for key in "abcdef":
            client.resume_key("f", key)

    assert act(client, "cancel", {"states": ["pending"]}, resume) == 6


def test_dead_letters_that_are_purged_meanwhile_are_erased(client):
    enqueue(client)
    fail(client, claim(client, count=JOBS - 1))

    def purge():
        fail(client, claim(client))
        client.purge_dead_jobs("q")

    assert act(client, "erase", {"queue": "q"}, purge) == JOBS - 1


@pytest.mark.parametrize("action", ["retry", "requeue", "erase"])
@pytest.mark.parametrize("time", ["12:00", "11:00"])
def test_a_clock_that_stands_or_was_set_back(conn, client, action, time):
    set_clock(conn, "timestamptz '2030-01-01 12:00+00'")
    enqueue(client)
    fail(client, claim(client))
    set_clock(conn, f"timestamptz '2030-01-01 {time}+00'")
    assert act(client, action, {"queue": "q"}, lambda: fail(client, claim(client))) == JOBS


@pytest.mark.parametrize("action", ["retry", "cancel"])
@pytest.mark.parametrize(
    "after", ["b", "b1_2_3_", "b1_2_3_x", f"b{10**18}_2_3_1", f"b1_{2**63}_3_1"]
)
def test_a_malformed_cursor_is_refused(client, action, after):
    with pytest.raises(psycopg.errors.InvalidParameterValue, match="after is"):
        client.act_on_jobs(action, {"queue": "q"}, after=after)
