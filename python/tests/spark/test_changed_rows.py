"""What `map_rows` takes for a changed row."""

import pytest
from pyspark.sql.types import ArrayType, MapType, StringType, StructType, VariantType

from pgbaton.spark._map.values import difference, map_paths

AUTHOR = StructType().add("name", "string").add("country", "string")
KIND = StructType().add("n", "double").add("author", AUTHOR).add("all", ArrayType(AUTHOR))
KIND.add("map", MapType(StringType(), AUTHOR)).add('a "v"', VariantType())


@pytest.mark.parametrize(
    ("old", "new", "column"),
    [
        ('{"n": 1.50, "dropped": null}', '{"author": null, "n": 15E-1}', None),
        ('{"author": {"name": "a"}}', '{"author": {"name": "a", "country": null}}', None),
        ('{"all": [{"name": "a"}]}', '{"all": [{"name": "a", "country": null}]}', None),
        ('{"map": {"k": {}}}', '{"map": {"k": {"name": null}}}', None),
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
        (r'{"a \"v\"": [{}]}', r'{"a \"v\"": [{"x": null}]}', 'a "v"'),
    ],
)
def test_only_null_columns_and_fields_do_not_count(conn, queues, old, new, column):
    query = "select pgbaton.spark_hash_values(%s::jsonb[], map_paths => %s)"
    [(hashes,)] = conn.execute(query, [[old, new], list(map_paths(KIND))]).fetchall()
    assert len(set(hashes)) == (2 if column else 1)
    [(job,)] = conn.execute("select pgbaton.enqueue_job('mail', %s)", [old]).fetchall()
    assert not column or difference(conn, job, KIND, new, None, None) == f"column '{column}'"
