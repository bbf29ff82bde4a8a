"""A result that cannot be stored never makes the work run again."""

import handler_kinds
import pytest
from handler_kinds import KINDS, RETRY_ALL, register, result_named, returns_its_result

from pgbaton import Codec, Retry, Worker
from pgbaton.testing import run_jobs

BAD = ["object", "unpicklable", "nan", "nul", "unreadable", "deep"]
WORK_DONE = "the handler's work was done"
TASKS = ["in_thread", "in_loop", pytest.param("in_process", marks=pytest.mark.slow)]


def retrying_worker(dsn, **options):
    worker = Worker(dsn, capacity=2, **options)

    @worker.around
    def retry_all(job):
        try:
            yield
        except Exception as error:
            raise Retry from error

    return worker


def assert_only_bad_results_fail(client, worker, run, job_type="", bad=BAD):
    names, dead = ["first", *bad, "last"], []
    worker.on_failed_for_good(lambda failure: dead.append(failure.job.id))
    ids = [client.enqueue_job("mail", {"name": name}, job_type=job_type) for name in names]
    run()
    first, *others, last = jobs = [client.get_job(job_id) for job_id in ids]
    assert (first.result, last.result) == ("first", "last")
    assert {job.attempt for job in jobs} == {1}
    assert {job.state for job in others} == {"failed"}
    assert all(WORK_DONE in job.error_message for job in others)
    assert sorted(dead) == ids[1:-1]


@pytest.mark.parametrize("encode", [None, Codec().encode], ids=["plain", "codec"])
@pytest.mark.parametrize("kind", KINDS)
def test_a_handler_fails_at_once_despite_rules_and_hooks(dsn, client, kind, encode):
    worker = retrying_worker(dsn, encode=encode)
    register(worker, "mail", kind, returns_its_result, rules=RETRY_ALL)
    assert_only_bad_results_fail(client, worker, lambda: worker.run(burst=True))


@pytest.mark.parametrize("name", TASKS)
def test_a_task_fails_at_once_despite_rules_and_hooks(dsn, client, name):
    worker = retrying_worker(dsn)
    worker.add(getattr(handler_kinds, name))
    assert_only_bad_results_fail(client, worker, lambda: worker.run(burst=True), name)


@pytest.mark.slow
def test_a_result_that_is_too_large(dsn, client):
    register(worker := Worker(dsn), "mail", "thread", returns_its_result)
    assert_only_bad_results_fail(client, worker, lambda: worker.run(burst=True), bad=["large"])


@pytest.mark.parametrize("kind", ["thread", "async", "list"])
def test_run_jobs_agrees_with_a_worker(dsn, client, kind):
    worker = retrying_worker(dsn, encode=Codec().encode)
    register(worker, "mail", kind, returns_its_result, rules=RETRY_ALL)
    assert_only_bad_results_fail(
        client, worker, lambda: run_jobs(client, worker, raise_errors=False)
    )


@pytest.mark.parametrize("bad", ["object", "deep"])
def test_the_later_jobs_of_a_key_in_a_list_do_not_run_again(dsn, client, caplog, bad):
    worker, lists = Worker(dsn, key_batch_size=10), []

    @worker.batch_handler("orders", key_batches=True)
    def store(jobs):
        lists.append([job.payload for job in jobs])
        return {job.id: result_named(job.payload) for job in jobs}

    names = ["first", bad, "third", bad]
    ids = client.enqueue_batch("orders", names, singleton_keys=["k"] * 4)
    worker.run(burst=True)
    assert lists == [names]
    assert [(job.state, job.result) for job in map(client.get_job, ids)] == [
        ("completed", "first"),
        ("completed", None),
        ("completed", "third"),
        ("failed", None),
    ]
    said = [record.message for record in caplog.records if record.levelname == "ERROR"]
    assert any(f"job {ids[1]} " in one and WORK_DONE in one for one in said)


@pytest.mark.parametrize("encode", [None, Codec().encode], ids=["plain", "codec"])
@pytest.mark.parametrize("add", [Worker.handler, Worker.batch_handler])
def test_a_coroutine_that_never_ran_is_no_finished_work(dsn, client, add, encode):
    async def send():
        pass

    coroutines, worker = [], Worker(dsn, encode=encode)
    add(worker, "mail")(lambda _: coroutines.append(send()) or coroutines[-1])
    job_id = client.enqueue_job("mail", max_attempts=1)
    worker.run(burst=True)
    coroutines[0].close()
    assert "never ran" in client.get_job(job_id).error_message
    assert WORK_DONE not in client.get_job(job_id).error_message
