"""The claim loop's pure decisions, and the states of a lease."""

from __future__ import annotations

from dataclasses import fields
from random import Random

import pytest

from pgbaton._runtime import timing
from pgbaton._runtime.decisions.claim_loop import (
    Action,
    AfterClaim,
    Situation,
    Step,
    WhileFull,
    after_claim,
    next_step,
    while_full,
)

CALLS = {Action.EXCHANGE, Action.REPORT_THEN_PROBE, Action.FILL_LIST}
Steps = list[tuple[Situation, Step]]


@pytest.fixture(scope="module")
def steps() -> Steps:
    random = Random(1)  # noqa: S311
    situations = [
        Situation(
            outcomes=random.choice([0, 0, 1, 7]),
            free=random.randint(-5, 10),
            batch_size=random.choice([1, 4, 100]),
            list_lacks=random.choice([0, 0, 0, 3]),
            ahead=random.choice([0, 20]),
            **{one.name: random.random() < 0.5 for one in fields(Situation) if one.type == "bool"},
        )
        for _ in range(3000)
    ]
    found = [(situation, next_step(situation)) for situation in situations]
    assert {step.action for _, step in found} == set(Action)
    return found


def test_outcomes_are_always_reported(steps: Steps) -> None:
    assert {step.action for now, step in steps if now.outcomes} == CALLS


def test_a_claim_fits_the_free_slots_or_its_list(steps: Steps) -> None:
    for now, step in steps:
        assert 0 <= step.claim <= (now.list_lacks or min(max(0, now.free), now.batch_size)), now
        assert step.ahead <= now.ahead, now


def test_no_free_slot_or_wake_up_is_slept_on(steps: Steps) -> None:
    for now, step in steps:
        if now.free > 0 and now.has_queues and now.may_claim:
            assert step.claim > 0, now
        if now.is_woken:
            assert step.action in {*CALLS, Action.LOOK_AGAIN}, now


def test_only_an_idle_consumer_ends(steps: Steps) -> None:
    assert all(now.is_idle for now, step in steps if step.action in (Action.FINISH, Action.REST))


@pytest.mark.parametrize(
    ("change", "decision"),
    [
        ({}, WhileFull.COLLECT),
        ({"free": 0, "waiting": 0}, WhileFull.PROCEED),
        ({"is_urgent": True}, WhileFull.PROCEED),
        ({"wants_more": True}, WhileFull.PROCEED),
        ({"may_start": False, "is_urgent": True}, WhileFull.GIVE_BACK),
        ({"may_start": False, "waiting": 0}, WhileFull.COLLECT),
    ],
)
def test_while_jobs_wait_for_a_slot(change: dict[str, int], decision: WhileFull) -> None:
    facts = {"free": -3, "waiting": 3, "may_start": True, "is_urgent": False, "wants_more": False}
    assert while_full(**facts | change) is decision


@pytest.mark.parametrize(
    ("change", "decision"),
    [
        ({}, AfterClaim.DRAINED),
        ({"is_busy": True}, AfterClaim.EXPECT_WORK),
        ({"wait": timing.DUE_SOON}, AfterClaim.EXPECT_WORK),
        ({"is_busy": True, "expected_for": timing.BURST_TIMEOUT}, AfterClaim.DRAINED),
        ({"may_sleep": False}, AfterClaim.GO_ON),
        ({"wait": 0, "empty_claims": 1}, AfterClaim.GO_ON),
        ({"wait": 0, "empty_claims": 2}, AfterClaim.BACK_OFF),
    ],
)
def test_the_wait_after_a_claim(change: dict[str, float], decision: AfterClaim) -> None:
    facts = {"wait": 0.2, "is_busy": False, "empty_claims": 0, "expected_for": 0, "may_sleep": True}
    assert after_claim(**facts | change) is decision
