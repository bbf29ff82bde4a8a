"""`process` while Spark loses or copies its tasks, or deletes their files."""

import os
import pickle
import sys
import time
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace

import drivers
import psutil
import psycopg
import pytest
from drivers import driver, kill, standalone_cluster, until
from pyspark import Broadcast
from test_process_tasks import call, client  # noqa: F401
from test_speculation import SETTINGS, second_attempts_of_the_write

from pgbaton.spark import process
from pgbaton.spark._work.driver.losses import Losses
from pgbaton.spark._work.shared.shipping import Pickled
from pgbaton.spark._work.task import speculation

# ruff: noqa: F811


def test_losses_are_forgiven_while_jobs_finish(call, client):
    losses, lost = Losses([call(print).database]), Exception("ExecutorLostFailure")
    assert not losses.forgives(0, Exception("Job 1 cancelled"), [])
    for number in range(10):
        assert losses.forgives(number, lost, [])
        client.enqueue_job("q")
        client.complete_claim(client.claim_job_batch("w", ["q"])[0].lease_token)
    losses._started -= 60
    assert losses.forgives(10, lost, [11])
    assert losses.forgives(11, lost, []), "it was lost with the same executor"
    assert not losses.forgives(12, lost, [])


@pytest.mark.proof
def test_a_call_outlives_more_python_workers_than_spark_allows(spark, dsn, client, caplog):
    def kill_task(job):
        psutil.Process().parent().parent().kill()

    client.enqueue_batch("q", list(range(9)))
    done = process(spark, dsn, "q", kill_task, tasks=1, capacity=1, max_jobs=1)
    assert (done.completed, done.retries) == (9, 0)
    assert "Spark gave up on a task" in caplog.text


@pytest.mark.proof
def test_a_call_that_only_loses_tasks_ends(spark, dsn, client):
    def kill_task():
        psutil.Process().parent().parent().kill()
        yield os._exit(1)

    client.enqueue_job("q")
    with pytest.raises(Exception, match="exited unexpectedly"):
        process(spark, dsn, "q", print, tasks=1, lifespan=kill_task)


def export(dsn, folder, **options):
    """Runs in the driver. A job notes each of its starts, and runs until the test ends it."""

    def work(job):
        with (folder / f"{job.payload}.starts").open("a") as file:
            file.write("x")
        while not (folder / f"{job.payload}.end").exists():
            time.sleep(0.05)

    return process(drivers._sessions[0], dsn, "q", work, tasks=1, capacity=1, **options)


@pytest.mark.proof
def test_lost_executors_cost_neither_the_call_nor_a_lease(dsn, client, tmp_path):
    client.enqueue_batch("q", [0, 1, 2])
    with driver("local-cluster[1,1,1024]", tmp_path, {"spark.task.maxFailures": "1"}) as program:
        work = program.start(export, dsn, tmp_path, lease=timedelta(hours=1), max_jobs=1)
        for number in range(3):
            until((tmp_path / f"{number}.starts").exists, work)
            if number < 2:
                kill(program.executors())
                until(program.executors, work)
            (tmp_path / f"{number}.end").touch()
        assert work.result().completed == 3
    assert {file.read_text() for file in tmp_path.glob("*.starts")} == {"x"}


@pytest.mark.proof
def test_a_speculative_copy_restarts_no_job(dsn, client, tmp_path):
    client.enqueue_job("q", 0)
    settings = SETTINGS | {"spark.speculation.task.duration.threshold": "1s"}
    with (
        standalone_cluster(tmp_path / "workers") as master,
        driver(master, tmp_path, settings) as program,
    ):
        work = program.start(export, dsn, tmp_path, shutdown_timeout=timedelta(0))
        until((tmp_path / "0.starts").exists, work)
        time.sleep(2 * speculation.SILENT_SECONDS)  # the job outlasts the patience of a copy
        (tmp_path / "0.end").touch()
        assert work.result().completed == 1
        assert second_attempts_of_the_write(program.events("SparkListenerTaskStart"))
    assert (tmp_path / "0.starts").read_text() == "x"
    assert client.list_workers() == []


@pytest.mark.parametrize(
    ("attempt", "beats", "outage", "turn"),
    [
        (0, [], [], 0),
        (1, [], [], 32),
        (1, range(10, 101), [], 132),
        (2, range(101), [], 134),
        (0, range(101), [], 130),
        (1, [*range(10), *range(205, 301)], range(10, 200), 332),
    ],
    ids=["first", "retry", "copy", "second copy", "overtaken", "outage"],
)
def test_an_attempt_works_once_the_others_are_silent(monkeypatch, attempt, beats, outage, turn):
    def last_seen(name):
        if (now := sum(slept)) in outage:
            raise psycopg.OperationalError
        return min((timedelta(seconds=now - at) for at in beats if at <= now), default=None)

    slept, own = [], []
    clock = SimpleNamespace(monotonic=lambda: sum(slept), sleep=slept.append)
    monkeypatch.setattr(speculation, "time", clock)
    database = SimpleNamespace(
        worker_last_seen=last_seen, worker_heartbeat=lambda *_: own.append(sum(slept))
    )
    speculation.await_turn([database], "task", attempt)
    assert own == [turn]


@pytest.mark.parametrize("first_user", ["process", "udf"])
def test_a_broadcast_outlasts_its_file(spark, first_user):
    rates = spark.sparkContext.broadcast({"EUR": 2})
    sent = vars(Pickled.of(rates))
    [number] = sent["broadcasts"]
    in_task = Broadcast(path=rates._path)

    def receive():
        received = object.__new__(Pickled)
        received.__setstate__(sent | {"broadcasts": {number: in_task}})
        return received

    assert receive() if first_user == "process" else in_task.value
    Path(rates._path).unlink()  # as unpersist does on an executor
    try:
        in_child = pickle.loads(pickle.dumps(receive().for_child()))  # noqa: S301
        assert in_child.load().value == {"EUR": 2}
    finally:
        sys.modules[Broadcast.__module__]._broadcastRegistry.clear()
