"""Enqueues the runs of periodic tasks whose times a test has moved the clock past."""

from __future__ import annotations

from pgbaton._runtime.handlers.routing import Handlers
from pgbaton.schedules import Declaration
from pgbaton.testing._target import Target

# A schedule that is declared after the clock was moved would miss the times in between.
BACKDATE = """
    update pgbaton.schedule
    set next_run_at = least(next_run_at, pgbaton._cron_next(cron, time_zone, clock_timestamp()))
    where declared_at is not null and last_run_at is null
"""


async def are_expected(target: Target, declarations: list[Declaration], handlers: Handlers) -> bool:
    """Whether the test has no jobs of its own for the handlers, or has had a periodic run before.

    In the second case, the other jobs may be ones that this run enqueued.
    """
    jobs = {
        job_id
        for job_id, queue, kind in await target.rows("select id, queue, job_type from pgbaton.jobs")
        if queue in handlers.queues
        and ((kinds := handlers.job_types(queue)) is None or kind in kinds)
    }
    names = {declaration.name for declaration in declarations}
    latest = await target.rows(
        "select name, last_job_id from pgbaton.schedule where declared_at is not null"
    )
    return not jobs or any(name in names and job_id in jobs for name, job_id in latest)


async def enqueue_due(target: Target, declarations: list[Declaration]) -> None:
    await _declare(target, declarations)
    await target.rows(BACKDATE)
    await _declare(target, declarations)


async def _declare(target: Target, declarations: list[Declaration]) -> None:
    for declaration in declarations:
        arguments = declaration.arguments()
        if arguments["missed_runs"] == "skip":  # a jump of the clock makes nearly every run late
            arguments["missed_runs"] = "coalesce"
        await target.call("declare_schedule", **arguments)
