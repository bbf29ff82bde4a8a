"""A schedule becomes due in a call whose snapshot is older than set_fifo_mode."""

import pytest


@pytest.mark.parametrize("enabled", [True, False])
def test_an_older_snapshot_leaves_the_run_to_the_next_call(db, open_session, clock, sound, enabled):
    mode = "select pgbaton.set_fifo_mode('q', %s, true)"
    db.rows("select pgbaton.create_queue('q')")
    db.take_keys_as_labels()
    db.rows(mode, not enabled)
    db.rows("select pgbaton.create_schedule('s', 'q', '* * * * *', singleton_key => 'k')")
    clock.skip_to_next("minute")
    late = open_session()
    late.begin_with_snapshot("repeatable read")
    db.rows(mode, enabled)
    late.refusal("select pgbaton.run_maintenance()")
    late.commit()
    assert db.one("select count(*) from pgbaton.jobs") == 0
    assert db.one("select pgbaton.run_maintenance()")["scheduled"] == 1
    sound()
    assert len(db.claim("q")) == 1
