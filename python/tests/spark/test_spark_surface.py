"""Arguments of `pgbaton.spark` that are accepted without being needed."""

from pgbaton.spark import register


def test_a_write_ignores_a_path(spark, dsn, drain):
    register(spark)
    writer = spark.sql("select '1' as payload").write.format("pgbaton").mode("append")
    writer.options(dsn=dsn, queue="mail").save("jobs")
    assert drain("mail") == [(None, 1, 100)]
