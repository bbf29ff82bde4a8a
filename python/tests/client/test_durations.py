"""Text for a duration is read as its author meant it, or refused before anything is sent."""

from datetime import timedelta

import pytest

from pgbaton import Client, Worker, task

AMBIGUOUS = ["14", " 30 ", "3.600", "10 000 hours", "1d 12", "1h30", "1,5h", ",5h", "1:30", "1-2"]
AMBIGUOUS += ["3M", "1.000,5 s", "1 day 2", "0 14", "1 s" * 100]
CLEAR = {
    "14 days": timedelta(days=14),
    "1.5h": timedelta(minutes=90),
    "1h30m": timedelta(minutes=90),
    "1 Hour, 5 MIN": timedelta(minutes=65),
    "01:30:00": timedelta(minutes=90),
    "1 day, 2:00:00.5": timedelta(hours=26, seconds=0.5),
    "PT3M": timedelta(minutes=3),
    "0": timedelta(0),
}


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        client.create_queue("mail")
        yield client


@pytest.mark.parametrize("text", AMBIGUOUS, ids=lambda text: text[:20])
def test_a_number_without_its_unit_is_refused(dsn, client, text):
    before = client.list_queues()
    for call in (
        lambda: client.create_queue("new", retention=text),
        lambda: client.update_queue("mail", dead_letter_retention=text),
        lambda: client.update_queue("mail", backoff_schedule=["1 s", text]),
        lambda: client.set_queue_limits("mail", rate_count=1, rate_interval=text),
        lambda: client.enqueue_job("mail", delay=text),
        lambda: client.enqueue_jobs("mail", [{"expires_in": text}]),
        lambda: Worker(dsn, lease=text),
        lambda: task("mail", retry_delay=text)(lambda: None),
    ):
        with pytest.raises(ValueError, match="unit"):
            call()
    assert client.list_queues() == before


@pytest.mark.parametrize("text", CLEAR)
def test_numbers_with_units_are_stored(client, text):
    client.update_queue("mail", retry_delay=text)
    assert {one.queue: one.retry_delay for one in client.list_queues()}["mail"] == CLEAR[text]
