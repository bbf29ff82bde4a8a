"""`process` drains queues with real workers in Spark's tasks, whatever its handler does.

Handlers are local functions, since Spark's workers cannot import this module.
"""

import os
import signal
import threading
from collections import defaultdict
from datetime import UTC, datetime, timedelta

import pytest
from load import wait_until
from psycopg.conninfo import make_conninfo

from pgbaton import Client, Fail, UnknownQueue
from pgbaton.spark import _progress, process


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        yield client


def counts(done):
    return done.completed, done.failed, done.blocked, done.scheduled, done.unfinished


def log_to(path):
    def log(job):
        with path.open("a") as file:
            file.write(f"{job.singleton_key} {job.payload}\n")

    return log


def logged(path):
    seen = defaultdict(list)
    for key, n in map(str.split, path.read_text().splitlines()):
        seen[key].append(int(n))
    return seen


def test_a_backlog_with_retries_a_failure_and_a_scheduled_job(
    spark, dsn, client, tmp_path, monkeypatch, capsys
):
    monkeypatch.setattr(_progress, "INTERVAL_SECONDS", 0.2)
    client.create_fifo_queue("crm", retry_delay=timedelta(milliseconds=200))
    client.enqueue_batch("crm", list(range(200)), [f"k{n % 4}" for n in range(200)])
    client.enqueue_job(
        "crm", 0, singleton_key="later", run_at=datetime.now(UTC) + timedelta(days=1)
    )
    log = log_to(tmp_path / "log")

    def push(job):
        if job.payload == 187:
            raise Fail("unknown customer")
        if job.payload % 41 == 0 and job.attempt == 1:
            raise ConnectionError("503")
        log(job)

    done = process(spark, dsn, "crm", push, tasks=3, horizon=timedelta(0))
    assert counts(done) == (196, 1, 3, 1, 0)
    assert logged(tmp_path / "log") == {
        f"k{k}": list(range(k, 187 if k == 3 else 200, 4)) for k in range(4)
    }
    [cause] = done.blocked_by
    assert "3 blocked in queue 'crm': a failed job holds their key" in cause
    assert " completed, " in capsys.readouterr().err
    assert client.list_workers() == []
    again = process(spark, dsn, "crm", push)
    assert (counts(again), again.failed_earlier) == ((0, 0, 3, 1, 0), 1)


@pytest.mark.parametrize("options", [{"key_batch_size": 5}, {"max_size": 10}])
def test_jobs_that_kill_their_process_fail_alone(spark, dsn, conn, client, options):
    client.create_fifo_queue("q", max_attempts=2, on_exhausted="continue")
    client.enqueue_batch("q", list(range(40)), [f"k{n % 10}" for n in range(40)])

    def work(given):
        for job in given if isinstance(given, list) else [given]:
            if job.payload == 13:
                os._exit(3)
            if job.payload == 26:
                os.kill(os.getpid(), signal.SIGKILL)

    assert counts(process(spark, dsn, "q", work, tasks=2, **options)) == (38, 2, 0, 0, 0)
    charged = conn.execute(
        "select payload, attempt, last_error from pgbaton.jobs"
        " where attempt <> 1 or state <> 'completed' order by id"
    )
    assert charged.fetchall() == [
        (13, 2, "the process of the handler exited with code 3"),
        (26, 2, "the process of the handler was killed by SIGKILL"),
    ]


def test_an_async_handler_with_a_client_on_several_databases(
    spark, dsn, conn, client, make_database, template
):
    role = f"tap_{conn.info.dbname}"
    conn.execute(f"create role {role} login password 'p' in role pgbaton_worker")
    dsns = [dsn, make_database(template)]
    for each in dsns:
        with Client(each) as producer:
            producer.create_queue("q")
            producer.enqueue_batch("q", [1, 2], job_type="mine")
            producer.enqueue_job("q", 3, job_type="theirs")
    factor = spark.sparkContext.broadcast(10)

    def connect():
        yield {"offset": 5}

    async def scale(job):
        return job.payload * factor.value + job.state["offset"]

    try:
        as_worker = [make_conninfo(each, user=role, password="p") for each in dsns]  # noqa: S106
        done = process(spark, as_worker, ["q"], scale, tasks=1, lifespan=connect, job_type="mine")
    finally:
        conn.execute(f"drop role {role}")
    assert counts(done) == (4, 0, 0, 0, 0)
    results = conn.execute("select result from pgbaton.finished_jobs order by id").fetchall()
    assert results == [(15,), (25,)]


@pytest.fixture
def endless(client):
    """A queue whose second job never gets its turn."""
    client.create_queue("q")
    client.set_queue_limits("q", rate_count=1, rate_interval=timedelta(days=1))
    client.enqueue_batch("q", [1, 2])


def test_a_timeout_returns_what_is_left(spark, dsn, client, endless):
    done = process(spark, dsn, "q", lambda job: None, tasks=1, timeout=timedelta(seconds=3))
    assert done.timed_out
    assert done.completed <= 1
    assert done.completed + done.unfinished == 2
    assert client.list_workers() == []


def test_the_workers_stop_when_the_spark_job_is_cancelled(spark, dsn, client, endless):
    def work(job):
        threading.Event().wait()

    def cancel():
        wait_until(lambda: client.queue_stats("q")[0].processing == 1, "the first job")
        spark.sparkContext.cancelAllJobs()

    canceller = threading.Thread(target=cancel)
    canceller.start()
    with pytest.raises(Exception, match="cancelled"):
        process(spark, dsn, "q", work, tasks=1, shutdown_timeout=timedelta(0))
    canceller.join()
    wait_until(lambda: client.list_workers() == [], "the workers to stop")


def test_a_wrong_set_up_fails_the_call_and_no_job(spark, dsn, conn, endless):
    def handler(job):
        return None

    with pytest.raises(UnknownQueue):
        process(spark, dsn, "nope", handler)
    with pytest.raises(ValueError, match="tasks is 0"):
        process(spark, dsn, "q", handler, tasks=0)
    with pytest.raises(TypeError, match="capacty"):
        process(spark, dsn, "q", handler, capacty=1)

    def no_client():
        raise PermissionError("no API key")
        yield

    with pytest.raises(Exception, match="no API key"):
        process(spark, dsn, "q", handler, tasks=1, lifespan=no_client)
    assert conn.execute("select sum(attempt) from pgbaton.jobs").fetchone() == (0,)
