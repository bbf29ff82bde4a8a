"""Values from a row to its handler, and from a result to its row, on every version of PySpark."""

import math
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal

import pytest

from pgbaton import Client, Worker
from pgbaton import spark as queue

VALUES = {
    "12345678901234567890.000000000000000001bd": Decimal("12345678901234567890.000000000000000001"),
    "array(1.10bd, 0bd, null)": [Decimal("1.10"), Decimal("0.00"), None],
    "array(1d, 1e23d, 4.9e-324d, 1.7976931348623157e308d)": [
        1.0,
        1e23,
        5e-324,
        1.7976931348623157e308,
    ],
    "array(double('nan'), double('inf'), double('-inf'))": [math.nan, math.inf, -math.inf],
    "array(0.1f, float('3.4028235e38'))": [0.10000000149011612, 3.4028234663852886e38],
    "9007199254740993": 9007199254740993,
    "'NaN'": "NaN",
    "array(x'00ff', x'')": [b"\0\xff", b""],
    "date'1000-01-02'": date(1000, 1, 2),
    "timestamp'2024-11-03 06:30:00.000001Z'": datetime(2024, 11, 3, 6, 30, 0, 1, UTC),
    "timestamp_ntz'2024-03-10 02:30:00'": datetime(2024, 3, 10, 2, 30),
    "interval '-1 02:03:04.5' day to second": -timedelta(days=1, seconds=7384.5),
    "map('k', array(named_struct('z', 1.5bd, 'a', true)))": {
        "k": [{"z": Decimal("1.5"), "a": True}]
    },
}
# Spark cannot read these from a result.
ONLY_PAYLOADS = {
    "map(1, map(true, map(1.50bd, map(2d, 1))))": {1: {True: {Decimal("1.50"): {2.0: 1}}}},
    "interval '26:03' hour to minute": timedelta(hours=26, minutes=3),
}


def test_a_row_reaches_its_handler_and_comes_back(spark, dsn, queues):
    rows = spark.sql(f"select ({', '.join(VALUES)}) as kept, ({', '.join(ONLY_PAYLOADS)}) as more")

    def echo(job):
        if job.queue == "orders":
            return object()
        kept, more = job.payload.values()
        return {"kept": kept, "seen": [repr(one) for one in (*kept.values(), *more.values())]}

    run = queue.enqueue(rows, dsn, "mail", partitions=1)
    with Client(dsn) as client:
        unstorable = client.enqueue_job("orders", {}, singleton_key="k")
        queue.process(spark, dsn, ["mail", "orders"], echo, tasks=1, payload_schema=rows.schema)
        job = client.get_job(unstorable)
    assert (job.state, job.attempt) == ("failed", 1)
    assert "the handler's work was done" in job.error_message
    schema = rows.selectExpr("kept", "array('') as seen").schema
    [ended] = queue.outcomes(spark, dsn, run, partitions=1, result_schema=schema).collect()
    assert ended["last_error"] is None
    assert ended["result"]["seen"] == list(map(repr, (VALUES | ONLY_PAYLOADS).values()))
    assert repr(ended["result"]["kept"]) == repr(rows.first()["kept"])


def test_names_match_in_any_case_and_a_misfit_names_its_job(spark, dsn, queues):
    run = queue.enqueue(spark.range(0, 3, 1, 1), dsn, "mail", partitions=1)
    results = [
        {"Ticket": "a", "lines": [{"SKU": 1}], "by": {"TICKET": {"Sku": 2}}, "n": [1]},
        {"ticket": "b", "TICKET": "other", "n": ["secret"]},
        None,
    ]
    ids = {}
    worker = Worker(dsn)

    @worker.handler("mail")
    def handle(job):
        ids[job.payload["id"]] = job.id
        return results[job.payload["id"]]

    worker.run(burst=True)
    schema = "ticket string, lines array<struct<sku: int>>, by map<string, struct<sku: int>>"
    rows = queue.wait(spark, dsn, run, partitions=1, payload_schema="ID int", result_schema=schema)
    assert dict(rows.select("payload.ID", "result").collect()) == {
        0: ("a", [(1,)], {"TICKET": (2,)}), 1: ("b", None, None), 2: None
    }  # fmt: skip
    rows = queue.outcomes(spark, dsn, run, partitions=1, result_schema="n array<int>")
    with pytest.raises(Exception, match=f"the result of job {ids[1]} does not fit") as raised:
        rows.select("result.n").collect()
    assert "secret" not in str(raised.value)
    assert queue.run_report(dsn, run)[0].completed == 3
    with pytest.raises(TypeError, match="pass what enqueue returned"):
        queue.outcomes(spark, dsn, [run])
    with pytest.raises(TypeError, match="result_schema is a dict"):
        queue.wait(spark, dsn, run, result_schema={"n": int})


def test_a_dedup_id_of_several_columns(spark, dsn, conn, queues):
    rows = spark.sql("values (1, 23), (12, 3), (1, 23)")
    write = queue.foreach_batch("mail", dsn, "s", dedup=rows.columns, partitions=1)
    run = write(rows, 7)
    assert (run.run_id, run.inserted, run.deduped) == ("s:7", 2, 1)
    found = queue.outcomes(spark, dsn, run, partitions=1).collect()
    assert {row["dedup_id"] for row in found} == {'["1","23"]', '["12","3"]'}
    with pytest.raises(ValueError, match="the id is null"):
        write(spark.sql("values (4, 5), (1, null)"), 8)
    assert conn.execute("select count(*) from pgbaton.jobs").fetchone() == (2,)
    with pytest.raises(ValueError, match="dedup is an empty list"):
        queue.enqueue(rows, dsn, "mail", dedup=[])


def test_a_dedup_id_of_blank_columns_is_refused(spark, dsn, queues):
    rows = spark.sql("values ('a', ''), ('', ' ')")
    with pytest.raises(Exception, match="dedup_id is blank"):
        queue.enqueue(rows, dsn, "mail", dedup=rows.columns, partitions=1)


def test_a_cancelled_row_is_sent_again_only_once_it_has_changed(spark, dsn, queues):
    def send(cents):
        rows = spark.sql(f"select 17 as invoice, {cents} as cents")
        return queue.enqueue(rows, dsn, "mail", dedup="invoice", partitions=1).inserted

    send(50_000)
    with Client(dsn) as client:
        client.cancel_jobs(job_ids=[client.job_id_of("mail", "17")])
    assert [send(50_000), send(500), send(500)] == [0, 1, 0]
