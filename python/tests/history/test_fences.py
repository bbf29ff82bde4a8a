"""No call acts under a wrong lease token, and these tests notice if any one check is removed."""

import fences
import pytest
from catches import caught
from fence_faults import FENCE_FAULTS

STORIES = sorted({f.net for f in FENCE_FAULTS if f.net.partition(" / ")[0] not in fences.SHAPES})
# Only the statement timeout ends these.
ENDLESS = ("_detach_or_retry",)


def play(case, db, open_session, clock):
    match case.split(" / "):
        case ["lapsed reservation"]:
            fences.check_lapsed_reservation(db, clock)
        case ["key stays", call]:
            fences.check_key_stays_with_its_batch(db, call)
        case ["claim during the wait", call]:
            fences.check_claim_during_the_wait(db, open_session(), clock, call)
        case _:
            shape, call = case.split(" / ")
            fences.check_fence(db, clock, shape, [call])


@pytest.mark.parametrize("shape", fences.SHAPES)
def test_no_call_acts_under_a_wrong_token(shape, db, clock):
    fences.check_fence(db, clock, shape, fences.CALLS)


@pytest.mark.parametrize("shape", fences.SHAPES)
def test_no_call_takes_a_null_for_its_required_token(shape, db, clock):
    fences.check_missing_token(db, clock, shape)


@pytest.mark.parametrize("case", STORIES)
def test_a_lease_keeps_its_jobs(case, db, open_session, clock):
    play(case, db, open_session, clock)


def test_every_public_function_with_a_token_is_called(db):
    functions = db.rows(
        "select proname::text from pg_proc where pronamespace = 'pgbaton'::regnamespace"
        " and proname !~ '^_' and 'lease_token' = any (proargnames[1:pronargs])"
    )
    assert functions
    assert {name for (name,) in functions} <= set(fences.CALLS)


@pytest.mark.parametrize(
    "fault",
    [
        pytest.param(f, id=f.name, marks=pytest.mark.proof if f.function in ENDLESS else [])
        for f in FENCE_FAULTS
    ],
)
def test_a_fault_in_a_fence_is_caught(fault, db, open_session, clock):
    with fault.planted_in(db.conn), caught(fault.sqlstate):
        play(fault.net, db, open_session, clock)
