"""Values that are converted instead of refused, such as a number as a key."""

import pytest
from typer.testing import CliRunner

from pgbaton import Client
from pgbaton.cli import app


def test_enqueue_jobs_converts_the_fields_of_a_job(conn):
    client = Client(connection=conn)
    client.create_fifo_queue("orders")
    job = {"singleton_key": 7, "job_type": 1.5, "dedup_id": 8, "tags": [5, True]}
    job |= {"priority": "5", "max_attempts": "2", "retry_backoff": "no", "headers": [("a", "b")]}
    client.enqueue_jobs("orders", [job, {"singleton_key": "7"}, {"singleton_key": ("eu", 7)}])
    first, other = sorted(client.claim_job_batch("w"), key=lambda claimed: claimed.id)
    assert (first.singleton_key, other.singleton_key) == ("7", '["eu", 7]')
    assert (first.job_type, first.tags, first.headers) == ("1.5", ["5", "true"], {"a": "b"})
    assert (first.priority, first.max_attempts) == (5, 2)
    assert client.job_id_of("orders", "8") == first.id
    with pytest.raises(TypeError, match=r"singleton_key: 7\.5 is not a string"):
        client.retry_jobs("orders", {"singleton_key": 7.5})


def test_job_lines_may_have_numeric_keys(dsn, conn):
    client = Client(connection=conn)
    client.create_fifo_queue("orders")
    lines = '{"singleton_key": 7}\n{"singleton_key": 7.0}'
    command = ["enqueue", "orders", "--jobs", "--lines", "-", "--dsn", dsn]
    ids = CliRunner().invoke(app, command, input=lines).stdout.split()
    assert [client.get_job(int(job)).singleton_key for job in ids] == ["7", "7.0"]
