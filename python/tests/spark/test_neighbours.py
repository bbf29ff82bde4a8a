"""A large write beside other producers, time limits and passwords that expire."""

import pickle
import uuid
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
from commit_proxy import proxy_to
from drivers import until
from internals import before_discarding_chunk, staged_chunks
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from pyspark.sql import functions as F

from pgbaton.errors import RunExists
from pgbaton.spark import _jdbc, enqueue
from pgbaton.spark._dsn import Target
from pgbaton.spark._write import slices
from pgbaton.spark._write.protocol import Commit, Write, commit_all

SLICED = {"key": "k", "order_by": "n", "run_id": "r", "commit": "slices"}
HOLD_KEY = "select pgbaton.enqueue_job('orders', singleton_key => %s)"


@pytest.fixture
def steps(spark, monkeypatch):
    """Three steps for each of the keys 0 to 5, which makes three slices."""
    monkeypatch.setattr(slices, "SLICE_ROWS", 6)
    return spark.range(0, 18, 1, 2).selectExpr("id % 6 as k", "17 - id as n")


def staged(dsn):
    """A write of the keys a to d, which are staged without Spark."""
    write = Write.prepare(Target.resolve(dsn), {"queue": "orders"}, [], "r", str(uuid.uuid4()))
    with write.target.connect() as connection:
        for part, rows in ((-1, "'{}'"), (0, "'{1,2,3,4}', '{a,b,c,d}'")):
            connection.execute(
                f"select pgbaton.spark_stage('r', %s, %s, 1, 'orders', {rows}, write_id => %s)",
                [uuid.uuid4(), part, write.write_id],
            )
    return write


def in_slices(write):
    commit = Commit(write, "r", None, slice_rows=2)
    return slices.commit_slices(commit, *commit_all([commit]))


def count_jobs(conn):
    return conn.execute("select count(*) from pgbaton.jobs").fetchone()[0]


def test_interrupted_slices_are_resumed_with_another_method(steps, dsn, conn, drain):
    impatient = make_conninfo(dsn, options="-c lock_timeout=400")
    with psycopg.connect(dsn) as web:
        web.execute(HOLD_KEY, ["3"])
        with pytest.raises(psycopg.errors.LockNotAvailable) as raised:
            enqueue(steps, impatient, "orders", dedup="n", partitions=2, **SLICED)
        web.rollback()
    assert 'repeat run_id="r"' in raised.value.__notes__[0]
    assert (count_jobs(conn), staged_chunks(conn)) == (6, [])
    with pytest.raises(RunExists):
        enqueue(steps.limit(7), dsn, "orders", partitions=1, **SLICED)
    done = enqueue(steps, dsn, "orders", dedup="n", partitions=1, method="datasource", **SLICED)
    assert (done.inserted, done.deduped, done.already) == (12, 0, 6)
    worked = [(key, payload["n"]) for key, payload, _ in drain("orders")]
    assert sorted(worked, key=lambda job: job[0]) == sorted(set(worked))
    assert len(worked) == 18


def test_bad_rows_of_a_sliced_run_are_quarantined_once(steps, dsn, drain):
    df = steps.withColumn("k", F.when(F.col("n") > 0, F.col("k")))
    aside = {"on_bad_rows": "aside", "bad_rows_queue": "mail", "partitions": 1}
    runs = [enqueue(df, dsn, "orders", **aside, **SLICED) for _ in range(2)]
    assert [(run.inserted, run.already, run.aside) for run in runs] == [(17, 0, 1), (0, 17, 0)]
    assert len(drain("mail")) == 1


def test_slices_need_a_key(steps, dsn):
    with pytest.raises(ValueError, match="needs a key"):
        enqueue(steps, dsn, "mail", commit="slices")
    with pytest.raises(ValueError, match='commit is "fast"'):
        enqueue(steps, dsn, "mail", commit="fast")


def test_a_slice_that_waits_for_a_key_lets_go_of_the_others(dsn, conn, queues):
    waits = "select 1 from pg_stat_activity where %s = any (pg_blocking_pids(pid))"
    with ThreadPoolExecutor(1) as threads, psycopg.connect(dsn) as web:
        write = staged(dsn)
        web.execute(HOLD_KEY, ["d"])
        run = threads.submit(in_slices, write)
        until(lambda: conn.execute(waits, [web.info.backend_pid]).fetchone())
        conn.execute(HOLD_KEY, ["c"])  # would wait for ever
        web.commit()
        assert run.result().inserted == 4


def test_a_slice_whose_reply_is_lost_counts_once(dsn, conn, queues):
    with proxy_to(conn.info.port) as proxy:
        write = staged(make_conninfo(dsn, host="127.0.0.1", port=proxy.port))
        catch = proxy.catch(b"spark_commit_slice")
        catch.cut()
        done = in_slices(write)
        catch.wait()
    assert (done.inserted, done.already, count_jobs(conn)) == (4, 0, 4)


@pytest.mark.parametrize("end", ["atomic", "slices", "abort"])
def test_time_limits_do_not_apply_to_the_end_of_a_run(dsn, conn, queues, end):
    conn.execute("""
        create function public.unlimited() returns trigger language plpgsql as $$
        begin
            assert current_setting('statement_timeout') = '0';
            return old;
        end $$
    """)
    before_discarding_chunk(conn, "public.unlimited")
    write = staged(make_conninfo(dsn, options="-c statement_timeout=10min"))
    if end == "atomic":
        commit_all([Commit(write, "r", None)])
    elif end == "slices":
        in_slices(write)
    else:
        write.abort()
    assert staged_chunks(conn) == []
    assert count_jobs(conn) == (0 if end == "abort" else 4)


def test_every_sort_order_is_kept(spark, dsn, drain):
    df = spark.range(0, 4, 1, 2).selectExpr("nullif(id, 1) as x", "spark_partition_id() as p")
    for order, expected in (
        (F.desc_nulls_first("x"), [None, 3, 2, 0]),
        ([F.spark_partition_id().desc(), F.desc_nulls_last("x")], [3, 2, 0, None]),
        (-F.monotonically_increasing_id(), [3, 2, None, 0]),
    ):
        enqueue(df, dsn, "orders", key=F.lit("k"), order_by=order, partitions=2)
        assert [payload["x"] for _, payload, _ in drain("orders")] == expected


def test_partitions_do_not_limit_the_tasks_before_the_write(spark, dsn, drain):
    df = spark.range(0, 6, 1, 3).selectExpr("spark_partition_id() as task")
    assert enqueue(df, dsn, "mail", method="datasource", partitions=1).inserted == 6
    assert {payload["task"] for _, payload, _ in drain("mail")} == {0, 1, 2}


@pytest.fixture
def tokens(dsn, conn, queues, tmp_path, monkeypatch):
    """A DSN without a password, its password file, and a function that replaces the password."""
    role, file = f"etl_{uuid.uuid4().hex[:8]}", tmp_path / "passwords"
    conn.execute(f"create role {role} login in role pgbaton_producer")
    file.touch(0o600)
    monkeypatch.delenv("PGPASSWORD", raising=False)

    def rotate():
        token = uuid.uuid4().hex
        conn.execute(f"alter role {role} password '{token}'")
        file.write_text(f"{conn.info.host}:{conn.info.port}:*:{role}:{token}\n")
        return token

    rotate()
    parts = conninfo_to_dict(dsn) | {"user": role, "password": None, "passfile": str(file)}
    yield make_conninfo(**parts), file, rotate
    conn.execute(f"drop role {role}")


def test_each_connection_reads_the_password_again(tokens, monkeypatch):
    dsn, file, rotate = tokens
    target = Target.resolve(dsn)
    assert rotate() == target.password == _jdbc.options(target)["password"]
    target.connect().close()
    on_executor = pickle.loads(pickle.dumps(target))  # noqa: S301
    for stale in ("", "*:*:*:*:stale\n"):
        file.write_text(stale)
        on_executor.connect().close()
    token = rotate()
    on_executor.connect().close()
    given = Target.resolve(dsn, token)
    monkeypatch.setenv("PGPASSWORD", "other")
    assert (target.password, given.password) == ("other", token)


def test_a_jdbc_write_outlives_its_password_and_computes_once(spark, tokens, monkeypatch):
    dsn, _, rotate = tokens
    options, pending = _jdbc.options, [rotate]

    def expiring(target):
        found = options(target)
        if pending:
            pending.pop()()
        return found

    monkeypatch.setattr(_jdbc, "options", expiring)
    calls = spark.sparkContext.accumulator(0)
    df = spark.range(0, 4, 1, 1).select(F.udf(lambda n: calls.add(1) or str(n))("id").alias("n"))
    assert enqueue(df, dsn, "mail", method="jdbc", partitions=1).inserted == 4
    assert (calls.value, pending) == (4, [])
