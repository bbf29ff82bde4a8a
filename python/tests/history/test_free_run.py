"""Free runs with crashes: whatever history comes of it keeps every rule."""

from __future__ import annotations

import pytest
from checker import grouped, most_at_once, most_within
from controller import free_run
from free_run import report
from sampling import SEED

pytestmark = pytest.mark.slow


def check(seconds: float, level: str | None = None) -> None:
    done = free_run(seconds, SEED, level=level)
    said = report(done.history)
    assert not said, f"PGBATON_SEED={SEED}\n{said}\n{done.deadlocks}"
    assert done.history.claims
    assert done.crashes


@pytest.mark.timeout(300)
def test_a_short_random_run_breaks_no_rule() -> None:
    check(12)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
@pytest.mark.sample(1)
def test_a_random_run_at_one_isolation_level_breaks_no_rule(level: str) -> None:
    """Nobody is there who sees more than a snapshot of its own."""
    check(8, level)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("level", [None, "repeatable read", "serializable"])
@pytest.mark.sample(1)
def test_a_random_run_with_tenants_breaks_no_rule(level: str | None) -> None:
    done = free_run(8, SEED, level=level, with_tenants=True)
    said = report(done.history)
    assert not said, f"PGBATON_SEED={SEED}\n{said}\n{done.deadlocks}"
    assert done.history.claims
    tenant_of = {job.id: job.uid.split()[-1] for job in done.history.jobs}
    limited = [claim for claim in done.history.claims if claim.queue == "gate"]
    for claims in grouped(limited, lambda claim: tenant_of[claim.job]).values():
        assert most_at_once(done.history, claims) <= 3
        assert most_within(claims, 0.5) <= 8


@pytest.mark.proof
@pytest.mark.timeout(600)
def test_a_long_random_run_breaks_no_rule() -> None:
    check(120)
