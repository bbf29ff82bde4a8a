"""What a handler returns after it has completed its job in its own transaction."""

import psycopg
import pytest
from process_handlers import complete_itself

from pgbaton import Worker, testing

pytestmark = pytest.mark.slow


async def in_the_loop(job):
    return complete_itself(job)


def in_a_list(jobs):
    return {job.id: complete_itself(job) for job in jobs}


def enqueue(client, dsn, stored, returned, **options):
    payload = {"dsn": dsn, "stored": stored, "returned": returned}
    return client.enqueue_job("mail", payload, **options)


def warned(caplog):
    return [r.job_id for r in caplog.records if getattr(r, "pgbaton_event", "") == "result dropped"]


@pytest.mark.parametrize("mode", ["async", "thread", "process", "list", "testing"])
def test_a_dropped_result_is_reported_once_for_each_job_type(dsn, client, caplog, mode):
    enqueue(client, dsn, None, None)
    enqueue(client, dsn, 1, None)
    enqueue(client, dsn, {"b": [0.1, 1e30], "aa": "é"}, {"aa": "é", "b": [0.1, 1e30]})
    first = enqueue(client, dsn, None, 0)
    enqueue(client, dsn, None, 42)
    other = enqueue(client, dsn, 1, 2, job_type="other")
    worker = Worker(dsn, capacity=1)
    if mode == "list":
        worker.batch_handler("mail")(in_a_list)
    else:
        function = in_the_loop if mode == "async" else complete_itself
        worker.handler("mail", process=mode == "process")(function)
    if mode == "testing":
        assert len(testing.run_jobs(client, worker).completed) == 6
    else:
        assert worker.run(burst=True).completed == 6
    assert sorted(warned(caplog)) == [first, other]
    assert "pass the result to complete_job" in caplog.text


def test_a_worker_that_may_not_read_jobs_reports_it_too(dsn, client, caplog):
    enqueue(client, dsn, None, 42)
    worker = Worker(psycopg.conninfo.make_conninfo(dsn, options="-c role=pgbaton_worker"))
    worker.handler("mail")(complete_itself)
    worker.run(burst=True)
    assert "was dropped, with the result that the handler returned" in caplog.text


@pytest.mark.parametrize("process", [False, True])
def test_an_error_after_the_completion_is_logged(dsn, client, caplog, process):
    enqueue(client, dsn, None, None)  # so that the process is a used one
    job_id = enqueue(client, dsn, 1, "raise")
    worker = Worker(dsn, capacity=1)
    limit = 4000 << 20 if process else None
    worker.handler("mail", process=process, memory_limit=limit)(complete_itself)
    worker.run(burst=True)
    job = client.get_job(job_id)
    assert (job.state, job.attempt, job.result) == ("completed", 1, 1)
    assert caplog.text.count("The error was: MemoryError: no room for the receipt") == 1
    assert 'raise MemoryError("no room for the receipt")' in caplog.text
    assert "starts again" not in caplog.text
