"""When the driver of `process` starts tasks, and how many. These tests need no JVM."""

from contextlib import closing
from datetime import timedelta
from itertools import count, product
from math import inf
from types import SimpleNamespace

import pytest
from drivers import until
from test_process_tasks import call, client, logged  # noqa: F401

from pgbaton import JobProgress
from pgbaton.spark._work.driver import dispatcher as dispatching
from pgbaton.spark._work.driver.database import Database
from pgbaton.spark._work.driver.demand import Demand
from pgbaton.spark._work.driver.dispatcher import Dispatcher
from pgbaton.spark._work.driver.monitor import Monitor
from pgbaton.spark._work.driver.starts import Starts
from pgbaton.spark._work.shared.plan import PARTITION_BLOCK, Plan, Report
from pgbaton.spark._work.shared.shipping import Pickled, TaskState
from pgbaton.spark._work.shared.spec import WorkerSpec
from pgbaton.spark._work.task import supervisor, worker_process


def tries(starts, now=0, limit=inf, is_wrong_setup=False):
    """The times of starts that all fail at once, until the call gives up."""
    times = []
    while len(times) < limit:
        if starts.allows(now):
            starts.note_start(now)
            times.append(now)
            if starts.note_failure(Report(error="503", is_wrong_setup=is_wrong_setup), now, True):
                break
        now += 1
    return times


def test_a_call_that_never_worked_gives_up_quickly():
    assert tries(Starts()) == [0, 1, 3, 7]
    assert tries(Starts(), is_wrong_setup=True) == [0]


@pytest.mark.parametrize("is_wrong_setup", [False, True], ids=["lifespan", "import"])
def test_a_call_that_has_worked_tries_for_an_hour(is_wrong_setup):
    times = tries(Starts(has_worked=True), is_wrong_setup=is_wrong_setup)
    assert times[:8] == [0, 1, 3, 7, 15, 31, 61, 91]
    assert times[-2] < 3600 <= times[-1]


@pytest.mark.parametrize("interruption", [Starts.note_work, Starts.note_rest])
def test_the_hour_starts_again(interruption):
    starts = Starts(has_worked=True)
    tries(starts, limit=100)
    interruption(starts)
    assert tries(starts, now=10_000)[-1] >= 13_600


def test_after_a_failure_one_task_tries_alone_and_others_follow():
    starts = Starts(has_worked=True)
    for _ in range(8):
        assert not starts.note_failure(Report(error="503"), 0, False)
    assert (starts.allows(0.9), starts.allows(1)) == (False, True)
    starts.note_start(1)
    assert (starts.allows(10), starts.allows(11)) == (False, True)
    starts.note_start(11)
    assert starts.allows(11)


def test_no_call_gives_up_beside_a_running_task():
    failed = Report(error="503", is_wrong_setup=True)
    for starts in (Starts(), Starts(has_worked=True)):
        assert not any(starts.note_failure(failed, now, False) for now in range(0, 9000, 30))


@pytest.mark.parametrize(
    ("has_worked", "seconds", "slots", "latest"),
    [
        (False, 12, 8, 60),
        (False, 12, 1, 150),
        (False, 60, 2, 400),
        (True, 60, 2, 3800),
        (True, 60, 1, 3800),
        (False, 3600, 8, 3620),
        (True, 3600, 4, 7220),
    ],
)
def test_a_call_gives_up_although_its_starts_fail_slowly(
    monkeypatch, has_worked, seconds, slots, latest
):
    """Eight tasks are wanted. Spark launches one a second, and the others wait for a slot."""
    now, numbers, ends = 0, count(), {}
    monkeypatch.setattr(dispatching, "time", SimpleNamespace(monotonic=lambda: now))
    pool = SimpleNamespace(active={}, start=lambda is_early: pool.active.update({next(numbers): 0}))
    monitor = SimpleNamespace(note=lambda *_: None, warn=len)
    driver = Dispatcher(None, [], pool, monitor, 8, inf, None, _starts=Starts(has_worked))
    for now in range(latest):
        for number in [number for number, end in ends.items() if end <= now]:
            del ends[number], pool.active[number]
            driver._note(Report(error="timed out", opening_seconds=seconds, seconds=seconds))
        if driver._fatal_error:
            break
        driver._start_tasks(8)
        if len(ends) < slots and (waiting := pool.active.keys() - ends):
            ends[min(waiting)] = now + seconds + 1
    assert "timed out" in (driver._fatal_error or "")
    assert now >= 3600 or not has_worked


def test_others_follow_a_task_that_outlasts_the_failed_starts():
    starts = Starts(has_worked=True)
    starts.note_failure(Report(error="timed out", seconds=60), 0, True)
    assert starts.allows(1)
    starts.note_start(1)
    assert [starts.allows(now, is_alone=False) for now in (70, 71)] == [False, True]
    starts.note_work()
    starts.note_failure(Report(error="503", has_worked=True, seconds=5000), 100, False)
    assert starts.allows(101, is_alone=False)


def test_a_task_reports_how_long_it_tried_to_connect(tmp_path):
    plan, dsn = Plan(None, "driver", ("q",), None, (), (), 0), Pickled.of(f"host={tmp_path}")
    [text] = next(supervisor.run_task(plan, [dsn], 0, [None])).column("report").to_pylist()
    report = Report.from_json(text)
    assert report.error.startswith("a task cannot reach the database")
    assert report.seconds > 0


def test_a_start_that_hangs_is_named_and_counts_as_an_outage(call, client, caplog, monkeypatch):  # noqa: F811
    class Login:
        def __call__(self, job):
            pass

        def __reduce__(self):
            return eval, ("__import__('threading').Event().wait()",)

    monkeypatch.setattr(supervisor, "SLOW_START_SECONDS", 0)
    client.enqueue_job("q")
    hanging = call(Login())
    until(lambda: hanging.step() and logged(caplog, "the start of lifespan had not finished"))
    monkeypatch.setattr(supervisor, "LONGEST_OUTAGE", 0)
    hanging.finish()
    assert hanging.report.error.startswith("a worker was stopped after")
    assert (hanging.report.crashes, hanging.report.opening_seconds > 0) == ([], True)
    for starts in (Starts(), Starts(has_worked=True)):
        assert starts.note_failure(Report(error="hung", opening_seconds=3600), 4000, True)


def test_a_worker_stays_for_jobs_that_come_at_a_steady_rate(monkeypatch):
    now, pipe = 0, SimpleNamespace(send_bytes=len)
    monkeypatch.setattr(worker_process, "time", SimpleNamespace(monotonic=lambda: now))
    monkeypatch.setattr(worker_process, "fork", lambda task: (None, pipe))
    worker = worker_process.WorkerProcess(SimpleNamespace(accumulators={}, task=None), print)
    for start in (4, 8, 12):
        worker._note("idle")
        now = start - 1
        assert not worker.has_idled_enough(due_in=1)
        now = start
        assert not worker.has_idled_enough(due_in=4), "it has claimed, and not yet said so"
        worker._note("busy")
    worker._note("idle")
    now = 15
    assert not worker.has_idled_enough(due_in=60)
    now = 16
    assert worker.has_idled_enough(due_in=59)


def test_no_worker_is_asked_for_while_one_retries_a_job_of_another_type(call, client):  # noqa: F811
    client.create_fifo_queue("mixed", retry_delay=timedelta(hours=1))
    for job_type in ("mail", "sync"):
        client.enqueue_job("mixed", singleton_key="a", job_type=job_type)
    idle = call(print)
    plan = Plan(**vars(idle.plan) | {"queues": ("mixed",), "job_types": ("sync",)})
    with closing(Database(idle.database.dsn, plan, timedelta(days=1))) as database:
        monitor = Monitor(plan, [database])
        assert [each.kind for each in monitor.state().waiting_for] == ["other filter"]
        [mail] = client.claim_job_batch("mailer", ["mixed"])
        client.fail_jobs([mail.id], ["503"], lease_token=mail.lease_token)
        assert [each.kind for each in monitor.state().waiting_for] == ["backing_off"]


def rows(**jobs):
    return [
        JobProgress(queue, status, None, number, 1, None)
        for queue, numbers in jobs.items()
        for status, number in zip(("running", "ready"), numbers, strict=True)
    ]


def capacities(batch=None, **options):
    of_handler = {"job_type": None, "timeout": None, "rules": None, **(batch or {})}
    return WorkerSpec(("a", "b"), print, bool(batch), None, None, of_handler, options).capacities()


@pytest.mark.parametrize(
    ("options", "jobs", "tasks"),
    [
        ({}, {}, 1),
        ({}, {"a": (0, 10)}, 1),
        ({}, {"a": (10, 0), "b": (0, 1)}, 2),
        ({"capacity": 1}, {"a": (1, 4)}, 5),
        ({"queue_capacity": {"b": 2}}, {"a": (0, 10), "b": (0, 2)}, 1),
        ({"queue_capacity": {"b": 2}}, {"a": (0, 10), "b": (0, 5)}, 3),
        ({"batch": {"max_size": 100}}, {"a": (0, 201)}, 2),
        ({"batch": {"max_size": 100}, "capacity": 100}, {"a": (0, 201)}, 3),
    ],
)
def test_tasks_are_counted_by_their_capacity(options, jobs, tasks):
    assert Demand(capacities(**options)).tasks(rows(**jobs), 0, 0) == tasks


def test_under_a_limit_tasks_are_added_only_when_the_others_fill_up():
    demand = Demand(capacities(), is_limited=True)
    wanted = [demand.tasks(rows(a=(running, 1000)), 0, 0) for running in (0, 2, 10, 20, 40)]
    assert wanted == [1, 1, 2, 4, 8]


def test_a_job_does_not_wait_for_a_worker_that_has_room_and_claims_no_more():
    demand, active, added_at = Demand(capacities()), 1, []
    for now in range(60):
        if demand.tasks(rows(a=(1, 1)), active, now) > active:
            active += 1
            added_at.append(now)
    assert added_at == [5, 16, 37]
    starting = Demand(capacities())
    assert {starting.tasks(rows(a=(0, 5)), 1, now) for now in range(60)} == {1}


def test_the_driver_notices_a_limit(call, client):  # noqa: F811
    client.enqueue_batch("q", list(range(100)))
    idle = call(print)
    plan = Plan(**vars(idle.plan) | {"capacities": {("q",): 10}})
    dispatcher = Dispatcher(
        plan, [idle.database], SimpleNamespace(active={}), idle.monitor, 8, inf, None
    )
    assert dispatcher._demand(idle.database) == 10
    client.set_queue_limits("q", max_running=2)
    first, _ = client.claim_job_batch("w", ["q"], lease=timedelta(hours=1))
    assert dispatcher._demand(idle.database) == 0
    client.complete_jobs([first.id], lease_token=first.lease_token)
    assert until(lambda: dispatcher._demand(idle.database)) == 1


def test_no_two_workers_have_the_same_partition_id():
    numbers = [0, 1, 7, *(PARTITION_BLOCK * block + n for block in (1, 2, 3) for n in (-1, 0, 1))]
    ids = [
        Plan(None, "", (), None, (), (), 0, attempt=attempt).partition_id(number, worker)
        for attempt, worker, number in product(range(5), range(50), numbers)
    ]
    assert ids[:3] == [0, 1, 7]
    assert len(set(ids)) == len(ids)
    assert Plan(None, "", (), None, (), (), 0).partition_id(7, 100_000) < 2**31


def test_a_replacement_within_a_task_has_another_partition_id(call, client, monkeypatch):  # noqa: F811
    ids = []
    monkeypatch.setattr(TaskState, "capture", lambda id: ids.append(id) or TaskState({}, ""))
    client.enqueue_batch("q", [1, 2])
    call(lambda job: None, max_jobs=1).finish()
    assert len(set(ids)) == len(ids) == 2
