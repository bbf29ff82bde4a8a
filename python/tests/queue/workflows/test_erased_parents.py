"""No job waits for one that was erased: it is refused, or its parent is kept."""

import json

import pytest

pytestmark = pytest.mark.slow

CLEANUP = "select pgbaton.cleanup_expired_jobs('1 microsecond')"
DELETE = "select pgbaton.delete_jobs(job_ids => array[%s::bigint])"
CHILD = "select pgbaton.enqueue_job('q', after => array[%s::bigint])"
REPLACE = "select pgbaton.enqueue_job('q', dedup_id => 'd', on_duplicate => 'replace')"


@pytest.fixture(autouse=True)
def queue(db):
    db.rows("select pgbaton.create_queue('q')")


def run_next(db):
    claimed = db.claim("q")
    db.complete(claimed)
    return list(claimed)


@pytest.mark.parametrize("others", [[], [{"dedup_id": "other", "on_duplicate": "replace"}]])
@pytest.mark.parametrize("is_erased", [False, True])
def test_a_child_of_a_duplicate(db, others, is_erased):
    db.rows(REPLACE)
    run_next(db)
    if is_erased:
        assert db.one(CLEANUP) == 1
    jobs = [{"dedup_id": "d", "on_duplicate": "skip"}, {"after_ordinals": [1]}, *others]
    refusal = db.refusal("select pgbaton.enqueue_jobs('q', %s::jsonb)", json.dumps(jobs))
    assert refusal == ("PB002" if is_erased else None)
    assert len(run_next(db)) == (0 if is_erased else 1 + len(others))


def test_a_child_of_a_job_whose_replacement_is_erased_is_refused(db):
    replaced, replacement = db.one(REPLACE), db.one(REPLACE)
    assert run_next(db) == [replacement]
    assert db.one(CLEANUP) == 1
    assert db.refusal(CHILD, replaced) == "PB002"


def test_a_replacement_is_kept_for_a_child_that_it_has_yet_to_inherit(db):
    replaced, replacement = db.one(REPLACE), db.one(REPLACE)
    run_next(db)
    child = db.one(CHILD, replaced)
    assert db.one(CLEANUP) == 0
    assert db.refusal(DELETE, replacement) == "PB003"
    assert run_next(db) + run_next(db) == [child]


@pytest.mark.parametrize("parent_is", ["live", "finished"])
@pytest.mark.parametrize("how", ["cleanup", "delete"])
def test_a_parent_is_kept_for_an_uncommitted_child(db, open_session, sound, parent_is, how):
    parent = db.enqueue("q")
    if parent_is == "finished":
        run_next(db)
    producer, operator = open_session(), open_session()
    producer.begin()
    child = producer.one(CHILD, parent)
    if parent_is == "live":
        assert run_next(db) == [parent]
    erasing = operator.start(CLEANUP) if how == "cleanup" else operator.start(DELETE, parent)
    erasing.until_blocked(producer)
    producer.commit()
    if how == "cleanup":
        assert erasing.one() == 0
    else:
        assert erasing.refusal() == "PB003"
    assert run_next(db) == [child]
    sound()


def test_a_child_of_a_parent_that_is_being_erased_is_refused(db, open_session):
    parent = db.enqueue("q")
    token = db.claim("q")[parent]
    db.rows("select pgbaton.fail_job(%s, 'no', %s, false)", parent, token)
    db.begin()
    db.rows(DELETE, parent)
    enqueue = open_session().start(CHILD, parent).until_blocked(db)
    db.commit()
    assert enqueue.refusal() == "PB002"
