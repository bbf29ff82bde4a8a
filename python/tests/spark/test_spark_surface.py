"""Arguments of `pgbaton.spark` that are accepted without being needed."""

import dataclasses

import pytest

from pgbaton.spark import Enqueued, register


def test_enqueued_can_be_built_with_or_without_aside():
    counts, rest = ("run", 3, 2, 1), {"parts": (), "seconds": 1.5, "method": "jdbc"}
    for n in range(4):
        positional, keywords = list(rest.values())[:n], dict(list(rest.items())[n:])
        without = Enqueued(*counts, *positional, **keywords)
        assert dataclasses.astuple(without) == (*counts, 0, (), 1.5, "jdbc")
        full = Enqueued(*counts, 9, *positional, **keywords)
        assert full.aside == 9
        assert dataclasses.replace(full, aside=0) == without
    with pytest.raises(TypeError, match="requires parts, seconds and method"):
        Enqueued(*counts, parts=(), method="jdbc")


def test_a_write_ignores_a_path(spark, dsn, drain):
    register(spark)
    writer = spark.sql("select '1' as payload").write.format("pgbaton").mode("append")
    writer.options(dsn=dsn, queue="mail").save("jobs")
    assert drain("mail") == [(None, 1, 100)]
