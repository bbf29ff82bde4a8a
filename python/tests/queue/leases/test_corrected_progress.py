"""A corrected job starts over, unless the caller keeps its progress."""

import pytest

from pgbaton import Client

NONE, REPORTED = (None, None, None), (40, "rows", 7)


@pytest.mark.parametrize(
    ("choice", "resumes_at"),
    [({}, NONE), ({"keep_progress": None}, NONE), ({"keep_progress": True}, REPORTED)],
)
@pytest.mark.parametrize("max_attempts", [1, 2], ids=["failed", "retrying"])
def test_keep_progress(db, max_attempts, choice, resumes_at):
    client = Client(connection=db.conn)
    client.create_queue("q", max_attempts=max_attempts)
    db.enqueue("q")
    [(job, token)] = db.claim("q").items()
    client.report_progress(job, token, *REPORTED)
    db.rows("select pgbaton.fail_job(%s, 'bad row', %s)", job, token)

    client.retry_with_payload("q", job, "corrected", **choice)

    again = db.claim("q")[job]
    assert db.rows("select * from pgbaton.last_progress(%s, %s)", job, again) == [resumes_at]
