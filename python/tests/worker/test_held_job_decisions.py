"""The pure decisions on starting, giving back and renewing."""

from collections import deque
from itertools import product
from random import Random
from typing import get_args

import pytest

from pgbaton._client.leases import RenewalSchedule
from pgbaton._runtime.decisions.held_jobs import (
    after_waiting,
    in_key_batch,
    local_deadline,
    refusal,
)
from pgbaton._runtime.jobs.pauses import ClaimPauses
from pgbaton._runtime.jobs.run import CancelReason, Handler, Run, running_job
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.outcomes import Stopped, Unstarted
from pgbaton.models import ClaimedJob


def run_with(**fields):
    job = running_job((None,) * len(ClaimedJob.__dataclass_fields__))
    return Run(job, Handler(print, "thread"), **fields)


def slot_with(*runs, **fields):
    return Slot(deque(runs), ("key",), True, None, **fields)


def test_a_job_that_must_not_start_goes_back_unless_it_was_cancelled():
    covering = ClaimPauses()
    covering.scopes.add((None, None))  # the whole queue of run_with
    for reason, pauses, is_paused, state in product(
        [None, *get_args(CancelReason)], [None, covering], [False, True], ["claimed", "held_back"]
    ):
        run = run_with(cancel_reason=reason, pauses=pauses, is_paused=is_paused, state=state)
        if (reason, pauses, is_paused, state) == (None, None, False, "claimed"):
            assert refusal(run) is None
        else:
            assert type(refusal(run)) is (Stopped if reason == "cancelled" else Unstarted)


@pytest.mark.parametrize(
    ("now", "may_start", "turn"),
    [(5, True, "start"), (6, True, "give_back"), (4, False, "give_back")],
)
def test_a_job_that_was_claimed_ahead(now, may_start, turn):
    assert after_waiting(slot_with(start_by=5), now, may_start_ahead=may_start) == turn


@pytest.mark.parametrize(
    ("now", "may_claim", "is_over_memory", "turn"),
    [
        (5, True, False, "start"),
        (6, True, False, "give_back"),
        (6, False, False, "start"),
        (4, False, True, "give_back"),
    ],
)
def test_the_rest_of_a_key_batch(now, may_claim, is_over_memory, turn):
    slot = slot_with(start_by=5)
    assert in_key_batch(slot, now, may_claim=may_claim, is_over_memory=is_over_memory) == turn


@pytest.mark.parametrize("seed", range(5))
def test_every_held_claim_is_due_before_its_deadline(seed):
    random, schedule = Random(seed), RenewalSchedule()  # noqa: S311
    now, held, renewals = 0.0, {}, 0
    for claim in range(1000):
        if schedule.needs_pruning:
            schedule.keep_only(held)
        held[claim] = now, random.choice([1, 3, 300])
        schedule.add(claim, *held[claim])
        if len(held) > 20:
            del held[random.choice(list(held))]
        now = min(now + random.random(), schedule.next_at())
        for due in [one for one in schedule if schedule.is_due(one, now)]:
            schedule.remove(due)
            if due in held:
                held[due], renewals = (now, held[due][1]), renewals + 1
                schedule.add(due, *held[due])
        assert all(now < local_deadline(*lease) < sum(lease) for lease in held.values())
        assert len(schedule) <= 40
    assert renewals > 100
