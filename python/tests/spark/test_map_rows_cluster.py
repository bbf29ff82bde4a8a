"""`map_rows` on a standalone cluster that loses the executors with its input."""

from datetime import timedelta

import drivers
import psutil
import pytest
from drivers import driver, is_executor, kill, standalone_cluster, until

from pgbaton import Client
from pgbaton.spark import map_rows

pytestmark = pytest.mark.proof
ROWS = 4000
# The rows and the answers each have 4 MB, so neither can pass through the driver.
SETTINGS = {"spark.driver.maxResultSize": "512k"}


def reverse_texts(dsn):
    """Runs in the driver. Returns how many rows got their answer."""
    text = "array_join(transform(sequence(1, 16), n -> sha2(concat(id, '-', n), 256)), '') as text"
    df = drivers._sessions[0].range(0, ROWS, 1, 4).selectExpr("id", text)
    answered = map_rows(
        df, dsn, "api", lambda job: job.payload["text"][::-1], id="id", result_schema="string",
        rate=5, tasks=1, partitions=2, lease=timedelta(seconds=10),
    )  # fmt: skip
    return answered.where("result = reverse(text)").count()


def test_all_rows_come_back_although_every_executor_is_killed(dsn, tmp_path):
    with (
        Client(dsn) as client,
        standalone_cluster(tmp_path / "workers") as master,
        driver(master, tmp_path, SETTINGS) as program,
    ):
        work = program.start(reverse_texts, dsn)
        until(lambda: any(stats.completed for stats in client.queue_stats()), work)
        for executor in list(filter(is_executor, psutil.Process().children(recursive=True))):
            kill([executor, *executor.children(recursive=True)])
        client.set_queue_limits("api", reset=["all"])
        assert work.result() == ROWS
        assert "computing the DataFrame again" in program.log()
