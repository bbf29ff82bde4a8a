"""The demo's handler: the pipeline's, with one breakdown and a check of the order."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass
from typing import Any

from pgbaton.demo._flights import pipeline
from pgbaton.worker import Fail, RunningJob

AIRCRAFT: str = pipeline().AIRCRAFT
UNKNOWN_AIRCRAFT: str = pipeline().UNKNOWN_AIRCRAFT
BREAKDOWN = "engine warning"


@dataclass(frozen=True)
class Leg:
    """One leg of one aircraft."""

    tailnum: str
    number: int


def flight_log() -> Iterator[dict[str, int]]:
    """The lifespan of a task's worker: the last leg that it saw of each aircraft."""
    logging.getLogger("pgbaton.worker").addFilter(_without_planned_traceback)
    yield {}


def handler_for(broken: Leg) -> Callable[[RunningJob], Awaitable[Any]]:
    """A leg that comes out of order says so in its result."""
    result_of = pipeline().result_of

    async def fly(job: RunningJob) -> Any:
        result = result_of(job.payload)
        if job.singleton_key is not None:
            leg = Leg(job.singleton_key, job.payload["leg"])
            if leg == broken and job.attempt == 1:
                raise Fail(BREAKDOWN)
            if leg.number <= (last := job.state.get(leg.tailnum, 0)):
                result = (result or {}) | {"came_after": last}
            job.state[leg.tailnum] = leg.number
        return result

    return fly


def is_unplanned(record: logging.LogRecord) -> bool:
    """A filter for the driver's log: the worker has reported the breakdown already."""
    return not (hasattr(record, "job_id") and BREAKDOWN in record.getMessage())


def _without_planned_traceback(record: logging.LogRecord) -> bool:
    """The breakdown is part of the demo, and should not look like a crash."""
    if record.exc_info and isinstance(record.exc_info[1], Fail):
        record.exc_info = record.exc_text = None
    return True
