"""The ways to set up a worker, how each shows in the log, and what each is allowed."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from worker_matrix.log import Call

CAPACITY = 4
LIST_SIZE = 20
KEY_BATCH_SIZE = 10
MAX_WAIT = 1.0
CLAIM_AHEAD = 200
"""The worker's default."""
WAKING_STARTS = 150
"""Starts that a busy machine may let pass while it wakes a worker: seconds, in a limited queue."""


@dataclass(frozen=True)
class Allowance:
    """A difference from the plain worker that the documentation lists."""

    jobs_in_a_crash: int = 0
    """Jobs beyond the capacity that a crash may repeat or cost an attempt."""
    rewinds_keys: bool = False
    """After a crash a key may go back to an earlier job, and repeat its jobs in order."""
    seconds_after_pause: float = 0.0
    jobs_beyond_max_jobs: int = 0


# The held jobs, and as many whose outcomes are on their way.
HELD_JOBS = Allowance(jobs_in_a_crash=2 * CLAIM_AHEAD, seconds_after_pause=0.1)
WHOLE_LISTS = Allowance(jobs_in_a_crash=2 * LIST_SIZE)


def reserved_jobs(batches: int) -> Allowance:
    jobs = batches * KEY_BATCH_SIZE
    return Allowance(
        jobs_in_a_crash=jobs, rewinds_keys=True, seconds_after_pause=1, jobs_beyond_max_jobs=jobs
    )


@dataclass(frozen=True)
class Handler:
    place: str = "thread"
    max_size: int | None = None
    """Makes it a batch handler."""
    has_max_wait: bool = False
    key_batches: bool = False


@dataclass(frozen=True)
class Mode:
    name: str
    options: Mapping[str, int]
    """Arguments of the Worker."""
    handlers: tuple[Handler, ...]
    """Each has a job type, and an equal share of the keys."""
    signs: Mapping[str, Callable[[Call], bool]]
    """What some call must show. Events strike in a call that shows the first."""
    allowances: tuple[Allowance, ...] = ()
    has_one_key: bool = False
    """Each round of jobs has a single key, which the server hands from job to job."""
    tenant_limits: Mapping[str, Any] | None = None
    """Gives the queue tenants, with these limits for each."""

    @property
    def capacity(self) -> int:
        return self.options.get("capacity", 10)

    @property
    def has_lists(self) -> bool:
        return any(handler.max_size for handler in self.handlers)

    @property
    def has_max_wait(self) -> bool:
        return any(handler.has_max_wait for handler in self.handlers)

    @property
    def most_starts_ahead(self) -> float:
        """The bound of the rule of progress: the jobs that a worker has, and one more claim."""
        return 2 * (self.capacity + self.allows("jobs_in_a_crash")) + WAKING_STARTS

    def allows(self, what: str) -> float:
        """The sum of a field of its allowances."""
        return sum(getattr(allowance, what) for allowance in self.allowances)


IN_A_THREAD = {"a call in a thread": lambda call: call.place == "thread"}
IN_THE_LOOP = {"a call in the event loop": lambda call: call.place == "loop"}
IN_A_PROCESS = {"a call in another process": lambda call: call.place == "process"}
SIDE_BY_SIDE = {"three calls at once": lambda call: call.at_once >= 3}
HELD = {"a claim beyond the capacity": lambda call: call.keys_of_claim > CAPACITY}
KEY_BATCH = {"three jobs of a key in one claim": lambda call: call.jobs_of_key >= 3}
BUSY_KEY = {"ten calls in a row for one key": lambda call: call.in_a_row >= 10}
A_TENANT = {"a job of a tenant": lambda call: call.jobs[0].tenant is not None}
A_LIST = {"a list of several jobs": lambda call: len(call.jobs) > 1}
FULL_LIST = {"a full list": lambda call: len(call.jobs) == LIST_SIZE}
WAITED = {
    "a lone job that waited for its list": lambda call: (
        call.jobs[0].key.startswith("lone") and call.jobs[0].age >= 0.9 * MAX_WAIT
    )
}

NOTHING_AHEAD = {"capacity": CAPACITY, "claim_ahead": 0}
THREAD, LOOP = Handler("thread"), Handler("loop")
WAITING_LIST = Handler("thread", LIST_SIZE, has_max_wait=True)
WAITING_ASYNC_LIST = Handler("loop", LIST_SIZE, has_max_wait=True)

PLAIN = Mode("plain", NOTHING_AHEAD, (THREAD,), IN_A_THREAD)
MODES = {
    mode.name: mode
    for mode in (
        PLAIN,
        Mode("claiming_ahead", {"capacity": CAPACITY}, (THREAD,), HELD, (HELD_JOBS,)),
        Mode("threads", {"capacity": 32}, (THREAD,), SIDE_BY_SIDE | IN_A_THREAD, (HELD_JOBS,)),
        Mode("async", NOTHING_AHEAD, (LOOP,), IN_THE_LOOP | SIDE_BY_SIDE),
        Mode("async_ahead", {"capacity": CAPACITY}, (LOOP,), HELD | IN_THE_LOOP, (HELD_JOBS,)),
        Mode("processes", {"capacity": 2}, (Handler("process"),), IN_A_PROCESS, (HELD_JOBS,)),
        Mode(
            "key_batches",
            {"capacity": CAPACITY, "key_batch_size": KEY_BATCH_SIZE},
            (THREAD,),
            KEY_BATCH,
            (reserved_jobs(CAPACITY),),
        ),
        Mode("busy_key", {"capacity": CAPACITY}, (THREAD,), BUSY_KEY, has_one_key=True),
        Mode(
            "tenants",
            {"capacity": CAPACITY},
            (THREAD, THREAD),
            HELD | A_TENANT,
            (HELD_JOBS,),
            tenant_limits={},
        ),
        Mode(
            "limited_tenants",
            {"capacity": CAPACITY},
            (THREAD, THREAD),
            A_TENANT,
            tenant_limits={"max_running": 2, "rate_count": 100, "rate_interval": "1 second"},
        ),
        Mode("lists", {}, (Handler("thread", LIST_SIZE),), FULL_LIST, (WHOLE_LISTS,)),
        Mode("waiting_lists", {}, (WAITING_LIST,), FULL_LIST | WAITED, (WHOLE_LISTS,)),
        Mode(
            "two_waiting_async_lists",
            {},
            (WAITING_ASYNC_LIST, WAITING_ASYNC_LIST),
            FULL_LIST | IN_THE_LOOP | WAITED,
            (WHOLE_LISTS,),
        ),
        Mode(
            "key_batch_lists",
            {"key_batch_size": KEY_BATCH_SIZE},
            (Handler("thread", LIST_SIZE, key_batches=True),),
            KEY_BATCH | A_LIST,
            (WHOLE_LISTS, reserved_jobs(2 * LIST_SIZE)),
        ),
        Mode(
            "mixed",
            {},
            (WAITING_LIST, THREAD, LOOP),
            A_LIST | IN_THE_LOOP | WAITED | {"a plain call": lambda call: call.handler == 1},
            (WHOLE_LISTS,),
        ),
    )
}
