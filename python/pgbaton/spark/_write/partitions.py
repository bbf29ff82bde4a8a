"""Distributes rows over the tasks that write them."""

from __future__ import annotations

from itertools import count

from pyspark.sql import Column, DataFrame
from pyspark.sql import functions as F

from pgbaton.spark._rows import PREFIX, ROW, JobRows

LABEL = "__pgbaton_label"
# monotonically_increasing_id has the partition above this many bits, and the row below.
ROW_BITS = 33
WORD = 2**32 - 1


def partitioned(jobs: JobRows, partitions: int) -> DataFrame:
    """Keeps each key together; without keys, each input partition.

    Neither depends on the order of rows, which may change when Spark recomputes a stage.
    """
    if "singleton_key" in jobs.names:
        source = f"hash(binary({PREFIX}singleton_key))"
    else:
        source = f"shiftright({ROW}, {ROW_BITS})"
    rows = by_number(jobs.frame, partitions, F.expr(f"pmod({source}, {partitions})"))
    return jobs.check.applied(rows, LABEL) if jobs.check else rows


def by_number(df: DataFrame, partitions: int, number: Column) -> DataFrame:
    """Moves each row to the partition of that number, and adds LABEL, one value per partition.

    Spark knows that the result is hashed by LABEL, so grouping by it needs no further shuffle.
    """
    labels: dict[int, int] = {}
    for label in count():
        labels.setdefault(_spark_hash(label) % partitions, label)
        if len(labels) == partitions:
            break
    listed = F.expr(f"array({', '.join(str(labels[n]) for n in range(partitions))})")
    return df.withColumn(LABEL, listed[number.cast("int")]).repartition(partitions, LABEL)


def partition_number(partitions: int) -> str:
    """The number that `by_number` was given for a row, as SQL."""
    return f"pmod(hash({LABEL}), {partitions})"


def _spark_hash(value: int) -> int:
    """Spark's hash() of an int: 32-bit MurmurHash3 with seed 42, signed."""
    mixed = _rotate(value * 0xCC9E2D51 & WORD, 15) * 0x1B873593 & WORD
    state = (_rotate(42 ^ mixed, 13) * 5 + 0xE6546B64 & WORD) ^ 4
    for shift, factor in ((16, 0x85EBCA6B), (13, 0xC2B2AE35), (16, 1)):
        state = (state ^ state >> shift) * factor & WORD
    return state - (state >> 31 << 32)


def _rotate(word: int, bits: int) -> int:
    return (word << bits | word >> 32 - bits) & WORD
