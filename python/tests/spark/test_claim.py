"""Jobs are claimed once, worked off by tasks, and settled all or none."""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from typing import Any

import psycopg
import pytest
from psycopg.conninfo import make_conninfo
from pyspark.errors import AnalysisException, PySparkException
from pyspark.sql import SparkSession
from pyspark.sql import functions as F

from pgbaton.errors import UnknownQueue
from pgbaton.spark import Settled, claim
from pgbaton.spark._work.claim import held_jobs as _claim
from pgbaton.spark._work.claim.buckets import id_buckets
from pgbaton.spark._work.claim.held_jobs import Claim

Conn = psycopg.Connection[Any]


@pytest.fixture
def jobs(conn: Conn, queues: None) -> None:
    """100 jobs in mail; in orders 3 of each of 10 keys."""
    conn.execute(
        "select pgbaton.enqueue_batch('mail',"
        " array(select jsonb_build_object('n', n) from generate_series(1, 100) as n))"
    )
    conn.execute(
        "select pgbaton.enqueue_batch('orders', array_fill('{}'::jsonb, array[30]),"
        " array(select 'k' || n % 10 from generate_series(1, 30) as n))"
    )


def states(conn: Conn, queue: str) -> dict[str, int]:
    return dict(
        conn.execute(
            "select state::text, count(*) from pgbaton.jobs where queue = %s group by 1", [queue]
        ).fetchall()
    )


def test_every_action_reads_the_same_jobs_and_ack_completes_them(
    spark: SparkSession, dsn: str, conn: Conn, jobs: None
) -> None:
    with claim(spark, dsn, "mail", 60, partitions=3) as held:
        assert len(held) == held.jobs.count() == 60
        assert states(conn, "mail") == {"active": 60, "pending": 40}
        done = held.jobs.select("id", F.create_map(F.lit("was"), "payload").alias("result"))
        assert held.ack(done.where("id % 2 = 0").repartition(5)) == Settled(30, 0, 0)
        assert held.ack(done.where("id % 2 = 0")) == Settled(0, 0, 0), "they are gone"
        assert len(held.open_ids) == 30
    assert states(conn, "mail") == {"completed": 30, "retry": 30, "pending": 40}
    attempts = conn.execute("select sum(attempt) from pgbaton.live_jobs").fetchone()
    assert attempts == (0,), "what was not settled is given back, and counts as no attempt"
    rows = conn.execute("select payload, result from pgbaton.finished_jobs").fetchall()
    assert all(result == {"was": str(payload).replace("'", '"')} for payload, result in rows)


def test_an_ack_is_repeated_without_harm_and_belongs_to_the_claim(
    spark: SparkSession, dsn: str, conn: Conn, jobs: None
) -> None:
    with claim(spark, dsn, ["mail"], 10) as held:
        ids = spark.createDataFrame([(job_id,) for job_id in held.open_ids], "id long")
        conn.execute("select pgbaton.reset_running_jobs('mail')")
        conn.execute("select * from pgbaton.claim_job_batch('thief', '{mail}', batch_size => 4)")
        taken = held.ack(ids)
        assert (taken.done, taken.lost) == (0, 10), "none is ours any more"
        assert held.open_ids == frozenset()
    with claim(spark, dsn, "mail", 10) as held:
        ids = spark.createDataFrame([(job_id,) for job_id in held.open_ids], "id long")
        assert held.ack(ids.union(ids)) == Settled(10, 0, 0)
        assert held.ack(ids) == Settled(0, 10, 0)


def test_a_failed_action_settles_nothing(
    spark: SparkSession, dsn: str, conn: Conn, jobs: None
) -> None:
    with claim(spark, dsn, "mail", 100, partitions=4) as held:
        last = max(held.open_ids)

        def work(batches: Any) -> Any:
            for batch in batches:
                if last in batch.column("id").to_pylist():
                    raise RuntimeError("boom")
                yield batch.select(["id"])

        with pytest.raises(Exception, match="boom"):
            held.ack(held.jobs.mapInArrow(work, "id long"))
        assert states(conn, "mail") == {"active": 100}
        assert len(held.open_ids) == 100


UNSTORABLE = ["secret", '"\0"', '"\\u0000"', "1e999999", "[" * 100_000 + "]" * 100_000, ""]


def test_an_outcome_that_cannot_be_stored_fails_only_its_job(spark, dsn, conn, jobs):
    with claim(spark, dsn, "mail", 20) as held:
        results = [*UNSTORABLE, *["1"] * (18 - len(UNSTORABLE))]
        outcomes = [*((result, None) for result in results), (None, "a\0b"), (None, "")]
        rows = [(job, *each) for job, each in zip(sorted(held.open_ids), outcomes, strict=True)]
        settled = held.settle(spark.createDataFrame(rows, "id long, result string, error string"))
    assert settled == Settled(14, 0, 0, unstorable=6)
    assert states(conn, "mail") == {"completed": 12, "failed": 6, "retry": 2, "pending": 80}
    errors = "select last_error from pgbaton.jobs where last_error is not null order by id"
    *refused, with_nul, empty = [error for (error,) in conn.execute(errors)]
    assert all(error.startswith("the handler's work was done") for error in refused)
    assert "secret" not in refused[0]
    assert (with_nul, empty) == ("a\\0b", "no error message")


def test_a_key_batch_ends_at_its_unstorable_result_or_error(spark, dsn, conn, jobs):
    with claim(spark, dsn, "orders", 2, key_batch_size=3, partitions=1) as held:
        second = "batch_position = 1 and singleton_key"
        outcomes = held.jobs.selectExpr(
            "id",
            f"if({second} = 'k1', 'not JSON', '1') as result",
            f"if({second} <> 'k1', 'no', null) as error",
        )
        assert held.settle(outcomes) == Settled(3, 0, 0, out_of_order=2, unstorable=1)
    assert states(conn, "orders") == {
        "completed": 2,
        "failed": 1,
        "retry": 1,
        "waiting": 18,
        "pending": 8,
    }


@pytest.mark.parametrize("key_batch_size", [1, 5])
def test_a_job_that_makes_its_task_fail_is_found_and_fails_alone(spark, dsn, conn, key_batch_size):
    conn.execute("select pgbaton.create_fifo_queue('q', max_attempts => 1)")
    conn.execute("select pgbaton.enqueue_batch('q', '{1,2,0,4,5}', '{a,b,b,b,c}')")
    divide = "if(payload = '0', raise_error('poison'), payload) as result"
    for _ in range(8):
        with (
            suppress(PySparkException),
            claim(spark, dsn, "q", 10, partitions=1, key_batch_size=key_batch_size) as held,
        ):
            if not len(held):
                break
            held.ack(held.jobs.selectExpr("id", divide))
    ended = conn.execute("select state::text, attempt, last_error from pgbaton.jobs order by id")
    first, second, poison, behind, other = ended.fetchall()
    assert first == second == other == ("completed", 1, None)
    assert poison[:2] == ("failed", 1)
    assert "poison" in poison[2]
    assert behind == ("waiting", 0, None)


def test_an_error_on_the_driver_blames_no_job(spark, dsn, conn, jobs):
    with pytest.raises(AnalysisException), claim(spark, dsn, "mail", 1) as held:
        held.jobs.select("nope").collect()
    assert conn.execute("select sum(attempt) from pgbaton.live_jobs").fetchone() == (0,)


def test_speculation_is_refused_where_a_job_must_run_alone(spark, dsn, conn, jobs, monkeypatch):
    get = type(spark.conf).get
    monkeypatch.setattr(
        type(spark.conf),
        "get",
        lambda conf, name, *more: "true" if name == "spark.speculation" else get(conf, name, *more),
    )
    with pytest.raises(ValueError, match=r"spark\.speculation is on.*process"):
        claim(spark, dsn, None, 200)
    assert set(states(conn, "orders")) | set(states(conn, "mail")) == {"pending", "waiting"}
    with claim(spark, dsn, "mail", 3) as held:
        assert len(held) == 3


def test_fail_says_why_and_fifo_keys_are_claimed_one_job_each(
    spark: SparkSession, dsn: str, conn: Conn, jobs: None
) -> None:
    with claim(spark, dsn, "orders", 100) as held:
        rows = held.jobs.collect()
        assert len({row["singleton_key"] for row in rows}) == len(rows) == 10
        broken = held.jobs.select("id", F.concat(F.lit("broke "), "singleton_key").alias("error"))
        assert held.fail(broken.where("singleton_key < 'k5'"), retryable=False) == Settled(5, 0, 0)
        assert held.ack(held.jobs) == Settled(5, 0, 0)
    errors = conn.execute("select last_error from pgbaton.blocked_keys() order by 1").fetchall()
    assert errors == [(f"broke k{n}",) for n in range(5)]
    with claim(spark, dsn, None, 100, tags=["no"]) as held:
        assert len(held) == held.jobs.count() == 0
        assert held.release() == 0


def test_the_lease_is_extended_until_all_is_settled(
    spark: SparkSession, dsn: str, conn: Conn, jobs: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    beats = watch_heartbeats(monkeypatch)
    with claim(spark, dsn, "mail", 5, lease=timedelta(seconds=3)) as held:
        [before] = conn.execute("select min(lease_until) from pgbaton.live_jobs").fetchone()
        cancelled = min(held.open_ids)
        conn.execute("select pgbaton.cancel_jobs(null, array[%s::bigint])", [cancelled])
        beats.wait_for_next()
        [after] = conn.execute("select min(lease_until) from pgbaton.live_jobs").fetchone()
        assert after > before
        assert cancelled in held.open_ids
        [beating] = [t for t in threading.enumerate() if held.worker_id in t.name]
        conn.execute("select pgbaton.reset_running_jobs('mail')")
        beating.join(60)
        assert not beating.is_alive(), "what is lost is not extended"
        assert held.open_ids == frozenset()


class Heartbeats:
    def __init__(self) -> None:
        self._beaten = threading.Semaphore(0)

    def wrap(self, extend: Callable[[Claim], None]) -> Callable[[Claim], None]:
        def extend_and_tell(held: Claim) -> None:
            extend(held)
            self._beaten.release()

        return extend_and_tell

    def wait_for_next(self) -> None:
        """One that began after this call."""
        while self._beaten.acquire(blocking=False):
            pass
        for _ in range(2):
            assert self._beaten.acquire(timeout=60)


def watch_heartbeats(monkeypatch: pytest.MonkeyPatch) -> Heartbeats:
    beats = Heartbeats()
    monkeypatch.setattr(Claim, "_extend", beats.wrap(Claim._extend))
    return beats


def test_a_large_claim_is_split_across_lease_tokens(
    spark: SparkSession, dsn: str, conn: Conn, jobs: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_claim, "MAX_CLAIM", 30)
    monkeypatch.setattr(_claim, "STATEMENT_JOBS", 7)
    with claim(spark, dsn, "mail", 70, partitions=4) as held:
        rows = held.jobs.collect()
        assert len({row["lease_token"] for row in rows}) == 3
        assert {row["id"] for row in rows} == held.open_ids
        assert held.ack(held.jobs) == Settled(70, 0, 0)


def test_an_id_bucket_never_spans_two_lease_tokens() -> None:
    tokens = {job_id: job_id // 40 for job_id in range(100)}
    buckets = id_buckets(tokens, 4)
    assert [(b.lease_token, b.first, b.last) for b in buckets] == [
        (0, 0, 24), (0, 25, 39), (1, 40, 64), (1, 65, 79), (2, 80, 99)
    ]  # fmt: skip
    assert id_buckets({}, 4) == []


def test_repeating_fail_does_not_report_jobs_as_lost(
    spark: SparkSession, dsn: str, conn: Conn, jobs: None
) -> None:
    with claim(spark, dsn, "mail", 3) as held:
        errors = spark.createDataFrame([(n, "no") for n in held.open_ids], "id long, error string")
        assert held.fail(errors) == Settled(3, 0, 0)
        assert held.fail(errors) == Settled(0, 3, 0)


def test_bad_calls_change_nothing(spark: SparkSession, dsn: str, conn: Conn, jobs: None) -> None:
    with pytest.raises(ValueError, match="n is 0"):
        claim(spark, dsn, "mail", 0)
    with pytest.raises(ValueError, match="partitions is 0"):
        claim(spark, dsn, "mail", 1, partitions=0)
    for job_types in ([], [None]):
        with pytest.raises(psycopg.errors.InvalidParameterValue):
            claim(spark, dsn, "mail", 1, job_types=job_types)
    with pytest.raises(UnknownQueue):
        claim(spark, dsn, "nope", 1)
    with claim(spark, dsn, "mail", 2) as held:
        first, second = held.open_ids
        for message, rows, schema in (
            ('no column "id", only job', [(first,)], "job long"),
            ('"id" is null', [(None,)], "id long"),
            (f"job {second + 1000} is not part of this claim", [(second + 1000,)], "id long"),
            (f"job {first} appears twice", [(first, "1"), (first, "2")], "id long, result string"),
            ("id is a column of double: pass one of bigint", [(first + 0.5,)], "id double"),
            (
                "result is a column of int: pass one of JSON text",
                [(first, 5)],
                "id long, result int",
            ),
        ):
            with pytest.raises(ValueError, match=message):
                held.ack(spark.createDataFrame(rows, schema))
        for message, rows, schema in (
            ('no column "error", only id', [(first,)], "id long"),
            ('"error" is null', [(first, None)], "id long, error string"),
        ):
            with pytest.raises(ValueError, match=message):
                held.fail(spark.createDataFrame(rows, schema))
        assert states(conn, "mail") == {"active": 2, "pending": 98}


def test_a_worker_needs_no_other_role(
    spark: SparkSession, dsn: str, conn: Conn, jobs: None
) -> None:
    role = f"tap_{conn.info.dbname}"
    conn.execute(f"create role {role} login password 'p' in role pgbaton_worker")
    try:
        with claim(spark, make_conninfo(dsn, user=role, password="p"), "mail", 3) as held:  # noqa: S106
            assert held.ack(held.jobs) == Settled(3, 0, 0)
    finally:
        conn.execute(f"drop role {role}")


def test_key_batches_drain_a_backlog_in_one_round(spark, dsn, conn, jobs, monkeypatch):
    monkeypatch.setattr(_claim, "STATEMENT_JOBS", 7)
    with claim(spark, dsn, "orders", 10, key_batch_size=5, partitions=2) as held:
        rows = held.jobs.withColumn("part", F.spark_partition_id()).collect()
        assert [row["batch_position"] for row in rows] == [0, 1, 2] * 10
        assert len({(row["singleton_key"], row["part"]) for row in rows}) == 10
        assert {row["part"] for row in rows} == {0, 1}
        assert held.ack(held.jobs.sortWithinPartitions(F.desc("id"))) == Settled(30, 0, 0)
    assert states(conn, "orders") == {"completed": 30}


def outcome(spark, *ids):
    return spark.sql(f"select explode(array({', '.join(map(str, ids))})) as id, 'no' as error")


def test_a_key_batch_is_settled_in_order_up_to_its_first_failure(spark, dsn, conn, jobs):
    with claim(spark, dsn, "orders", 2, key_batch_size=3, partitions=1) as held:
        first, second, third, *others = [row["id"] for row in held.jobs.collect()]
        with pytest.raises(ValueError, match="ack that first"):
            held.fail(outcome(spark, second))
        assert held.ack(outcome(spark, first, third)) == Settled(1, 0, 0, out_of_order=1)
        assert held.open_ids == {second, third, *others}
        failed = held.fail(outcome(spark, second, third), retryable=False)
        assert failed == Settled(1, 0, 0, out_of_order=1)
        assert held.open_ids == set(others)
        assert held.release() == 3
    attempted = "select id, state::text from pgbaton.jobs where attempt > 0"
    assert dict(conn.execute(attempted).fetchall()) == {first: "completed", second: "failed"}


def test_cancelled_jobs_stop_whether_they_fail_or_stay_unsettled(spark, dsn, conn, jobs):
    with claim(spark, dsn, "orders", 2) as held:
        conn.execute("select pgbaton.cancel_jobs(null, %s::bigint[])", [list(held.open_ids)])
        assert held.fail(outcome(spark, min(held.open_ids))) == Settled(1, 0, 0)
    assert states(conn, "orders")["stopped"] == 2
    with claim(spark, dsn, "orders", 100) as held:
        assert len(held) == 10
