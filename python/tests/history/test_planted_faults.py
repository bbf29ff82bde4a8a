"""Each planted fault is caught by its net, and no net catches anything in the sound functions."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import psycopg
import pytest
import scenarios
from catches import NoCatchError, caught
from checker import History, broken_rules
from controller import free_run, kept_history
from faults import FAULTS, Fault, sound_script
from fence_faults import FENCE_FAULTS, WORKER_FAULTS
from hypothesis import HealthCheck, Phase, settings
from machine import BusyWorkerMachine, Machine, run_machine
from sessions import Session

SCENARIOS = sorted({f.net for f in FAULTS} - {"machine", "free_run"})
MACHINES = {"machine": Machine, "machine of busy workers": BusyWorkerMachine}
CALLS_TO_CATCH = 20_000
# Enough for every fault to be met, and no time for making the failure short.
SEARCH = settings(
    max_examples=600,
    stateful_step_count=50,
    phases=[Phase.generate],
    derandomize=True,
    deadline=None,
    database=None,
    report_multiple_bugs=False,
    suppress_health_check=list(HealthCheck),
)


def install_script(dsn: str, script: str) -> None:
    with psycopg.connect(dsn) as conn:
        conn.execute(script.encode())


@contextmanager
def sessions_on(dsn: str) -> Iterator[Callable[[], Session]]:
    opened: list[Session] = []
    with psycopg.connect(dsn, autocommit=True) as observer:

        def open_one() -> Session:
            opened.append(Session(dsn, observer))
            return opened[-1]

        try:
            yield open_one
        finally:
            for session in opened:
                observer.execute("select pg_terminate_backend(%s)", [session.pid])
                session.close()


def play(scenario: str, dsn: str) -> None:
    with sessions_on(dsn) as open_session:
        getattr(scenarios, scenario)(open_session)


def search(machine: str, dsn: str) -> None:
    with psycopg.connect(dsn, autocommit=True) as conn:
        run_machine(conn, SEARCH, MACHINES[machine])


def history_of(script: str, seed: int, with_grants: bool) -> History:
    with TemporaryDirectory() as place:
        folder = Path(place)
        try:
            free_run(
                10,
                seed,
                with_crashes=False,
                with_grants=with_grants,
                keep=folder,
                install_into=lambda dsn: install_script(dsn, script),
            )
        except AssertionError:  # unsound tables are no catch, but the history may hold one
            if not (folder / "jobs.json").exists():
                raise
        return kept_history(folder)


def catch_by_checker(fault: Fault, script: str) -> None:
    """The search ends after a number of calls, since a busy machine makes few in each run."""
    seed = calls = 0
    while calls < CALLS_TO_CATCH:
        seed += 1
        history = history_of(script, seed, with_grants=fault.net == "free_run")
        broken = broken_rules(history)
        print(f"seed {seed} broke {list(broken)}")
        if "no_strange_error" in broken:
            raise NoCatchError(broken["no_strange_error"][0])
        if fault.rule in broken:
            return
        calls += len(history.calls)
    raise NoCatchError(f"no run broke {fault.rule}")


def catch(fault: Fault, make_database: Callable[[], str]) -> None:
    script = fault.planted(sound_script())
    if fault.net.startswith("free_run"):
        catch_by_checker(fault, script)
        return
    dsn = make_database()
    install_script(dsn, script)
    with caught(fault.sqlstate):
        (search if fault.net in MACHINES else play)(fault.net, dsn)


QUICK = (
    "the token of complete_job is not checked",
    "producers of a key do not wait for each other",
    "producers of a known key do not wait for each other",
    "an enqueue overtakes the waiting jobs of a key without a holder",
)


@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "fault",
    [
        pytest.param(f, id=f.name, marks=[] if f.name in QUICK else pytest.mark.proof)
        for f in (*FAULTS, *WORKER_FAULTS)
    ],
)
def test_a_planted_fault_is_caught(fault: Fault, make_database: Callable[[], str]) -> None:
    catch(fault, make_database)


def mistyped(function: str, net: str) -> Fault:
    change = ("declare", "declare v_typo integer := no_such_name;")
    return Fault("a typing error", function, (change,), net, rule="fenced")


@pytest.mark.proof
@pytest.mark.parametrize(
    ("function", "net"),
    [
        pytest.param("enqueue_job", "order_is_that_of_commits", id="raised"),
        pytest.param("_complete_one_job", "an_old_token_is_refused", id="compared with a refusal"),
        pytest.param("_recover", "a_job_that_kills_its_worker_fails", id="hidden by maintenance"),
        pytest.param("enqueue_job", "machine", id="in the model"),
    ],
)
def test_a_typing_error_is_no_catch(function: str, net: str, dsn: str, conn) -> None:
    no_catch = pytest.raises(NoCatchError, match="failed with 42703")
    with mistyped(function, net).planted_in(conn), no_catch, caught():
        (search if net in MACHINES else play)(net, dsn)


@pytest.mark.proof
@pytest.mark.timeout(300)
def test_a_typing_error_is_no_catch_in_a_random_run(make_database: Callable[[], str]) -> None:
    with pytest.raises(NoCatchError, match="failed with 42703"):
        catch(mistyped("enqueue_job", "free_run"), make_database)


def test_a_catch_needs_the_named_failure() -> None:
    with pytest.raises(NoCatchError, match="the test passed"), caught():
        pass
    for other in (KeyError("late"), AssertionError("early"), psycopg.errors.LockNotAvailable()):
        for error in (other, ExceptionGroup("", [AssertionError("late"), other])):
            with pytest.raises(NoCatchError, match="failed with"), caught("23505", match="late"):
                raise error


@pytest.mark.parametrize("scenario", SCENARIOS)
def test_each_scenario_passes_without_a_fault(scenario: str, dsn: str) -> None:
    play(scenario, dsn)


def test_planting_fails_if_the_text_is_missing() -> None:
    lost = Fault("lost", "_promote", (("limit 99", "limit 2"),), "machine")
    with pytest.raises(ValueError, match="lost: _promote has 0 times: limit 99"):
        lost.planted(sound_script())


def test_every_fault_can_be_planted() -> None:
    script = sound_script()
    assert len({f.planted(script) for f in FAULTS}) == len(FAULTS) >= 14
    assert len({f.planted(script) for f in FENCE_FAULTS} - {script}) == len(FENCE_FAULTS)
    assert len(WORKER_FAULTS) == 6
