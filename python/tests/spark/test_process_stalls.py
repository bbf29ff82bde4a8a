"""A call ends when its jobs only snooze, and not because they wait for something else."""

import time
from datetime import timedelta
from math import inf
from types import SimpleNamespace

import pytest

from pgbaton import Client, JobProgress, Snooze
from pgbaton.spark import process
from pgbaton.spark._work.driver import stall as stalls
from pgbaton.spark._work.driver.stall import Stall


def test_snoozes_end_the_call_but_not_while_a_long_job_runs(spark, dsn, caplog):
    def ask(job):
        if job.payload == "snooze":
            raise Snooze(timedelta(seconds=0.1))
        time.sleep(job.payload)

    with Client(dsn) as client:
        client.create_queue("q")
        _, long = client.enqueue_batch("q", ["snooze", 3])
        client.enqueue_job("q", 0, after=[long])
    limits = {"horizon": timedelta(seconds=1), "shutdown_timeout": timedelta(0)}
    done = process(spark, dsn, "q", ask, tasks=1, **limits)
    assert (done.completed, done.unfinished, done.retries) == (2, 1, 0)
    assert "no job has finished for 1 s" in caplog.text


class Story:
    """A clock, and a database that has these events."""

    def __init__(self):
        self.now, self.events, self.stall = 1, [], Stall(100)

    def time_of(self, moment):
        return moment

    def progress(self, since):
        return [JobProgress("q", kind, None, 1, 1, None) for at, kind in self.events if at >= since]

    def snooze(self, at, seconds=0.1):
        """A task ends after it has snoozed for so long."""
        self.now = at
        self.stall.note(seconds)
        self.stall.look([self], is_alone=True)
        return self.stall.is_reached


@pytest.fixture
def story(monkeypatch):
    story = Story()
    monkeypatch.setattr(stalls, "time", SimpleNamespace(monotonic=lambda: story.now))
    return story


def test_the_clock_starts_at_the_first_snooze_after_the_last_progress(story):
    assert [story.snooze(at) for at in (1000, 1050)] == [False, False]
    story.events.append((1060, "completed"))
    assert [story.snooze(at) for at in (1110, 1170, 1200, 1220)] == [False, False, False, True]
    story.events.append((1280, "failed"))
    assert story.snooze(1400, seconds=100)


@pytest.mark.parametrize("status", ["backing_off", "running"])
def test_a_retry_and_a_job_of_another_worker_are_waited_for(story, status):
    story.events.append((inf, status))
    assert not any(story.snooze(at, seconds=100) for at in range(100, 1000, 100))


def test_an_idle_stream_or_an_outage_does_not_count(story):
    story.snooze(10)
    story.now = 5000
    story.stall.reset()
    assert not story.snooze(5010, seconds=5000)
    assert story.snooze(5100)


def test_the_wait_for_a_slow_rate_does_not_count(story):
    for story.now in range(1000, 5000, 1000):
        story.stall.note_wait({"rate limit"})
        assert not story.snooze(story.now + 1)


def test_waiting_only_for_jobs_that_the_call_does_not_take_is_a_stall(story):
    reached = []
    for story.now, is_stuck in [(10, True), (90, False), (120, True), (200, True), (220, True)]:
        story.stall.note_wait({"other filter", "delayed"} if is_stuck else {"delayed"})
        story.stall.look([story], is_alone=True)
        reached.append(story.stall.is_reached)
    assert reached == [False, False, False, False, True]
