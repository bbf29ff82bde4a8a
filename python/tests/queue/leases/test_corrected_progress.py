"""A corrected job resumes or starts over, and the caller is warned unless it chose which."""

import pytest

from pgbaton import Client

NONE, REPORTED = (None, None, None), (40, "rows", 7)


@pytest.mark.parametrize(
    ("reported", "keep_progress", "resumes_at", "warnings"),
    [
        (REPORTED, None, REPORTED, 1),
        (REPORTED, True, REPORTED, 0),
        (REPORTED, False, NONE, 0),
        (NONE, None, NONE, 0),
    ],
)
def test_keep_progress(db, caplog, reported, keep_progress, resumes_at, warnings):
    client = Client(connection=db.conn)
    client.create_queue("q", max_attempts=1)
    db.enqueue("q")
    [(job, token)] = db.claim("q").items()
    client.report_progress(job, token, *reported)
    db.rows("select pgbaton.fail_job(%s, 'bad row', %s)", job, token)

    client.retry_with_payload("q", job, "corrected", keep_progress=keep_progress)

    assert ["may skip work" in text for text in caplog.messages] == [True] * warnings
    again = db.claim("q")[job]
    assert db.rows("select * from pgbaton.last_progress(%s, %s)", job, again) == [resumes_at]
