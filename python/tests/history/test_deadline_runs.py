"""The model and the random runs draw deadlines, and both catch a planted late claim."""

import psycopg
import pytest
from catches import caught
from checker import broken_rules
from controller import free_run, kept_on_failure
from deadline_machine import DeadlineMachine
from faults import Fault, sound_script
from hypothesis import HealthCheck, Phase, settings
from machine import run_machine
from sampling import IS_PROOF, SEED

pytestmark = pytest.mark.timeout(600)

LATE_CLAIM = Fault(
    "a claim returns a late job",
    "_jobs_of_claim",
    (("k.expires_at > s.claimed_at", "true"),),
    "machine",
)
EXAMPLES = settings(
    max_examples=200 if IS_PROOF else 15,
    stateful_step_count=30,
    phases=[Phase.generate],
    derandomize=True,
    deadline=None,
    database=None,
    report_multiple_bugs=False,
    suppress_health_check=list(HealthCheck),
)


def test_random_calls_with_deadlines_agree_with_the_model(dsn):
    with psycopg.connect(dsn, autocommit=True) as conn:
        assert run_machine(conn, EXAMPLES, DeadlineMachine)["expired"] > 10
        with LATE_CLAIM.planted_in(conn), caught(match="a late claim"):
            run_machine(conn, EXAMPLES, DeadlineMachine)


@pytest.mark.parametrize("with_tenants", [True, False])
@pytest.mark.sample(1)
def test_a_random_run_with_deadlines_breaks_no_rule(with_tenants):
    how = {"with_tenants": with_tenants, "with_grants": with_tenants, "with_deadlines": True}
    with kept_on_failure(SEED) as folder:
        done = free_run(8, SEED, keep=folder, must_reach=("_expire_claimed",), **how)
        assert not broken_rules(done.history), done.deadlocks
        assert done.history.expiries


@pytest.mark.proof
def test_a_random_run_catches_a_late_claim():
    def install(dsn):
        with psycopg.connect(dsn) as conn:
            conn.execute(LATE_CLAIM.planted(sound_script()).encode())

    done = free_run(8, SEED, with_crashes=False, with_deadlines=True, install_into=install)
    assert "deadlines_hold" in broken_rules(done.history)
