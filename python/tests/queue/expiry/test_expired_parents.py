"""The parents of one child expire together at a linear cost, also before the first ANALYZE."""

import pytest
from cost import measure

pytestmark = pytest.mark.slow

PARENTS = 400


def test_a_claim_reads_only_the_edges_of_each_expired_parent(db):
    db.one("select pgbaton.create_queue('q')")
    db.begin()
    db.one(
        "select pgbaton.enqueue_job('q', on_failed => 'run', after => array("
        " select pgbaton.enqueue_batch('q', array_fill('1'::jsonb, array[%s::integer]),"
        " expires_at => '2000-01-01')))",
        PARENTS,
    )
    cost = measure(db, "select * from pgbaton.claim_job_batch('w', '{q}')")
    read = sum(n for name, n in cost.reads.items() if name.startswith(("job_edge", "job_wait")))
    assert read < 15 * PARENTS
    assert cost.rows == 1
