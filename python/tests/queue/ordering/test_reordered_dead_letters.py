"""In a blocking FIFO queue, only a change of the queue explains a dead letter without its key."""

import pytest
from invariants import assert_sound

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("create", "change"),
    [
        (
            "create_fifo_queue('q', on_exhausted => 'continue')",
            "update_queue('q', on_exhausted => 'block')",
        ),
        ("create_queue('q')", "set_fifo_mode('q', true)"),
    ],
)
def test_dead_letters_retry_in_order_after_a_switch_to_blocking_fifo(db, create, change):
    db.rows(f"select pgbaton.{create}")
    db.take_keys_as_labels()
    jobs = [db.enqueue("q", "k") for _ in range(2)]
    for job in jobs:
        db.rows("select pgbaton.fail_job(%s, 'no', %s, false)", job, db.claim("q", 1)[job])
    db.rows(f"select pgbaton.{change}")
    assert_sound(db.conn)

    db.begin()
    db.rows("update pgbaton.queue set is_reordered = false")
    with pytest.raises(AssertionError, match="holds its key"):
        assert_sound(db.conn)
    db.rollback()

    db.rows("select pgbaton.retry_jobs('q')")
    for job in jobs:
        claimed = db.claim("q")
        assert list(claimed) == [job]
        assert db.complete(claimed) == ["ok"]
