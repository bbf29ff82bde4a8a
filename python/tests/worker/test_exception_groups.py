"""What an exception group means, as a handler's task group raises it."""

import asyncio
import re
from datetime import timedelta
from itertools import permutations
from types import SimpleNamespace

import anyio
import process_handlers
import pytest
from process_handlers import in_own_loop, in_task_group, refuse

from pgbaton import Cancelled, Fail, Retry, Snooze, Worker, task, testing
from pgbaton._runtime.outcomes import Released, Stopped, members_of, of_error, with_cause

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)
RULES = {ConnectionError: Snooze(HOUR)}


def group(*members):
    return BaseExceptionGroup("several", members)


def meaning(*members, rules=None):
    """Also checks that neither order nor nesting matters."""
    orders = list(permutations(members))
    groups = [group(*order) for order in orders]
    groups += [group(group(group(first)), *rest) for first, *rest in orders]
    outcomes = [of_error(one, rules) for one in groups]
    [found] = {
        (one.message, one.is_permanent, one.retry_in, one.is_requested)
        if hasattr(one, "message")
        else one
        for one in outcomes
    }
    return found


def test_a_fail_outranks_everything():
    members = Fail("gone"), KeyError(), Retry("busy", after=HOUR), Snooze(HOUR), Cancelled()
    assert meaning(*members) == ("gone; also KeyError; also busy", True, None, False)


def test_a_snooze_hides_no_error_but_its_delay_holds():
    assert meaning(KeyError(), Snooze(HOUR, pause="queue")) == ("KeyError", False, HOUR, False)
    assert meaning(Retry("busy", after="60"), Snooze(HOUR)) == ("busy", False, HOUR, True)


def test_an_error_keeps_its_backoff_beside_a_delay_of_zero():
    assert meaning(KeyError(), Snooze("0"), Retry(after="0"))[2] is None
    assert meaning(Retry(after="0"))[2] == timedelta(0)


def test_snoozes_give_the_longest_delay_and_the_widest_pause():
    members = Snooze("120", pause="queue"), Snooze(HOUR), Snooze("1 min", pause="tenant")
    assert meaning(*members) == Released(HOUR, pause="queue")
    assert meaning(*members[1:]) == Released(HOUR, pause="tenant")


def test_cancellations_count_only_alone():
    assert meaning(Cancelled(), asyncio.CancelledError()) == Stopped()
    assert meaning(asyncio.CancelledError(), Snooze(HOUR)) == Released(HOUR)
    assert meaning(Cancelled(), SystemExit(3))[0] == "SystemExit: 3"


def test_errors_of_one_type_are_named_once():
    assert meaning(OSError("a"), OSError("b"), OSError("a"))[0] == "OSError: a"


def test_a_rule_for_every_exception_applies_to_each_member():
    rules = {Exception: Fail(), **RULES}
    assert meaning(ConnectionError(), Snooze("60"), rules=rules) == Released(HOUR)
    assert meaning(ConnectionError(), KeyError(), rules=rules) == ("KeyError", True, None, False)


def test_a_rule_for_every_exception_gets_a_group_that_no_other_rule_explains():
    rules = {Exception: lambda error: Fail() if error.subgroup(KeyError) else Retry(), **RULES}
    assert meaning(KeyError(), OSError(), rules=rules)[1] is True


@pytest.mark.parametrize("kind", [ExceptionGroup, BaseExceptionGroup])
def test_a_rule_for_groups_decides_for_all_members(kind):
    assert meaning(ConnectionError(), rules={kind: Fail(), **RULES})[:2] == (
        "ConnectionError",
        True,
    )
    seen, raised = [], group(ConnectionError())
    assert of_error(raised, {kind: seen.append, **RULES}) == Released(HOUR)
    assert seen == [raised]


def test_the_traceback_shows_each_kind_of_error():
    assert "KeyError: 'b'" in of_error(group(OSError("a"), KeyError("b"))).report
    retry = Retry()
    retry.__cause__ = OSError("down")
    wrapped = ExceptionGroup("unhandled errors in a TaskGroup", [retry])
    assert of_error(wrapped).report == ""
    assert "OSError: down" in with_cause(of_error(wrapped)).report
    assert re.search("several.*OSError: down", with_cause(of_error(group(retry))).report, re.S)


def assert_is_whole(report, kinds):
    texts = [
        "invoice 17 was refused",
        "note of the group",
        "the positions",
        "in refuse",
        "in check",
    ]
    texts += [f"{what} {n}\n" for n in range(len(kinds)) for what in ("problem", "note")]
    assert [text for text in texts if text not in report] == []


@pytest.mark.parametrize("rules", [None, {ExceptionGroup: Retry()}, {ValueError: Fail()}], ids=str)
@pytest.mark.parametrize("count", [1, 3, 20, 400])
@pytest.mark.parametrize("kind", ["ValueError", "Fail", "Retry"])
def test_the_traceback_has_all_that_a_group_says(kind, count, rules):
    with pytest.raises(ExceptionGroup) as raised:
        refuse(SimpleNamespace(payload=[kind] * count))
    outcome = with_cause(of_error(raised.value, rules))
    assert_is_whole(outcome.report, [kind] * count)
    assert outcome.message == of_error(members_of(raised.value)[0]).message


def test_no_member_displaces_the_others():
    deep = KeyError("innermost")
    for _ in range(30):
        deep = group(deep)
    hidden = ValueError("told")
    hidden.__context__, hidden.__suppress_context__ = KeyError("secret"), True
    large = group(OSError("x" * 10**6), *[OSError("down") for _ in range(2000)], deep, hidden)
    wrapper = Fail("gave up")
    wrapper.__cause__ = large
    for report in (of_error(large).report, of_error(wrapper).report):
        assert re.search(r"several.*xxx.*down\n.*\(2000 times\).*innermost.*told", report, re.S)
        assert "secret" not in report
    assert "innermost" in of_error(deep).report
    assert len(of_error(group(*[OSError(f"{n:200}") for n in range(2000)])).report) < 65_536


@pytest.mark.parametrize("mode", ["thread", "process", "list", "returned"])
def test_each_kind_of_handler_stores_the_whole_group(dsn, client, mode):
    def returning(jobs):
        with pytest.raises(ExceptionGroup) as raised:
            refuse(jobs[0])
        return {jobs[0].id: raised.value}

    kinds = ["ValueError", "ValueError", "Retry", "Fail", "Fail"]
    job_id, worker = client.enqueue_job("mail", kinds), Worker(dsn)
    if mode in ("list", "returned"):
        worker.batch_handler("mail")(returning if mode == "returned" else lambda js: refuse(js[0]))
    else:
        worker.handler("mail", process=mode == "process")(refuse)
    worker.run(burst=True)
    [attempt] = client.job_attempts(job_id)
    assert_is_whole(attempt.error_stack, kinds)


async def with_anyio(job):
    try:
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(in_task_group, job)
    except* Exception:
        raise


async def in_a_list(jobs):
    errors = await asyncio.gather(*map(in_task_group, jobs), return_exceptions=True)
    return {job.id: error for job, error in zip(jobs, errors, strict=True)}


@task("mail", rules=RULES)
async def as_a_task(what: str) -> None:
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(process_handlers.request(what))


@pytest.mark.parametrize("mode", ["async", "anyio", "thread", "process", "list", "task", "testing"])
def test_a_task_group_in_each_kind_of_handler(dsn, client, mode):
    client.update_queue("mail", retry_delay=HOUR)
    whats = ["snooze", "rule", "fail", "bug"]
    worker, seen = Worker(dsn, capacity=1 if mode == "process" else 10), []
    worker.on_error(lambda failure: seen.append(type(failure.error)))
    if mode == "task":
        worker.add(as_a_task)
        ids = [as_a_task.enqueue(client, what) for what in whats]
    else:
        ids = client.enqueue_batch("mail", whats)
    if mode == "list":
        worker.batch_handler("mail", rules=RULES)(in_a_list)
    else:
        function = {"async": in_task_group, "anyio": with_anyio}.get(mode, in_own_loop)
        worker.handler("mail", process=mode == "process", rules=RULES)(function)
    if mode == "testing":
        testing.run_jobs(client, worker, raise_errors=False)
    else:
        worker.run(burst=True)
    jobs = [client.get_job(job_id) for job_id in ids]
    assert [(job.state, job.attempt) for job in jobs] == [
        ("retry", 0),
        ("retry", 0),
        ("failed", 1),
        ("retry", 1),
    ]
    assert jobs[2].error_message == "gone"
    assert jobs[3].error_message.startswith("ValueError: no such street (")
    assert jobs[3].error_message.endswith(" in request)")
    assert seen == [ExceptionGroup] * 2


def test_run_jobs_does_not_raise_a_retry_from_a_group(client):
    @task("mail")
    def busy() -> None:
        raise group(Retry(after=HOUR))

    job_id = busy.enqueue(client)
    assert testing.run_jobs(client, busy).retried == [job_id]


def run_lists(dsn, client, raised, mode="testing", rules=None):
    """Runs a handler with one task for each job, of which the job "bad" raises."""
    worker, calls = Worker(dsn), []

    async def send(job):
        if job.payload == "bad":
            raise raised

    @worker.batch_handler("mail", max_size=4, rules=rules)
    async def send_all(jobs):
        calls.append(len(jobs))
        async with asyncio.TaskGroup() as tasks:
            for job in jobs:
                tasks.create_task(send(job))

    if mode == "testing":
        testing.run_jobs(client, worker, raise_errors=False)
    else:
        worker.run(burst=True)
    return calls


@pytest.mark.parametrize("mode", ["worker", "testing"])
@pytest.mark.parametrize("raised", [Fail("gone"), KeyError("gone"), Retry("gone")], ids=repr)
def test_a_group_from_a_list_fails_only_the_job_that_causes_it(dsn, client, mode, raised):
    client.update_queue("mail", retry_delay=timedelta(0), max_attempts=8)
    ids = client.enqueue_batch("mail", ["ann", "bad", "bob", "cy"])
    run_lists(dsn, client, raised, mode, {KeyError: Fail()})
    jobs = [client.get_job(job_id) for job_id in ids]
    bad = jobs.pop(1)
    assert all(job.state == "completed" and job.attempt <= 4 for job in jobs)
    assert (bad.state, bad.attempt == 8) == ("failed", isinstance(raised, Retry))
    assert "gone" in bad.error_message
    assert "gone" in client.job_attempts(ids[0])[-1].error_message


@pytest.mark.parametrize("kind", [ExceptionGroup, Exception])
def test_a_rule_for_the_group_decides_for_the_whole_list(dsn, client, kind):
    ids = client.enqueue_batch("mail", ["ann", "bad"])
    assert run_lists(dsn, client, KeyError(), rules={kind: Fail()}) == [2]
    assert [client.get_job(job_id).state for job_id in ids] == ["failed"] * 2


@pytest.mark.parametrize(
    ("pause", "tenants", "is_paused"),
    [("tenant", "ab", False), ("tenant", "aa", True), ("queue", "ab", True)],
)
def test_a_group_pauses_only_what_the_jobs_of_a_list_share(dsn, client, pause, tenants, is_paused):
    client.set_tenant_mode("mail")
    ids = [
        client.enqueue_job("mail", payload, tenant=tenant)
        for payload, tenant in zip(["ann", "bad"], tenants, strict=True)
    ]
    assert run_lists(dsn, client, Snooze(HOUR, pause=pause)) == [2]
    assert {(job.state, job.attempt) for job in map(client.get_job, ids)} == {("retry", 0)}
    client.enqueue_job("mail", "bob", tenant="a")
    assert run_lists(dsn, client, None) == ([] if is_paused else [1])
