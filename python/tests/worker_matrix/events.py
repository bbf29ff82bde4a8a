"""What happens to the workers. An event asserts what is special to it; judge.py checks the rest.

It leaves a worker running with the mode's own options, and the receiver working. It sleeps only to
give a fault time to show, so a slow machine cannot fail it.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from functools import partial

import psycopg
from internals import block_schedules
from outages import outage

from worker_matrix.case import DUE, KEYS, Case
from worker_matrix.judge import MOST_LOGINS, SLACK
from worker_matrix.modes import LIST_SIZE, MAX_WAIT, PLAIN, Mode

LONG = 13
"""Seconds. Longer than the timers of the worker and the server, and shorter than the lease."""
SHORT_LEASE = 10
FOR_EVER = 3600
MB = 1 << 20


@dataclass(frozen=True)
class Event:
    name: str
    happen: Callable[[Case], None]
    sample: tuple[str, ...]
    """Modes in which CI always runs it, because they are the most exposed."""
    applies_to: Callable[[Mode], bool]
    lease: float
    max_attempts: int


EVENTS: dict[str, Event] = {}


def event(*sample: str, applies_to=lambda mode: True, lease=600, max_attempts=100):
    def register(happen):
        name = happen.__name__
        EVENTS[name] = Event(name, happen, sample, applies_to, lease, max_attempts)
        return happen

    return register


def waits_for_lists(mode: Mode) -> bool:
    return mode.has_max_wait or mode is PLAIN


def changes_claims(mode: Mode) -> bool:
    return mode.name in ("plain", "claiming_ahead", "key_batches", "mixed")


# Stalls and outages


def let_another_worker_claim(case: Case, has_chores: bool = False) -> None:
    """It takes whatever has lost its lease meanwhile."""
    case.start("second", has_chores=has_chores)
    time.sleep(LONG)
    case.send_lone_job()
    case.client.run_maintenance()
    case.send_lone_job()


@event("claiming_ahead")
def suspended_worker(case):
    case.start("first")
    case.suspend_at_work("first")
    let_another_worker_claim(case)
    case.resume("first")


@event("async_ahead")
def handler_keeps_the_gil(case):
    case.start("first")
    case.strike("keep the GIL")
    let_another_worker_claim(case)
    case.open_gate()


@event("async")
def blocked_event_loop(case):
    case.start("first", has_chores=True)
    case.begin_chore("a job that blocks the loop", "in the loop", waits=True)
    jobs = case.enqueue()
    time.sleep(SLACK)
    let_another_worker_claim(case, has_chores=True)
    case.until_accepted("the jobs, while one worker's loop is blocked", jobs)
    case.open_gate()
    assert len(case.log.notes("chore began")) == 1, "the job that blocked the loop ran again"


@event("claiming_ahead")
def database_outage(case):
    case.start("first")
    case.suspend_at_work("first")
    # A claim whose reply is cut off would rightly cost its jobs an attempt.
    busy = """
        select from pg_stat_activity
        where datname = current_database() and application_name like 'pgbaton%' and state = 'active'
            and wait_event is distinct from 'ClientRead'
    """
    case.until("the worker's last call to end", lambda: not case.conn.execute(busy).rowcount)
    with outage(case.dsn):
        case.resume("first")
        time.sleep(LONG)
        case.suspend("first")  # another worker is back sooner
    case.start("second")
    case.send_lone_job()
    case.client.run_maintenance()
    case.send_lone_job()
    case.resume("first")


def stall_a_declaration(case: Case, meanwhile: Callable[[], object]) -> None:
    waiting = "select from pg_locks where pg_backend_pid() = any(pg_blocking_pids(pid))"
    with psycopg.connect(case.dsn, application_name="matrix") as holder:
        block_schedules(holder)
        case.until("a call to wait", lambda: holder.execute(waiting).rowcount)
        meanwhile()


def start_with_a_periodic_task(case: Case) -> None:
    case.client.create_fifo_queue("exports")
    case.start("first", periodic_task={"rows": 1, "seconds": 1}, maintenance=False)
    case.until("a run of the periodic task", lambda: case.log.notes("export"))


@event("claiming_ahead", applies_to=changes_claims)
def slow_moment_of_the_database(case):
    start_with_a_periodic_task(case)
    case.enqueue(each=2)
    stall_a_declaration(case, partial(time.sleep, SLACK))
    case.periodic_runs_at_the_end = 2 * MOST_LOGINS


@event("plain", applies_to=lambda mode: mode is PLAIN, lease=24)
def stall_until_a_lease_needs_the_spare_connection(case):
    """Unless a busy machine has moved the timers aside before; then the usual connection renews."""

    def has_renewed() -> bool:
        return any("extend_leases" in statement for statement in case.last_statements())

    start_with_a_periodic_task(case)
    case.strike("wait")
    stall_a_declaration(case, partial(case.until, "a renewal", has_renewed))
    case.open_gate()


# Kills


@event("key_batches", "claiming_ahead", "busy_key", "limited_tenants", lease=SHORT_LEASE)
def killed_worker(case):
    case.start("first")
    case.suspend_at_work("first")
    case.kill("first")
    case.start("second")


def fill_a_list_halfway(case: Case, max_wait: float, **options) -> list[int]:
    """Returns jobs that wait for their list, or that have ended in a mode without one."""
    case.start("first", has_chores=True, max_wait=max_wait)
    case.begin_chore("a first job")
    jobs = [case.enqueue_one(f"few {n}", **options) for n in range(LIST_SIZE // 2)]
    if case.mode.has_max_wait:
        time.sleep(2)
    else:
        case.until("the jobs to end", lambda: set(case.states().values()) == {"completed"})
    return jobs


@event("waiting_lists", applies_to=waits_for_lists, lease=SHORT_LEASE)
def kill_while_single_attempts_wait_for_a_list(case):
    fill_a_list_halfway(case, FOR_EVER, max_attempts=1)
    case.kill("first")
    case.log.read()
    assert bool(case.calls()) != case.mode.has_max_wait, "the list did not wait"
    case.start("second")


# Pauses


def stay_paused(case: Case, seconds: float, keys: list[str] | None = None) -> None:
    case.note("paused", keys=keys)
    time.sleep(seconds)
    case.set_receiver()


@event("key_batches")
def paused_queue(case):
    case.start("first")
    case.suspend_at_work("first")
    case.set_receiver(seconds=1)  # so that what the worker has taken would last for long
    case.client.pause_queue("orders")
    case.resume("first")
    stay_paused(case, 2 * SLACK + 1)
    case.note("resuming")
    case.client.resume_queue("orders")


@event("threads")
def paused_keys(case):
    keys = [f"key {n}" for n in range(0, KEYS, 2)]
    case.start("first")
    case.suspend_at_work("first")
    case.set_receiver(seconds=1)
    for key in keys:
        case.client.pause_key("orders", key)
    case.resume("first")
    stay_paused(case, 2 * SLACK + 1, keys)
    case.until_accepted("the jobs of other keys", case.enqueue(each=1, name="other"))
    case.note("resuming")
    for key in keys:
        case.client.resume_key("orders", key)


@event("tenants", "key_batch_lists")
def handler_pauses_its_tenant(case):
    case.use_tenants()
    case.start("first")
    refused = case.strike("pause the tenant")
    tenants = {job.tenant for job in refused.jobs}

    def paused():
        return {one.name for one in case.client.list_tenants("orders") if one.paused_until}

    case.until("the pause", lambda: paused() == tenants)
    case.log.read()
    known = len(case.calls())
    case.enqueue(each=1, name="meanwhile")
    case.send_lone_job()
    others = "select from pgbaton.live_jobs where queue = 'orders' and not tags && %s limit 1"
    tags = [f"tenant:{tenant}" for tenant in tenants]
    case.until("the other tenants", lambda: not case.conn.execute(others, [tags]).rowcount)
    # The handlers of the other slots may have started without having reached the log.
    late = [call for call in case.calls()[known:] if tenants & {job.tenant for job in call.jobs}]
    assert len(late) < case.mode.capacity, f"{len(late)} calls for a paused tenant"
    for tenant in tenants:
        case.client.resume_tenant("orders", tenant)
    for job in {job.key: job for job in reversed(refused.jobs)}.values():  # the first of each key
        case.client.reschedule_job("orders", job.id, DUE)
    case.until_accepted("the jobs, after the pause", case.jobs)
    assert {job.attempt for call in case.calls() for job in call.jobs} == {1}


@event("waiting_lists", applies_to=waits_for_lists)
def pause_while_a_list_fills(case):
    max_wait = 2 * SLACK + 2
    fill_a_list_halfway(case, max_wait)
    case.client.pause_queue("orders")
    stay_paused(case, max_wait)
    case.note("resuming")
    case.client.resume_queue("orders")
    case.stop("first")
    case.start("second")


# Slow jobs, and lists that could wait


@event("processes")
def slow_job_among_fast_ones(case):
    case.start("first")
    slow = case.strike("wait")
    case.enqueue(name="other" if case.mode.has_one_key else "key")
    keys = [job.key for job in slow.jobs]
    # The jobs of its own list share its fate, and so do the later jobs of their keys.
    delayed = "select id from pgbaton.jobs where singleton_key = any(%s)"
    behind = {job for (job,) in case.conn.execute(delayed, [keys])}
    case.until_accepted("the other keys, while one call is slow", case.jobs - behind)
    case.open_gate()


@event("lists")
def slow_job_of_another_handler(case):
    """A list cannot be full while the slow job has one of its slots."""
    case.start("first", has_chores=True, **({"capacity": LIST_SIZE} if case.mode.has_lists else {}))

    def others_run_beside_it() -> bool:
        case.until_accepted("the earlier jobs", case.jobs)
        slow = case.begin_chore("the slow job", seconds=4)
        case.enqueue(each=1)
        (end,) = case.until("the slow job to end", lambda: case.log.notes("chore ended", id=slow))
        (start,) = case.log.notes("chore began", id=slow)
        return any(start["line"] < call.began < end["line"] for call in case.calls())

    # A busy machine may lose some of these races, and a worker that waits loses all.
    assert any(others_run_beside_it() for _ in range(4)), "nothing started beside a slow job"


@event("claiming_ahead")
def receiver_turns_slow(case):
    """The worker has taken more than it can start soon."""
    case.start("first")
    case.suspend_at_work("first")
    case.set_receiver(seconds=0.7)
    case.resume("first")
    time.sleep(SLACK)
    case.set_receiver()


@event("two_waiting_async_lists", applies_to=waits_for_lists)
def urgent_job_while_lists_fill(case):
    case.start("first", has_chores=True, max_wait=FOR_EVER)
    case.begin_chore("a first job")
    lists = len(case.mode.handlers)
    jobs = [
        case.client.enqueue_job("orders", singleton_key=f"few {n}", job_type=str(n % lists))
        for n in range((LIST_SIZE - 1) * lists)
    ]
    case.jobs.update(jobs)
    time.sleep(2)
    case.begin_chore("an urgent job", priority=200)
    case.enqueue(each=1)
    case.until(
        "the lists that can be full now",
        lambda: len(case.jobs - case.log.accepted) <= len(jobs),
    )
    case.stop("first")
    case.start("second")


@event("waiting_lists", applies_to=waits_for_lists)
def backlog_on_few_keys(case):
    """No list can be full, since the other jobs wait behind those that it has."""
    jobs = [[case.enqueue_one(f"few {n}") for n in range(3)] for _ in range(10)]
    case.start("first", max_wait=FOR_EVER)
    case.until_accepted("the jobs that have others behind them", jobs[-2])
    case.stop("first")
    case.start("second")


# Floods. Once a job is noted as first in line, judge.py counts the starts before its own.


@event("plain")
def flood_under_a_limit_that_another_worker_needs(case):
    case.client.set_queue_limits("orders", max_running=1 if case.mode.has_one_key else 2)
    case.start("second", has_errands=True, has_orders=False)
    first = case.enqueue_errand("first errand")
    case.until("the second worker", lambda: case.log.notes("chore ended", id=first))
    case.set_receiver(seconds=0.05)
    case.start("first")
    for key in ("urgent 1", "urgent 2", "urgent 3"):
        enough = len(case.calls()) + 10
        case.under_backlog_until("the flood", lambda enough=enough: len(case.calls()) >= enough)
        case.enqueue_errand(key, priority=200, name=key)
        case.note("first in line", key=key)
        case.under_backlog_until("the urgent job", partial(case.has_had_its_turn, key))
    case.client.set_queue_limits("orders", reset=["all"])
    case.set_receiver()


@event("plain", applies_to=lambda mode: not mode.has_one_key)
def flood_of_tenants_beside_another_queue(case):
    """Each job has its own key, so the whole flood is older than the chore."""
    case.use_tenants()
    case.enqueue(keys=2 * case.mode.most_starts_ahead, each=1, name="flood")
    case.client.enqueue_job("chores", {"name": "late"})
    case.note("first in line", key="late")
    case.start("first", has_chores=True)
    case.until("the chore", partial(case.has_had_its_turn, "late"))


def flood_with_chores_until_start(case: Case, key: str, meanwhile=lambda: None) -> None:
    """The key's job is free to join a list, which no other job will fill."""
    is_in_line, overdue_at = False, time.monotonic() + MAX_WAIT
    backlog = "select from pgbaton.live_jobs where queue = 'chores' and state = 'pending' limit 1"

    def keep_flooding() -> bool:
        nonlocal is_in_line
        meanwhile()
        if not case.conn.execute(backlog).rowcount:
            case.client.enqueue_batch("chores", [{"seconds": 0.05}] * 30)
        if not is_in_line and time.monotonic() > overdue_at:
            is_in_line = True
            case.note("first in line", key=key)
        return case.has_had_its_turn(key)

    case.until(f"the job of {key}", keep_flooding)


@event("waiting_lists", applies_to=waits_for_lists)
def replacements_during_a_flood(case):
    def replace():
        options = {"job_type": "0", "dedup_id": "sensor", "on_duplicate": "replace"}
        case.client.enqueue_job("orders", singleton_key="sensor", **options)

    case.start("first", has_chores=True)
    case.begin_chore("a first job")
    replace()
    flood_with_chores_until_start(case, "sensor", replace)


@event("waiting_lists", applies_to=waits_for_lists)
def later_step_of_a_key_during_a_flood(case):
    """The step before it takes longer than max_wait."""
    case.start("first", has_chores=True, has_errands=True)
    with case.conn.transaction():
        first = case.enqueue_errand("order", seconds=1.5 * MAX_WAIT)
        case.enqueue_one("order")
    case.until("the first step", lambda: case.states()[first] == "completed")
    flood_with_chores_until_start(case, "order")
    (ended,) = case.log.notes("chore ended", id=first)
    waited = case.until("the later step", case.calls)[0].at - ended["at"]
    assert waited >= 0.9 * MAX_WAIT or not case.mode.has_max_wait, (
        f"the later step waited only {waited:.2f} s for its list"
    )


# A receiver that refuses


def refuse_for_a_while(case: Case, answer: str) -> None:
    case.set_receiver(answer=answer)
    case.enqueue(each=2)
    case.start("first")

    def keys_at_third_attempt():
        return {job.key for call in case.calls() for job in call.jobs if job.attempt >= 3}

    keys = 1 if case.mode.has_one_key else KEYS // 2
    case.until("three attempts", lambda: len(keys_at_third_attempt()) >= keys)
    case.set_receiver()
    case.until_accepted("the jobs, after the receiver is back", case.jobs)
    # Beside ordinary handlers a list takes only the slots that are free.
    if all(handler.max_size for handler in case.mode.handlers):
        retries = [
            count
            for call in case.calls()
            if call.is_accepted and (count := sum(job.attempt > 1 for job in call.jobs))
        ]
        assert len(retries) <= sum(retries) / 4, (
            f"{sum(retries)} refused jobs came back in {len(retries)} calls"
        )


@event("lists")
def receiver_is_down(case):
    refuse_for_a_while(case, "down")


@event("waiting_lists", "key_batch_lists")
def receiver_answers_429(case):
    refuse_for_a_while(case, "429")


@event("lists", "mixed", max_attempts=4)
def one_bad_job(case):
    case.set_receiver(bad_key="bad")
    case.enqueue(keys=KEYS // 2 + 5, each=2, name="before")
    case.bad_jobs.add(case.enqueue_one("bad"))
    case.enqueue(each=2)
    case.start("first")


# Deployments


@event("mixed", "async_ahead")
def deployment(case):
    case.start("first")
    case.suspend_at_work("first")
    case.start("second")
    case.stop("first")


def change_the_argument_after(case: Case, error: str) -> int:
    """Returns the id of the run that failed before the deployment."""
    delay = timedelta(seconds=LONG + SLACK)
    case.client.create_fifo_queue("exports", retry_delay=delay, retry_backoff=False)
    case.start("first", periodic_task={"rows": 100, "error": error})
    run = case.until("a run of the periodic task", lambda: case.log.notes("export"))[0]["id"]
    case.stop("first")
    case.start("second", periodic_task={"rows": 200})
    case.send_lone_job()
    return run


def expect_every_run(case: Case, failed_run: int) -> None:
    case.until("a run with the new argument", lambda: case.log.notes("export", rows=200))
    done = [note["id"] for note in case.log.notes("export", is_accepted=True)]
    states = case.states("exports")
    assert failed_run in done, f"the run that had failed was dropped as {states[failed_run]}"
    assert done == sorted(states)[: len(done)], f"of the runs {states}, {done} arrived"


@event("plain", applies_to=changes_claims)
def deployment_while_a_periodic_run_awaits_its_retry(case):
    expect_every_run(case, change_the_argument_after(case, "passing"))


@event("plain", applies_to=changes_claims)
def deployment_after_a_periodic_run_has_failed(case):
    run = change_the_argument_after(case, "permanent")
    time.sleep(LONG)
    case.client.retry_jobs("exports")
    expect_every_run(case, run)


# Restarts


def restart_after_a_long_job(case: Case) -> set[int]:
    """Returns the jobs that the worker at its limit has run."""
    time.sleep(LONG)
    case.open_gate()
    case.until_exit("first")
    assert case.log.notes("stopped", worker="first", needs_restart=True), "no restart was asked for"
    case.start("second")
    return {job.id for call in case.calls() if call.worker == "first" for job in call.jobs}


@event("threads")
def restart_at_max_jobs(case):
    max_jobs = 150
    case.start("first", has_chores=True, max_jobs=max_jobs)
    case.begin_chore("the long job", waits=True)
    case.enqueue(each=8)
    case.until("the first calls", case.calls)
    count = 1 + len(restart_after_a_long_job(case))
    assert count <= max_jobs + case.mode.allows("jobs_beyond_max_jobs"), (
        f"a worker with max_jobs={max_jobs} ran {count} jobs"
    )


@event("plain")
def restart_at_max_memory(case):
    case.start("first", has_chores=True, memory_headroom=60 * MB)
    case.begin_chore("the long job", waits=True)
    case.until_accepted("the first jobs", case.enqueue(each=1))
    leak = case.begin_chore("the job that leaks", leaks=80 * MB)
    case.until("that job to end", lambda: case.states("chores")[leak] == "completed")
    time.sleep(1)
    late = set(case.enqueue()) & restart_after_a_long_job(case)
    assert not late, f"a worker above max_memory claimed {len(late)} more jobs"
