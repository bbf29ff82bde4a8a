"""Workers run the schedules that tasks declare."""

from datetime import timedelta
from queue import SimpleQueue

import psycopg
import pytest
from workers import running

from pgbaton import Schedule, Worker, scheduled_at, task

SECOND = timedelta(seconds=1)


def worker_of(dsn, one):
    worker = Worker(dsn)
    worker.add(one)
    return worker


def test_two_workers_run_each_time_once(dsn, client):
    seen = SimpleQueue()
    schedule = Schedule(SECOND, arguments={"n": 7}, missed_runs="all")

    @task("orders", schedule=schedule, key=lambda n: n, max_attempts=3)
    def tick(n: int):
        seen.put(scheduled_at())

    with running(worker_of(dsn, tick)), running(worker_of(dsn, tick)):
        times = [seen.get(timeout=60) for _ in range(3)]
    assert times == [times[0].replace(microsecond=0) + n * SECOND for n in range(3)]
    [listed] = client.list_schedules()
    job = client.get_job(listed.last_job_id)
    assert (listed.name, job.singleton_key, job.max_attempts) == ("orders/tick", "7", 3)
    assert scheduled_at(client.get_job(tick.enqueue(client, 1))) is None


def test_an_old_worker_that_restarts_keeps_the_new_schedule(dsn, client):
    for cron in ("@monthly", "@yearly", "@monthly"):
        worker_of(dsn, task("mail", "t", schedule=cron)(lambda: None)).run(burst=True)
    assert [one.cron for one in client.list_schedules()] == ["@yearly"]


@pytest.mark.parametrize(
    ("options", "error", "message"),
    [
        ({"schedule": 30}, TypeError, "timedelta"),
        ({"schedule": Schedule("@daily", arguments={"x": 1})}, TypeError, "argument 'x'"),
        ({"schedule": "@daily", "dedup_id": "x"}, TypeError, "cannot use dedup_id"),
        ({"schedule": ["@daily", "@hourly"]}, ValueError, "two schedules are named"),
        ({"schedule": "daily"}, psycopg.DataError, "five fields"),
    ],
)
def test_a_mistake_stops_the_start(dsn, client, options, error, message):
    with pytest.raises(error, match=message):
        worker_of(dsn, task("mail", "t", **options)(lambda: None)).run(burst=True)
