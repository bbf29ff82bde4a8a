"""`process` on a standalone cluster with speculation, while an executor or the driver dies."""

import time
from collections import defaultdict
from datetime import timedelta

import drivers
import psutil
import pytest
from drivers import driver, is_executor, kill, standalone_cluster, until
from test_speculation import SETTINGS

from pgbaton import Client, Retry
from pgbaton.spark import process

pytestmark = [pytest.mark.proof, pytest.mark.timeout(600)]
KEYS, STEPS = 20, 100
DYNAMIC_ALLOCATION = {
    "spark.dynamicAllocation.enabled": "true",
    "spark.dynamicAllocation.shuffleTracking.enabled": "true",
    "spark.dynamicAllocation.executorIdleTimeout": "3s",
    "spark.executor.cores": "1",
}


def deliver(dsn, path, outage=None):
    """Runs in the driver. The file is the receiver's own log; handlers wait until it exists."""

    def send(job):
        while not path.exists():
            time.sleep(0.1)
        if outage and outage.exists():
            raise Retry("503", after=timedelta(hours=1))
        time.sleep(0.1)
        with path.open("a") as file:
            file.write(f"{job.singleton_key} {job.payload}\n")

    spark = drivers._sessions[0]
    return process(spark, dsn, "orders", send, tasks=2, lease=timedelta(seconds=10), capacity=5)


@pytest.fixture
def client(dsn, queues):
    with Client(dsn) as client:
        keys = [f"k{key}" for key in range(KEYS)] * STEPS
        client.enqueue_batch("orders", [n // KEYS for n in range(len(keys))], keys)
        yield client


def busy_workers(client):
    return [worker for worker in client.list_workers() if worker.running_jobs]


def executors():
    return list(filter(is_executor, psutil.Process().children(recursive=True)))


def assert_in_order(log):
    received = defaultdict(list)
    for key, step in map(str.split, log.read_text().splitlines()):
        received[key].append(int(step))
    assert len(received) == KEYS
    for steps in received.values():
        assert steps == sorted(steps), "a job may repeat, but never after its successor"
        assert set(steps) == set(range(STEPS))


def test_every_key_arrives_in_order_although_an_executor_is_killed(dsn, client, tmp_path):
    log = tmp_path / "receiver"
    with (
        standalone_cluster(tmp_path / "workers") as master,
        driver(master, tmp_path, SETTINGS) as program,
    ):
        work = program.start(deliver, dsn, log)
        until(lambda: len(busy_workers(client)) == 2, work)
        log.touch()  # only now, or one worker might finish before Spark has a second executor
        executor = executors()[0]
        kill([executor, *executor.children(recursive=True)])
        done = work.result()
        ends = program.events("SparkListenerTaskEnd")
    assert (done.completed, done.failed, done.blocked) == (KEYS * STEPS, 0, 0)
    assert any(end["Task End Reason"]["Reason"] != "Success" for end in ends)
    assert_in_order(log)


def test_executors_are_released_during_a_long_backoff(dsn, conn, client, tmp_path):
    log, outage = tmp_path / "receiver", tmp_path / "outage"
    backing_off = "select id from pgbaton.live_jobs where state = 'retry'"
    with (
        standalone_cluster(tmp_path / "workers") as master,
        driver(master, tmp_path, DYNAMIC_ALLOCATION) as program,
    ):
        work = program.start(deliver, dsn, log, outage)
        until(lambda: len(busy_workers(client)) == 2, work)
        log.touch()  # only now, or one worker might finish before Spark has a second executor
        executor = executors()[0]
        kill([executor, *executor.children(recursive=True)])
        outage.touch()
        until(lambda: len(conn.execute(backing_off).fetchall()) == KEYS, work)
        until(lambda: not executors(), work)
        assert program.log().count("in queue 'orders' failed: 503") == 1
        outage.unlink()
        for (job,) in conn.execute(backing_off).fetchall():
            client.reschedule_job("orders", job)
        done = work.result()
    assert (done.completed, done.failed, done.retries) == (KEYS * STEPS, 0, KEYS)
    assert_in_order(log)


def test_the_workers_stop_when_the_driver_dies(dsn, client, tmp_path):
    log = tmp_path / "receiver"
    with (
        standalone_cluster(tmp_path / "workers") as master,
        driver(master, tmp_path, SETTINGS) as program,
    ):
        log.touch()
        work = program.start(deliver, dsn, log)
        until(lambda: busy_workers(client), work)
        client.set_queue_limits("orders", rate_count=1, rate_interval=timedelta(seconds=1))
        program.kill()
        until(lambda: not any(worker.capacity for worker in client.list_workers()))
        [stats] = client.queue_stats("orders")
    assert stats.processing == 0
    assert 0 < stats.completed < KEYS * STEPS
