"""The delays that `Snooze` and `Retry` accept."""

import copy
import pickle
from contextvars import copy_context
from datetime import UTC, datetime, timedelta, timezone
from email.utils import format_datetime

import pytest
from process_handlers import in_chunks
from workers import running, wait_until

from pgbaton import Retry, Snooze, Worker
from pgbaton._runtime.delays import seconds_of
from pgbaton._runtime.outcomes import CURRENT_JOB, of_error
from pgbaton._runtime.reporting.snoozes import ImmediateSnoozes
from pgbaton.testing import run_jobs

HOUR = timedelta(hours=1)
FLOOR = timedelta(seconds=0.25)
QUICK = timedelta(milliseconds=10)
PASSED = [
    timedelta(seconds=-0.2),
    timedelta.min,
    "-1",
    "-5 minutes",
    datetime(2020, 1, 1, tzinfo=UTC),
    "Thu, 01 Jan 1970 00:00:00 GMT",
]
ZERO = [timedelta(0), "0", "0 seconds"]
CHUNK = [timedelta(0), "0 seconds", "0s", timedelta(microseconds=1), "5 ms"]
POINTS = {
    "datetime": lambda at: at.astimezone(timezone(-5 * HOUR)),
    "HTTP date": lambda at: format_datetime(at, usegmt=True),
    "RFC 850": lambda at: at.strftime("%A, %d-%b-%y %H:%M:%S GMT"),
    "asctime": lambda at: at.ctime(),
    "ISO 8601": lambda at: at.isoformat(),
    "Unix time": lambda at: f" {at.timestamp():.0f}",
}


def in_a_handler(make, delay):
    context = copy_context()
    context.run(CURRENT_JOB.set, object())
    return context.run(make, delay)


@pytest.mark.parametrize(
    ("delay", "pause"),
    [*[(delay, None) for delay in [*PASSED, "0", " 00 ", "0.0"]], *[(d, "queue") for d in CHUNK]],
    ids=str,
)
def test_a_snooze_is_never_immediate(delay, pause):
    snoozes, outcome = ImmediateSnoozes(), of_error(Snooze(delay, pause=pause))
    waits = [snoozes.paced(job_id, outcome).run_in for job_id in (1, 1, 1, 1, 1, 2)]
    assert waits == [QUICK, QUICK, QUICK, FLOOR, FLOOR, QUICK]


@pytest.mark.parametrize("delay", CHUNK, ids=str)
def test_the_snooze_of_a_chunk_stays_quick_and_starts_the_count_again(delay):
    snoozes, chunk, refused = ImmediateSnoozes(), of_error(Snooze(delay)), of_error(Snooze("0"))
    outcomes = [*[chunk] * 5, *[refused] * 3, chunk, *[refused] * 4]
    assert [snoozes.paced(1, one).run_in for one in outcomes] == [*[QUICK] * 12, FLOOR]
    assert of_error(KeyError(), {KeyError: Snooze(delay)}) == chunk
    assert of_error(ExceptionGroup("both", [Snooze(delay), Snooze("0")])) == refused


def test_a_retry_is_immediate_only_for_zero():
    assert {of_error(Retry(after=delay)).retry_in for delay in PASSED} == {FLOOR}
    assert [of_error(Retry(after=delay)).retry_in for delay in ZERO] == [timedelta(0)] * 3


@pytest.mark.parametrize(
    ("delay", "seconds"),
    [
        (QUICK, 0.01),
        (HOUR, 3600),
        ("120", 120),
        (" 120 ", 120),
        ("90 seconds", 90),
        ("250ms", 0.25),
        ("1.5h", 5400),
        ("1h 30min", 5400),
        ("6m0s", 360),
        ("1 week 2 days", 777_600),
    ],
)
def test_a_duration_keeps_its_length(delay, seconds):
    waits = {of_error(Snooze(delay)).run_in, of_error(Retry(after=delay)).retry_in}
    assert waits == {timedelta(seconds=seconds)}


@pytest.mark.parametrize("form", POINTS)
def test_a_point_in_time_becomes_the_time_until_then(form):
    at = datetime.now(UTC).replace(microsecond=0) + HOUR
    waits = (
        of_error(Snooze(POINTS[form](at))).run_in,
        of_error(Retry(after=POINTS[form](at))).retry_in,
    )
    assert all(at - datetime.now(UTC) <= wait <= HOUR for wait in waits)


@pytest.mark.parametrize(
    ("delay", "kind", "says"),
    [
        (float("nan"), TypeError, "nan is not a delay: pass a timedelta, an aware datetime"),
        (float("inf"), TypeError, "inf is not a delay"),
        (True, TypeError, "True is not a delay"),
        (b"120", TypeError, "is not a delay"),
        (120, TypeError, r"pass timedelta\(seconds=120\)"),
        (datetime(2030, 1, 1), ValueError, "has no time zone"),
        (timedelta.max, ValueError, "at most 100 years"),
        (datetime.max.replace(tzinfo=UTC), ValueError, "at most 100 years"),
        ("9" * 400 + " s", ValueError, "at most 100 years"),
        ("5300 weeks", ValueError, "at most 100 years"),
        *[
            (text, ValueError, "is not a delay: pass ")
            for text in ("1,5h", "1h30", "10 000 hours", "1:30", "3M", "1 month", "9" * 400)
        ],
        *[
            (text, ValueError, "is not a delay: pass ")
            for text in ("", "a while", "NaN", "infinity", "120, 120", "5 moons", "2030-01-01", "P")
        ],
        ("Mon, 20 Nov 9999999999 12:00:00 GMT", ValueError, "is not a delay"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_anything_else_is_refused_at_once(delay, kind, says):
    for make in (Snooze, lambda delay: Retry(after=delay)):
        with pytest.raises(kind, match=says):
            in_a_handler(make, delay)


def test_a_snooze_needs_a_delay():
    with pytest.raises(TypeError, match="None is not a delay"):
        in_a_handler(Snooze, None)


@pytest.mark.parametrize(
    "delay", [120, b"120", "1,5h", "a while", None, datetime(2030, 1, 1)], ids=str
)
def test_a_bad_delay_is_refused_outside_a_handler_too(delay):
    with pytest.raises((TypeError, ValueError), match=r"is not a|no time zone"):
        Snooze(delay)


def test_a_bad_delay_that_is_assigned_later_fails_the_attempt():
    snooze = Snooze(HOUR)
    snooze.delay = "a while"
    assert of_error(snooze).message.startswith("ValueError: 'a while' is not a delay")


def test_a_snooze_can_be_copied_to_another_process():
    snooze = Snooze(HOUR, pause="queue")
    for other in (pickle.loads(pickle.dumps(snooze)), copy.deepcopy(snooze)):  # noqa: S301
        assert (str(other), of_error(other)) == (str(snooze), of_error(snooze))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("delay", "pause"),
    [("0", None), (timedelta(0), "queue"), (PASSED[-1], None), (PASSED[-1], "queue")],
    ids=str,
)
def test_snoozes_without_a_wait_are_counted_and_use_no_attempt(dsn, client, delay, pause):
    job_id = client.enqueue_job("orders", singleton_key="a", max_attempts=1)
    worker, claims = Worker(dsn), []

    @worker.handler("orders")
    def refused(job):
        claims.append(job.claimed_at)
        if len(claims) < 6:
            raise Snooze(delay, pause=pause)

    with running(worker):
        wait_until(lambda: client.get_job(job_id).state in ("completed", "failed"))
    job = client.get_job(job_id)
    assert (job.state, job.attempt, job.snooze_count) == ("completed", 1, 5)
    assert claims[5] - claims[3] >= 2 * FLOOR


@pytest.mark.slow
@pytest.mark.parametrize("pause", [None, "queue"])
@pytest.mark.parametrize("how", ["burst", "run_jobs"])
def test_a_burst_and_a_test_stay_for_a_snooze_of_zero(dsn, client, how, pause):
    job_id = client.enqueue_job("mail", max_attempts=1)
    worker, answers = Worker(dsn), [None, timedelta(0), PASSED[0]]

    @worker.handler("mail")
    def refused_twice(job):
        if (delay := answers.pop()) is not None:
            raise Snooze(delay, pause=pause)

    worker.run(burst=True) if how == "burst" else run_jobs(client, worker)
    assert client.get_job(job_id).state == "completed"


@pytest.mark.slow
@pytest.mark.parametrize("how", ["thread", "process", "list", "run_jobs"])
def test_a_burst_finishes_a_job_that_works_in_chunks(dsn, client, tmp_path, how):
    payload = {"log": str(tmp_path / "chunks"), "chunks": 12}
    ids = [client.enqueue_job("orders", payload, singleton_key="a", max_attempts=1) for _ in "12"]
    worker = Worker(dsn)
    if how == "list":
        worker.batch_handler("orders")(lambda jobs: in_chunks(jobs[0]))
    else:
        worker.handler("orders", process=how == "process")(in_chunks)
    run_jobs(client, worker) if how == "run_jobs" else worker.run(burst=True)
    jobs = [client.get_job(job_id) for job_id in ids]
    assert [(job.state, job.attempt) for job in jobs] == [("completed", 1)] * 2
    assert how == "run_jobs" or jobs[0].snooze_count == 11


@pytest.mark.slow
@pytest.mark.parametrize(("delay", "pause"), [("0", None), (PASSED[0], None), (ZERO[0], "queue")])
def test_a_burst_ends_beside_a_receiver_that_always_refuses(dsn, client, delay, pause):
    job_id, worker = client.enqueue_job("mail"), Worker(dsn)

    @worker.handler("mail")
    def refused(job):
        raise Snooze(delay, pause=pause)

    assert worker.run(burst=True).given_back >= 4
    assert client.get_job(job_id).state == "retry"


def test_only_a_bare_number_of_more_than_31_years_is_a_unix_time():
    assert seconds_of("999999999") == 999_999_999
    assert seconds_of("1000000000") < 0
    assert seconds_of("1000000000 seconds") == 10**9
    with pytest.raises(TypeError, match="an aware datetime"):
        Snooze(1_800_000_000)


def test_a_delay_in_place_of_the_message_of_a_retry_is_its_delay(caplog):
    assert of_error(Retry(HOUR)) == of_error(Retry(after=HOUR))
    assert pickle.loads(pickle.dumps(Retry(HOUR))).after == HOUR  # noqa: S301
    assert of_error(Retry(datetime(2020, 1, 1, tzinfo=UTC))).retry_in == FLOOR
    assert (str(both := Retry(HOUR, after="5")), both.after) == ("1:00:00", "5")
    assert Retry("60").after is None
    assert Retry(datetime(2030, 1, 1)).after is None
    assert "not as a delay" in caplog.text
