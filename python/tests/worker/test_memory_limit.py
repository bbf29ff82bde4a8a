"""A job is charged only for the memory that it needs in a fresh process."""

import errno
import os

import pytest
from process_handlers import allocate

from pgbaton import Snooze, Worker
from pgbaton._runtime.system.memory import is_out_of_memory

pytestmark = pytest.mark.slow

LIMIT = 4000
"""MB of address space, which the handler reserves without touching it."""


@pytest.fixture
def run(dsn, client, tmp_path):
    """Runs the jobs in order, in one process at a time. Returns them and their numbers of calls."""

    def run(*payloads, max_attempts=3, retry_delay="1 hour"):
        log = tmp_path / "calls"
        worker = Worker(dsn, capacity=1)
        rules = {KeyError: Snooze("1 hour")}
        worker.handler("mail", process=True, memory_limit=LIMIT << 20, rules=rules)(allocate)
        worker.handler("mail", "unlimited", process=True)(allocate)
        ids = [
            client.enqueue_job(
                "mail",
                {"log": str(log), **payload},
                job_type=payload.get("type", ""),
                max_attempts=max_attempts,
                retry_delay=retry_delay,
            )
            for payload in payloads
        ]
        worker.run(burst=True)
        calls = log.read_text().split()
        return [client.get_job(one) for one in ids], [calls.count(str(one)) for one in ids]

    return run


@pytest.mark.parametrize("then", ["wrap", "crash"])
def test_what_an_earlier_job_kept_costs_no_attempt(run, then, caplog):
    jobs, calls = run({"keep": 2500}, {"use": 2500, "then": then})
    assert [(job.state, job.attempt) for job in jobs] == [("completed", 1)] * 2
    assert calls == [1, 2]
    assert f"job {jobs[1].id} of queue mail starts again in a new process" in caplog.text


def test_a_last_attempt_starts_only_once(run):
    jobs, calls = run({"keep": 2500}, {"use": 2500}, {"use": LIMIT}, max_attempts=1)
    assert ([job.state for job in jobs], calls) == (["completed", "completed", "failed"], [1, 1, 1])


def test_a_job_that_needs_too_much_fails_and_the_next_gets_a_new_process(run):
    jobs, calls = run({"use": LIMIT}, {}, {"use": LIMIT})
    assert [job.state for job in jobs] == ["retry", "completed", "retry"]
    assert {job.attempt for job in jobs} == {1}
    assert calls == [1, 1, 2]
    assert all(job.error_message.startswith("MemoryError") for job in jobs[::2])


def test_a_process_that_leaks_is_replaced_before_a_job_fails(run):
    jobs, calls = run(*[{"keep": 300, "use": 600}] * 14)
    assert {job.state for job in jobs} == {"completed"}
    assert set(calls) == {1}
    assert len({job.result for job in jobs}) == 2


def test_a_process_with_a_large_cache_is_kept(run):
    jobs, _ = run({}, {}, {"keep": 3000}, *[{"use": 300}] * 4)
    assert len({job.result for job in jobs}) == 1


def test_a_process_that_another_handler_filled_is_not_used(run):
    jobs, calls = run({"keep": LIMIT, "type": "unlimited"}, {"use": 100})
    assert ([job.state for job in jobs], calls) == (["completed"] * 2, [1, 1])


def test_the_retry_of_a_hidden_memory_error_gets_a_new_process(run):
    jobs, _ = run({"keep": 2500}, {"use": 2500, "then": "hide"}, retry_delay="0")
    assert (jobs[1].state, jobs[1].attempt) == ("completed", 2)


@pytest.mark.parametrize(
    ("keep", "answer", "state", "attempt"),
    [
        (2500, "quote", "retry", 1),
        (2500, "fail", "failed", 1),
        (2500, "rule", "retry", 0),
    ],
)
def test_an_error_that_only_mentions_memory_keeps_its_outcome(run, keep, answer, state, attempt):
    jobs, calls = run({"keep": keep}, {"answer": answer})
    assert (jobs[1].state, jobs[1].attempt, calls) == (state, attempt, [1, 1])


@pytest.mark.parametrize(
    "cause", [MemoryError(), OSError(errno.ENOMEM, os.strerror(errno.ENOMEM))], ids=repr
)
def test_a_failed_allocation_counts_under_any_outcome(cause):
    snooze = Snooze("1 hour")
    snooze.__context__ = ExceptionGroup("several", [KeyError(), cause])
    assert is_out_of_memory(snooze)
    snooze.__context__ = ConnectionError(f"the service answered {cause!r}")
    assert not is_out_of_memory(snooze)


def test_an_error_that_is_its_own_cause_is_read_once():
    circular = ValueError("no such street")
    circular.__cause__ = circular
    assert not is_out_of_memory(circular)


def test_the_second_start_counts_against_a_rate(run, client):
    client.set_queue_limits("mail", rate_count=2, rate_interval="1 hour")
    jobs, calls = run({"keep": 2500}, {"use": 2500})
    assert (calls, jobs[1].attempt, jobs[1].finished_at) == ([1, 1], 0, None)
