"""The CPU of `map_rows` for numpy vectors that cost nothing to compute, beside `mapInPandas`.

Each figure covers the driver, the JVM, the Python workers and the server, up to the written Parquet
files. It is the median of repetitions that take turns after a warm-up.
"""

from __future__ import annotations

import argparse
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from statistics import median
from typing import Any

import numpy as np
import psutil
import psycopg
from pyspark.sql import DataFrame, SparkSession

from bench.spark.write_and_read import SETTINGS, fresh_database, spark_session
from pgbaton import RunningJob
from pgbaton.embedded import temporary_server
from pgbaton.spark import map_rows

NUMBERS = 1536
SAMPLE_SECONDS = 0.05
Way = Callable[[DataFrame, str], DataFrame]


def vectors(count: int) -> Any:
    return np.random.default_rng().standard_normal((count, NUMBERS), np.float32)


def by_map_rows(df: DataFrame, dsn: str) -> DataFrame:
    def embed(jobs: list[RunningJob]) -> dict[int, Any]:
        return dict(zip((job.id for job in jobs), vectors(len(jobs)), strict=True))

    options: dict[str, Any] = {"result_schema": "array<float>"}
    return map_rows(df, dsn, "vectors", embed, id="id", max_size=32, tasks=2, **options)


def by_pandas(df: DataFrame, _: str) -> DataFrame:
    def embed(frames: Any) -> Iterator[Any]:
        for frame in frames:
            yield frame.assign(result=list(vectors(len(frame))))

    return df.mapInPandas(embed, "id long, result array<float>")


def cpu_seconds(work: Callable[[], object], server: psutil.Process) -> float:
    """Spark does not collect the times of its Python workers that end, so they are sampled."""
    latest: dict[int, float] = {}

    def sample() -> float:
        for process in [psutil.Process(), *psutil.Process().children(recursive=True)]:
            with suppress(psutil.NoSuchProcess):
                if server.pid not in (process.pid, process.ppid()):
                    latest[process.pid] = sum(process.cpu_times()[:2])
        return sum(latest.values())

    def of_server() -> float:
        seconds = 0.0
        for process in [*server.children(), server]:
            with suppress(psutil.NoSuchProcess):
                seconds += sum(process.cpu_times()[:4])
        return seconds

    before, own = sample() + of_server(), time.thread_time()
    (thread := threading.Thread(target=work)).start()
    while thread.is_alive():
        thread.join(SAMPLE_SECONDS)
        sample()
    return sample() + of_server() - before - (time.thread_time() - own)


def measure(way: Way, spark: SparkSession, dsn: str, rows: int) -> tuple[float, float]:
    """The CPU in seconds, and the growth of the database in megabytes."""
    size = "select pg_database_size(current_database()) / 1e6::float8"
    with psycopg.connect(dsn, autocommit=True) as conn, tempfile.TemporaryDirectory() as folder:
        server = psutil.Process(psutil.Process(conn.info.backend_pid).ppid())
        [(before,)], df = conn.execute(size).fetchall(), spark.range(0, rows, 1, 2)
        seconds = cpu_seconds(lambda: way(df, dsn).write.parquet(folder, "overwrite"), server)
        if spark.read.parquet(folder).where(f"size(result) = {NUMBERS}").count() != rows:
            raise SystemExit("some rows have no vector")
        return seconds, conn.execute(size).fetchall()[0][0] - before


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1000)
    parser.add_argument("--repetitions", type=int, default=3)
    given = parser.parse_args()
    runs: dict[Way, list[tuple[float, float]]] = {by_pandas: [], by_map_rows: []}
    with spark_session() as session, temporary_server(settings=SETTINGS) as database:
        for each in list(runs) * (1 + given.repetitions):
            runs[each].append(measure(each, session, fresh_database(database), given.rows))
    print("| way | CPU | of the first run | database |", "|---|--:|--:|--:|", sep="\n")
    for name, (first, *later) in zip(("mapInPandas", "map_rows"), runs.values(), strict=True):
        cpu, megabytes = map(median, zip(*later, strict=True))
        print(f"| `{name}` | {cpu:.1f} s | {first[0]:.1f} s | {megabytes:.0f} MB |")
