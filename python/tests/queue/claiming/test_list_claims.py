"""Workers that claim at the same time do not divide one full list."""

import pytest

pytestmark = pytest.mark.slow

CLAIM = """
    select count(*) from pgbaton.report_and_claim(
        '[]', %s, '[{"queue": "q", "min_jobs": 100, "max_wait": "1 hour"}]', batch_size => 10
    ) where kind = 'claimed'
"""


@pytest.mark.parametrize(("jobs", "claimed"), [(100, 0), (200, 10)])
def test_a_second_worker_needs_a_second_list(db, open_session, jobs, claimed):
    first = open_session()
    db.rows("select pgbaton.create_queue('q')")
    db.enqueue_batch("q", jobs)
    first.begin()
    assert first.one(CLAIM, "first") == 10
    db.never_waits()
    assert db.one(CLAIM, "second") == claimed
    first.rollback()
    assert db.one(CLAIM, "second") == 10
