"""The order of a key's rows, and the texts of ids. None of this needs a database."""

import pytest
from pyspark.sql import functions as F

from pgbaton.spark._errors import plain_errors
from pgbaton.spark._input_order import input_order, sorted_by
from pgbaton.spark._rows import KEY, Wanted, job_rows


@plain_errors()
def in_order(df, order_by=None, key=None):
    key = key or F.lit("k")
    jobs = job_rows(df, Wanted(key=key, order_by=order_by), [df["n"]])
    return [row.n for row in jobs.frame.coalesce(1).sortWithinPartitions(*jobs.order).collect()]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The numbers 0 to 59. Neither the sizes nor the alphabet give the order of the files."""
    path = tmp_path_factory.mktemp("parts")
    for name, numbers in {"9": range(3), "10": range(3, 50), "11": range(50, 60)}.items():
        (path / f"part-{name}.csv").write_text("".join(f"{n}\n" for n in numbers))
    return str(path)


def test_ties_follow_the_names_of_files_and_the_positions_in_them(spark, folder):
    session = spark.newSession()
    session.conf.set("spark.sql.files.openCostInBytes", 0)
    for size in (60, 2**20):  # split files, and several in one partition
        session.conf.set("spark.sql.files.maxPartitionBytes", size)
        df = session.read.csv(folder, "n int").where("n <> 5").withColumn("at", F.lit(1))
        assert in_order(df, "at") == [n for n in range(60) if n != 5]


def test_a_micro_batch_has_the_order_of_its_files(spark, folder, tmp_path):
    seen = []

    def read(batch, _):
        seen.extend([in_order(batch), input_order(batch.persist())])
        batch.unpersist()

    writer = spark.readStream.csv(folder, "n int").writeStream.foreachBatch(read)
    writer = writer.option("checkpointLocation", str(tmp_path)).trigger(availableNow=True)
    writer.start().awaitTermination()
    assert seen == [list(range(60)), None]


def test_which_inputs_have_an_order(spark, folder):
    files, file = (spark.read.csv(path, "n int") for path in (folder, f"{folder}/part-9.csv"))
    local = spark.createDataFrame([(2,), (1,)], "n int")
    by_python = F.udf(lambda n: n, "int")("n").alias("n")
    cached = files.select("n", F.lit(1)).cache(), file.select("n", F.lit(1)).cache()
    as_delivered = [
        local, local.coalesce(1).limit(5), local.union(file), file.select(by_python), cached[1],
        files.distinct().sort("n").where("n > 1"), spark.sql("values (1), (2)").alias("t"),
    ]  # fmt: skip
    without = [
        local.repartition(2), local.distinct(), local.join(file, "n"), files.union(local),
        files.select(by_python), files.limit(5), cached[0], local.sort("n").repartition(2),
        local.sort("n").union(local.distinct()), local.localCheckpoint(eager=False),
    ]  # fmt: skip
    assert [input_order(df) for df in as_delivered] == [[]] * len(as_delivered)
    assert [input_order(df) for df in without] == [None] * len(without)
    for df in cached:
        df.unpersist()


def test_ties_without_an_order_are_refused_but_not_repeats_or_other_keys(spark):
    df = spark.sql("values ('a', 1, 1), ('a', 1, 1), ('a', 2, 2), ('b', 2, 3) t(k, at, n)")
    df = df.repartition(2)
    assert in_order(df, "at", key="k") == [1, 1, 2, 3]
    for order_by, key in (("at", None), (None, "k")):
        with pytest.raises(ValueError, match="tells such rows apart"):
            in_order(df, order_by, key)


def test_a_sort_orders_the_rows_but_not_its_own_ties(spark, folder):
    files = spark.read.csv(folder, "n int").withColumn("day", F.expr("n div 40"))
    assert in_order(files.sortWithinPartitions(F.desc("n"))) == list(range(59, -1, -1))
    assert in_order(files.sort("n").where("n > 0"), "day") == list(range(1, 60))
    assert in_order(files.sort("n").withColumn("n", -F.col("n")))[:3] == [0, -1, -2]
    files.createOrReplaceTempView("parts")
    chosen = files.where("n in (select n from parts order by n desc)")
    assert sorted_by(chosen) == []
    for order_by in (None, "day"):
        with pytest.raises(ValueError, match="tells such rows apart"):
            in_order(files.sort("day"), order_by)


def test_files_have_no_order_after_appends_or_python(spark, folder, tmp_path):
    for day in (1, 2):
        rows = spark.range(2, numPartitions=2).withColumn("day", F.lit(day))
        rows.write.parquet(str(tmp_path / "appended"), "append")
        rows.write.parquet(str(tmp_path / "by day"), "append", "day")
    assert input_order(spark.read.parquet(str(tmp_path / "appended"))) is None
    assert input_order(spark.read.parquet(str(tmp_path / "by day")))
    assert input_order(spark.read.csv(folder, "n int").rdd.toDF()) is None


def test_a_null_in_order_by_must_be_placed(spark):
    df = spark.sql("values (1, 5d), (2, null), (3, 4d), (4, double('nan')) t(n, at)")
    assert in_order(df, F.asc_nulls_last("at")) == [3, 1, 2, 4]
    assert in_order(df, df["at"].asc_nulls_first()) == [2, 4, 3, 1]
    assert in_order(df, F.desc_nulls_last("at")) == [1, 3, 2, 4]
    for rows, order_by in ((df.where("n < 4"), F.desc("at")), (df.where("n > 2"), ["n", "at"])):
        with pytest.raises(ValueError, match="order_by is null"):
            in_order(rows, order_by)


def test_numbers_as_text_are_refused_where_they_would_be_out_of_order(spark):
    df = spark.sql("values ('9', 1), ('10', 2), ('11', 2), ('1e1', 2) t(n, day)")
    assert in_order(df, ["day", "n"]) == ["9", "10", "11", "1e1"]
    with pytest.raises(ValueError, match="numbers as text"):
        in_order(df.limit(3), F.desc("n"))


def test_texts_are_those_of_a_default_session_in_utc(spark):
    times = ["2025-11-02 05:30:00", "2025-11-02 06:30:00.00012", "1500-01-01 00:00:00.5"]
    session = spark.newSession()  # in New York
    session.conf.set("spark.sql.ansi.enabled", False)
    values = ", ".join(f"(timestamp '{time}Z', 0.00000001)" for time in times)
    df = session.sql(f"values {values} t(at, tiny)")
    jobs = job_rows(df, Wanted(key="at", dedup=["at", "tiny"], tenant="at"))
    found = jobs.frame.select(KEY, jobs.column("dedup_id"), jobs.column("tags")).collect()
    assert list(map(tuple, found)) == [(t, f'["{t}","0.00000001"]', [f"tenant:{t}"]) for t in times]


def test_bytes_that_are_not_utf8_stay_apart_in_several_columns(spark):
    df = spark.sql("values (1, X'ff'), (1, X'fe') t(n, raw)")
    jobs = job_rows(df, Wanted(key=df.columns, dedup=df.columns))
    texts = jobs.frame.select(F.hex(KEY), F.hex(jobs.column("dedup_id"))).collect()
    assert list(map(tuple, texts)) == [("3120FF", "3120FF"), ("3120FE", "3120FE")]


@pytest.mark.parametrize("argument", ["key", "dedup", "tenant"])
def test_floating_point_numbers_identify_nothing(spark, argument):
    with pytest.raises(ValueError, match=f'{argument} column "n" is a double'):
        job_rows(spark.sql("select 1d as n"), Wanted(**{argument: "n"}))
