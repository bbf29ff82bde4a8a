"""What `map_rows` takes for a changed row."""

import pytest
from pyspark.sql.types import ArrayType, MapType, StringType, StructType

from pgbaton import Client
from pgbaton.spark._map.changes import Changes, Values
from pgbaton.spark._map.ids import edited_id

AUTHOR = StructType().add("name", "string").add("country", "string")
KIND = StructType().add("n", "double").add("author", AUTHOR).add("all", ArrayType(AUTHOR))
CHANGES = Changes(KIND.add("map", MapType(StringType(), StringType())))


@pytest.fixture
def corrected_job(dsn):
    with Client(dsn) as client:
        client.create_fifo_queue("api", max_attempts=1)
        job_id = client.enqueue_job("api", 1, singleton_key="k", dedup_id="row")
        [job] = client.claim_job_batch("w")
        client.fail_job(job_id, "no", lease_token=job.lease_token)
        client.retry_with_payload("api", job_id, 2)
    return job_id


def change(conn, job, payload, key="k"):
    return CHANGES.find(conn, {job: Values(payload, key, None)}).get(job)


def test_the_original_and_the_corrected_payload_are_no_change(conn, corrected_job):
    assert [change(conn, corrected_job, one) for one in "123"] == [None, None, "the payload"]
    assert change(conn, corrected_job, "1", key="other") == "the key"


@pytest.mark.parametrize(
    ("old", "new", "column"),
    [
        ('{"n": 1.50, "dropped": null}', '{"author": null, "n": 15E-1}', None),
        ('{"author": {"name": "a"}}', '{"author": {"name": "a", "country": null}}', None),
        ('{"all": [{"name": "a"}]}', '{"all": [{"name": "a", "country": null}]}', None),
        (
            '{"author": {"name": "a"}}',
            '{"author": {"name": "a", "country": "b"}}',
            "author.country",
        ),
        ('{"n": 1, "dropped": 2}', '{"n": 1}', "dropped"),
        ('{"n": 1}', '{"n": null}', "n"),
        ('{"n": 1}', '{"n": true}', "n"),
        ('{"n": 1}', '{"n": "1"}', "n"),
        (f'{{"n": {10**37}}}', f'{{"n": {10**37 + 1}}}', "n"),
        ('{"all": []}', '{"all": [null]}', "all"),
        ('{"map": {}}', '{"map": {"private": null}}', "map"),
    ],
)
def test_only_null_columns_and_fields_do_not_count(conn, queues, old, new, column):
    [(job,)] = conn.execute("select pgbaton.enqueue_job('mail', %s)", [old]).fetchall()
    assert change(conn, job, new) == (column and f"column '{column}'")
    texts = {CHANGES.text_of(Values(payload, None, None)) for payload in (old, new)}
    assert len(texts) == (2 if column else 1)


def test_the_id_of_an_edited_row_is_fixed():
    values = CHANGES.text_of(Values('{"n": 1.50, "all": [null, {"name": "é"}]}', "k", None))
    assert values == '[{"all": ["None", {"name": "\\"\\u00e9"}], "n": "1.5"}, "k", null]'
    empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
    assert edited_id("", "") == f"sha256:{empty}:{empty}"
