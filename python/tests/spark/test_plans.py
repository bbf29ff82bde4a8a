"""Order and exactly-once hold for seeded random plans, under Spark's default SQL settings."""

import pytest
from pyspark.sql import Window
from pyspark.sql import functions as F
from sampling import seeded

from pgbaton.spark import enqueue
from pgbaton.spark._rows import Wanted, job_rows
from pgbaton.spark._write import packing

ROWS = 300
# Each keeps one row for each step.
PLANS = {
    "window": lambda df: df.withColumn("x", F.rank().over(Window.partitionBy("k").orderBy("x"))),
    "join": lambda df: df.join(df.sparkSession.range(ROWS).toDF("step").hint("merge"), "step"),
    "aggregate": lambda df: df.groupBy("step").agg(F.max("k").alias("k"), F.max("x").alias("x")),
    "udf": lambda df: df.withColumn("x", F.udf(lambda x: -x, "long")("step")),
    "random order": lambda df: df.orderBy(F.rand()),
    "skew": lambda df: df.withColumn("k", F.expr("if(step % 10 = 0, k, 0)")),
    "empty partitions": lambda df: df.repartition(6, F.expr("step % 2")),
    "union": lambda df: df.where("step % 2 = 0").union(df.where("step % 2 = 1")),
}
KEYS = ["k", "'constant'", "int(rand() * 5)", "ntile(3) over (order by x desc, step)"]
EXTRAS = ["row_number() over (partition by k order by step desc)", "uuid()", "repeat('x', step)"]
ORDERS = ["step", "step + rand() / 2", "lpad(step, 3, '0')"]


@pytest.fixture(scope="module")
def defaults(spark):
    session = spark.newSession()
    session.conf.set("spark.sql.shuffle.partitions", "200")
    return session


@pytest.mark.sample(4)
@pytest.mark.parametrize("case", range(len(PLANS)))
def test_each_row_once_and_in_order(defaults, dsn, drain, method, case, monkeypatch):
    chance = seeded(f"plan {case}")
    # With one row in a chunk, the aggregate spills.
    monkeypatch.setattr(packing, "CHUNK_BITS", chance.choice([0, 4]))
    df = defaults.range(0, ROWS, 1, 3)
    df = df.selectExpr(f"id * 7919 % {ROWS} as step", "id % 7 as k", "id as x")
    for plan in (chance.choice(list(PLANS)), list(PLANS)[case]):
        df = PLANS[plan](df)
    done = enqueue(
        df,
        dsn,
        "orders",
        key=F.expr(KEYS[case % len(KEYS)]),
        order_by=F.expr(ORDERS[case % len(ORDERS)]),
        payload=F.expr(f"struct(step, x, {chance.choice(EXTRAS)} as extra)"),
        partitions=chance.randint(2, 4),
    )
    assert (done.inserted, done.method) == (ROWS, method)
    worked = [(key, payload["step"]) for key, payload, _ in drain("orders")]
    assert sorted(step for _, step in worked) == list(range(ROWS))
    assert sorted(worked, key=lambda job: job[0]) == sorted(worked)


def test_keys_sort_by_their_bytes_whatever_the_collation(spark):
    df = spark.range(0, 4, 1, 1).selectExpr("id", "collate(chr(97 - id % 2 * 32), 'UTF8_LCASE') k")
    rows = packing.numbered(job_rows(df, Wanted(key="k", order_by="id")), 1).sort("row")
    assert [row["singleton_key"] for row in rows.collect()] == ["A", "A", "a", "a"]


def test_the_dataframe_is_computed_once(spark, dsn, queues, method):
    calls = spark.sparkContext.accumulator(0)
    counted = F.udf(lambda n: calls.add(1) or str(n))
    df = spark.range(0, 10, 1, 1).select(counted("id").alias("n"))
    assert enqueue(df, dsn, "orders", key="n", run_id="r", partitions=1).inserted == 10
    assert calls.value == 10
