"""Values from a row to its handler, and from a result to its row, on every version of PySpark."""

import pytest

from pgbaton import Worker
from pgbaton import spark as queue
from pgbaton.spark._rows import Wanted, job_rows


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


def test_a_dedup_id_of_several_columns(spark, dsn, queues):
    rows = spark.sql("values (1, 23), (12, 3), (1, 23), (1, null), (1, null)")
    write = queue.foreach_batch("mail", dsn, "s", dedup=rows.columns, partitions=1)
    run = write(rows, 7)
    assert (run.run_id, run.inserted, run.deduped) == ("s:7", 4, 1)
    found = queue.outcomes(spark, dsn, run, partitions=1).collect()
    assert {row["dedup_id"] for row in found} == {'["1","23"]', '["12","3"]', None}
    with pytest.raises(ValueError, match="dedup is an empty list"):
        queue.enqueue(rows, dsn, "mail", dedup=[])


def test_keys_and_ids_of_floating_point_are_warned_of_once(spark, caplog):
    rows = spark.sql("select 1 as n, 12345678d as customer, 1f as event")
    wanted = Wanted(key=["n", "customer"], dedup="event")
    job_rows(rows, wanted)
    job_rows(rows, wanted)
    assert [r.message.partition(",")[0] for r in caplog.records if r.name == "pgbaton.spark"] == [
        'pgbaton: dedup column "event" is a float',
        'pgbaton: key column "customer" is a double',
    ]
