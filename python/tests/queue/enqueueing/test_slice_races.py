"""A run that commits in slices, beside producers, an abort and other writes of the same run."""

import pytest

pytestmark = pytest.mark.slow

A, B = (f"{n}" * 8 + "-0000-0000-0000-000000000000" for n in "12")
COMMIT = (
    "select * from pgbaton.spark_commit('r', array[%s]::uuid[], 4, null, 'orders', true, %s, %s)"
)
SLICE = "select * from pgbaton.spark_commit_slice('r', 'orders', %s, %s)"


@pytest.fixture(autouse=True)
def two_writes(db):
    """A is cut into the slices (a, b) and (c, d). B has staged the same rows."""
    db.rows("select pgbaton.create_fifo_queue('orders'), pgbaton.enqueue_batch('orders', '{}')")
    for write in (A, B):
        db.rows(
            "select pgbaton.spark_stage("
            "'r', %s, 0, 1, 'orders', '{1,2,3,4}', '{a,b,c,d}', write_id => %s)",
            write,
            write,
        )
    db.rows(COMMIT, A, A, 2)


def keys(db):
    return "".join(key for (key,) in db.rows("select singleton_key from pgbaton.jobs order by 1"))


def test_a_slice_holds_only_its_own_keys(db, open_session, sound):
    run, web = open_session(), open_session()
    db.rows(SLICE, A, 1)
    run.begin()
    run.rows(SLICE, A, 2)
    web.enqueue("orders", "a")
    waiting = web.start("select pgbaton.enqueue_job('orders', singleton_key => 'c')")
    waiting.until_blocked(run)
    run.commit()
    waiting.rows()
    assert keys(db) == "aabccd"
    sound()


@pytest.mark.parametrize("first_end", ["commit", "rollback"])
@pytest.mark.parametrize("slice_rows", [3, None])
def test_two_writes_of_a_run_add_each_key_once(db, open_session, sound, first_end, slice_rows):
    first, second = open_session(), open_session()
    if slice_rows:
        db.rows(COMMIT, B, B, slice_rows)
    first.begin()
    first.rows(SLICE, A, 1)
    waiting = second.start(SLICE, B, 1) if slice_rows else second.start(COMMIT, B, B, None)
    waiting.until_blocked(first)
    first.end(first_end)
    assert waiting.rows()[0][0] == (slice_rows or 4) - (2 if first_end == "commit" else 0)
    for write in (A, B):
        for number in (1, 2, 3):
            if (write, number) != (A, 1) or first_end == "rollback":
                db.rows(SLICE, write, number)
    assert keys(db) == "abcd"
    assert db.one("select count(*) from pgbaton.spark_chunk") == 0
    sound()


@pytest.mark.parametrize("first_call", ["slice", "abort"])
def test_an_abort_beside_a_slice_never_completes_the_run(db, open_session, sound, first_call):
    first, second = open_session(), open_session()
    abort = "select pgbaton.spark_abort('r', 'orders', %s)"
    first.begin()
    if first_call == "slice":
        first.rows(SLICE, A, 1)
        waiting = second.start(abort, A).until_blocked(first)
        first.commit()
        assert waiting.rows() == [(2,)]
    else:
        first.rows(abort, A)
        waiting = second.start(SLICE, A, 1).until_blocked(first)
        first.commit()
        assert waiting.refusal() == "PB003"
    assert db.rows(COMMIT, B, B, None) == ([(2, 0, 2)] if first_call == "slice" else [(4, 0, 0)])
    assert keys(db) == "abcd"
    sound()
