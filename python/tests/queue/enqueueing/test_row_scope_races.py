"""A job that map_rows sets aside or takes up meanwhile is neither lost nor stuck."""

import pytest

TAG = "map_rows:0123456789abcdef"
SET_ASIDE = "select pgbaton.spark_set_aside('q')"
TAKE_UP = "select pgbaton.spark_take_up('q', %s, %s)"


@pytest.fixture(params=["standard", "fifo"])
def jobs(db, request):
    db.rows("select pgbaton.create_queue('q', %s)", request.param)
    key = "k" if request.param == "fifo" else None
    return [db.enqueue("q", key, tags=[TAG]) for _ in range(2)]


@pytest.mark.parametrize("end", ["commit", "rollback"])
@pytest.mark.parametrize(
    ("report", "state"),
    [
        ("complete_job(%s, lease_token => %s)", "completed"),
        ("extend_leases(array[%s::bigint], %s)", "active"),
    ],
)
def test_a_report_waits_for_its_job_to_be_set_aside(
    db, open_session, sound, jobs, end, report, state
):
    call, worker = open_session(), open_session()
    [(job, token)] = db.claim("q", 1, "1 second").items()
    call.begin()
    assert call.one(SET_ASIDE) == 2
    waiting = worker.start(f"select pgbaton.{report}", job, token).until_blocked(call)
    call.end(end)
    waiting.rows()
    assert db.one("select state::text from pgbaton.jobs where id = %s", job) == state
    if state == "active":
        assert db.one("select lease_until > now() + '1 minute' from pgbaton.held_span")
        db.complete({job: token})
    db.rows(TAKE_UP, jobs, TAG)
    assert list(db.claim("q")) == jobs[1:]
    sound()


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_key_goes_on_while_its_next_row_is_taken_up(db, open_session, sound, jobs, end):
    call = open_session()
    running = db.claim("q", 1)
    db.rows(SET_ASIDE)
    db.rows(TAKE_UP, list(running), TAG)
    call.begin()
    assert call.one(TAKE_UP, jobs, TAG) == 1
    db.never_waits()
    db.complete(running)
    call.end(end)
    assert list(db.claim("q")) == jobs[1:]
    sound()
