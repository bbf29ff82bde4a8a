"""No Retry-After header can shorten a backoff, stall a job or use up its attempts."""

import pickle
import time
from datetime import timedelta
from email.utils import formatdate

import pytest
from handler_kinds import KINDS, register, unavailable
from hypothesis import given, strategies

from pgbaton import Retry, RetryAfter, Snooze, Worker
from pgbaton._runtime.outcomes import of_error
from pgbaton._runtime.retry_after import _warn_once
from pgbaton.testing import run_jobs

SECOND, MINUTE, HOUR = timedelta(seconds=1), timedelta(minutes=1), timedelta(hours=1)


@pytest.mark.parametrize(
    ("header", "seconds", "warning"),
    [
        *[(one, 120, "") for one in ("120", b" 120", 120, "120, 120", "30,120", ["x", "120"])],
        *[(one, 0, "") for one in ("0", "-5", "Thu, 01 Jan 1970 00:00:00 GMT")],
        *[(one, 3600, "too far") for one in ("86400000", "9" * 5000, "Fri, 31 Dec 9999 23:59 GMT")],
        *[(one, None, "unreadable") for one in ("", "soon", "\0\n", b"\xff", float("nan"))],
        (None, None, "missing"),
    ],
    ids=lambda value: repr(value)[:20],
)
def test_a_header_is_read_and_an_odd_one_is_logged(header, seconds, warning, caplog):
    _warn_once.cache_clear()
    assert RetryAfter(header).delay == (None if seconds is None else seconds * SECOND)
    assert [warning in one and one.isprintable() for one in caplog.messages] == [True] * bool(
        warning
    )


def test_points_in_time_may_be_doubled():
    at = int(time.time()) + 600
    for one in (at, at * 1000, formatdate(at, usegmt=True)):
        assert at - time.time() - 1 <= RetryAfter(f"{one}, {one}").delay.total_seconds() <= 600


@pytest.mark.slow
@given(strategies.text() | strategies.text("0123456789 ,.:-+ePTJanGM"))
def test_any_text_snoozes_within_the_bounds(header):
    assert SECOND <= of_error(Snooze(RetryAfter(header))).run_in <= HOUR


def test_the_default_and_the_maximum_can_be_chosen():
    assert RetryAfter("", default=MINUTE).delay == RetryAfter("61", maximum=MINUTE).delay == MINUTE
    assert Snooze(RetryAfter(None, maximum=5 * SECOND)).delay == 5 * SECOND


@pytest.mark.parametrize(
    "wrong", [{"header": {}}, {"default": 30}, {"maximum": None}, {"maximum": -HOUR}], ids=str
)
def test_a_mistake_in_the_code_is_refused(wrong):
    with pytest.raises((TypeError, ValueError), match=next(iter(wrong))):
        RetryAfter(**{"header": "1"} | wrong)


@pytest.mark.parametrize(("header", "seconds"), [("30,120", 120), ("", 30), (None, 30)])
def test_a_bare_header_that_is_no_delay_still_pauses(header, seconds):
    outcome = of_error(Snooze(header, pause="tenant"))
    assert (outcome.run_in, outcome.pause) == (seconds * SECOND, "tenant")


def test_it_is_only_a_minimum_in_rules_groups_and_copies():
    header = RetryAfter("60")
    outcomes = [
        of_error(pickle.loads(pickle.dumps(Retry(header)))),  # noqa: S301
        of_error(OSError(), {OSError: lambda _: Retry(after=header)}),
        of_error(ExceptionGroup("", [Retry(after=header), Retry(after=SECOND)])),
        of_error(ExceptionGroup("", [Snooze(header), OSError()])),
    ]
    assert {(one.retry_in, one.min_retry_in) for one in outcomes} == {(None, MINUTE)}


@pytest.mark.slow
@pytest.mark.parametrize("kind", [*KINDS, "key batch", "run_jobs"])
def test_a_retry_waits_for_the_later_of_header_and_backoff(dsn, client, kind):
    client.update_queue("orders", backoff_schedule=[10 * MINUTE])
    waits = {"1": 10 * MINUTE, None: 10 * MINUTE, "1200": 20 * MINUTE, "86400000": HOUR}
    keys = list(map(str, waits))
    client.enqueue_batch("orders", ["up"] * 4, keys)
    ids = client.enqueue_batch("orders", list(waits), keys)
    worker = Worker(dsn, capacity=2, key_batch_size=1 + (kind == "key batch"))
    register(worker, "orders", kind, unavailable)
    run_jobs(client, worker) if kind == "run_jobs" else worker.run(burst=True)
    assert [job.run_at - job.last_retry_at for job in map(client.get_job, ids)] == [*waits.values()]


def test_a_header_in_a_group_does_not_delay_the_other_jobs_of_a_list(dsn, client):
    worker = Worker(dsn)
    client.create_queue("hooks", retry_delay=timedelta(minutes=1), max_attempts=9)
    ids = client.enqueue_batch("hooks", ["up", "down", "up", "up"])

    @worker.batch_handler("hooks")
    def send(jobs):
        if any(job.payload == "down" for job in jobs):
            raise ExceptionGroup("sending", [Retry("status 503", after=RetryAfter("3600"))])

    worker.run(burst=True)
    others = [j for j in map(client.get_job, ids) if (j.payload, j.state) == ("up", "retry")]
    assert others
    assert all(job.run_at - job.created_at < timedelta(minutes=5) for job in others)
