"""While `process` waits, it says why and holds none of Spark's slots."""

import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from importlib import import_module
from types import SimpleNamespace

import pytest
from drivers import Work, until
from pyspark.errors import StreamingQueryException

from pgbaton import Client, Fail, FailedAttempts
from pgbaton.spark import _progress, process
from pgbaton.spark._work.driver import failures, reasons

HOUR = timedelta(hours=1)


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        client.create_fifo_queue("q", retry_delay=HOUR, retry_backoff=False)
        yield client


@pytest.fixture
def start(spark, dsn, client):
    """Calls `process` in a thread. Pausing the queue ends the calls of a test that failed."""
    with ThreadPoolExecutor() as pool:
        yield lambda *given, **named: Work(pool.submit(process, spark, dsn, *given, **named))
        client.pause_queue("q")


def active_jobs(spark):
    """Those with a task that runs or waits for a slot."""
    tracker = spark.sparkContext.statusTracker()
    stages = filter(None, map(tracker.getStageInfo, tracker.getActiveStageIds()))
    return [stage for stage in stages if stage.numCompletedTasks < stage.numTasks]


def test_a_backoff_is_explained_and_frees_the_slots(
    spark, client, start, caplog, capsys, monkeypatch
):
    def send(job):
        if job.payload == "bad":
            raise Fail("no such\n\x1b[2Jcustomer")
        if job.attempt == 1:
            import_module("crm_sdk")

    monkeypatch.setattr(_progress, "INTERVAL_SECONDS", 0.2)
    retried = client.enqueue_batch("q", [1, 2, 3], ["a", "b", "c"])
    client.enqueue_batch("q", ["bad", 4], ["d", "d"])
    call = start("q", send, tasks=2)
    wanted = ("3 retries", "3 x ModuleNotFoundError", "waits for a retry backoff")
    until(lambda: all(map(capsys.readouterr().err.__contains__, wanted)), call)
    until(lambda: not active_jobs(spark), call)
    assert "--py-files" in caplog.text
    for job in retried:
        client.reschedule_job("q", job)
    done = call.result()
    assert (done.completed, done.failed, done.blocked, done.retries) == (3, 1, 1, 3)
    assert [(error.attempts, error.retries) for error in done.errors] == [(3, 3), (1, 0)]
    [logged] = [message for message in caplog.messages if "crm_sdk" in message]
    assert "Traceback" in logged
    assert ", in send" in logged
    assert done.blocked_by[0].endswith(r"which failed with no such\n\x1b[2Jcustomer")
    assert "\x1b" not in "".join(caplog.messages)


def test_errors_are_counted_once_and_do_not_flood_the_log(client, start, caplog, monkeypatch):
    monkeypatch.setattr(failures, "MOST_LOGGED_PER_PLACE", 3)
    client.enqueue_batch("q", list("abcdef"), list("abcdef"))
    done = start("q", lambda job: {}[job.payload], tasks=1, rules={KeyError: Fail()}).result()
    assert [error.attempts for error in done.errors] == [1] * 6
    assert len([message for message in caplog.messages if "KeyError" in message]) == 3
    assert "counted, but not logged" in caplog.text


def test_a_long_call_counts_each_attempt_once_although_it_commits_late(monkeypatch):
    def failed_attempts(start, end):
        committed = [at for at in range(now - 10) if start <= at < (end or now)]
        return [("q", FailedAttempts("down", 1, 1, at, "down", None)) for at in committed]

    now = 0
    monkeypatch.setattr(failures, "time", SimpleNamespace(monotonic=lambda: now))
    counted = failures.Failures([SimpleNamespace(failed_attempts=failed_attempts)])
    for now in range(20, 300, 7):
        counted.refresh()
        assert counted.retries == counted.causes[0].attempts == now - 10


def test_a_later_step_of_a_workflow_leaves_the_slots_to_an_earlier_one(
    spark, client, start, tmp_path
):
    client.create_queue("reports")
    client.enqueue_job("reports", after=[client.enqueue_job("q", singleton_key="a")])
    reports = start("reports", lambda job: None, lifespan=lambda: (tmp_path / "open").open("w"))
    until((tmp_path / "open").exists, reports)
    until(lambda: not active_jobs(spark), reports)
    assert start("q", lambda job: None).result().completed == 1
    assert reports.result().completed == 1


def test_a_list_fills_without_a_task(spark, client, start, tmp_path):
    client.enqueue_job("q", singleton_key="a")
    opened = tmp_path / "open"
    call = start(
        "q", lambda jobs: None, max_size=2, max_wait=HOUR, lifespan=lambda: opened.open("w")
    )
    until(opened.exists, call)
    until(lambda: not active_jobs(spark), call)
    client.enqueue_job("q", singleton_key="b")
    assert call.result().completed == 2


def test_a_task_starts_beside_one_that_is_busy(client, start, tmp_path):
    def meet(job):
        (tmp_path / job.singleton_key).touch()
        while not (tmp_path / "b").exists():
            time.sleep(0.01)

    client.enqueue_job("q", singleton_key="a")
    call = start("q", meet, capacity=1)
    until((tmp_path / "a").exists, call)
    client.enqueue_job("q", singleton_key="b")
    assert call.result().completed == 2


def test_a_call_ends_although_its_task_never_got_a_slot(spark, client, start, tmp_path):
    def occupy(number):
        (tmp_path / str(number)).touch()
        while not (tmp_path / "free").exists():
            time.sleep(0.01)

    job = client.enqueue_job("q", singleton_key="a")
    with ThreadPoolExecutor() as pool:
        other = Work(pool.submit(spark.sparkContext.parallelize([0, 1], 2).foreach, occupy))
        try:
            until(lambda: len(list(tmp_path.iterdir())) == 2, other)
            call = start("q", lambda job: None)
            until(lambda: len(active_jobs(spark)) >= 2, call)
            client.cancel_jobs(job_ids=[job])
            assert call.result().completed == 0
        finally:
            (tmp_path / "free").touch()
    other.result()


def test_a_lost_lease_and_another_type_are_warned_of(client, start, caplog, monkeypatch):
    monkeypatch.setattr(reasons, "SILENCE", timedelta(0))
    client.enqueue_job("q", singleton_key="a", job_type="update")
    [held] = client.claim_job_batch("gone", ["q"], lease=HOUR)
    first = client.enqueue_job("q", singleton_key="b", job_type="create")
    client.enqueue_job("q", singleton_key="b", job_type="update")
    call = start("q", lambda job: None, job_type="update", tasks=1)
    until(lambda: "Its worker 'gone' is silent" in caplog.text, call)
    until(lambda: f"job {first} of type 'create', which holds key 'b'" in caplog.text, call)
    client.extend_leases([held.id], held.lease_token, timedelta(milliseconds=1))
    client.cancel_jobs(job_ids=[first])
    assert call.result().completed == 2


def test_what_a_call_leaves_behind_is_explained(spark, dsn, client, caplog):
    client.enqueue_job("q", singleton_key="a", job_type="update", run_at=datetime.now(UTC) + HOUR)
    process(spark, dsn, "q", print, job_type="updte")
    assert "no job has the job_type 'updte'" in caplog.text
    [reason] = process(spark, dsn, "q", print).waiting_for
    assert "a delay, a snooze" in reason
    assert "1 job left scheduled" in caplog.text
    client.set_queue_limits("q", rate_count=1, rate_interval=HOUR)
    client.enqueue_batch("q", [1, 2], ["b", "c"])
    client.claim_job_batch("w", ["q"])
    done = process(spark, dsn, "q", print, timeout=timedelta(0))
    assert "waits for the rate limit" in done.waiting_for[0]


def test_a_paused_tenant_is_named(spark, dsn, client):
    client.set_tenant_mode("q")
    client.enqueue_job("q", singleton_key="a", tenant="bakery")
    client.pause_tenant("q", "bakery", HOUR)
    [reason] = process(spark, dsn, "q", print).waiting_for
    assert "the pause of tenant 'bakery'" in reason


def test_a_stream_that_fails_fails_the_call(spark, dsn, client):
    stream = spark.readStream.format("rate").load().writeStream.foreachBatch(lambda *_: 1 / 0)
    with pytest.raises(StreamingQueryException, match="ZeroDivisionError"):
        process(spark, dsn, "q", print, stream=stream.start())
