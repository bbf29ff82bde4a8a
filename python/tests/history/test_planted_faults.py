"""Each planted fault is caught by its net, and no net catches anything in the sound functions."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

import psycopg
import pytest
import scenarios
from checker import broken_rules
from controller import free_run
from faults import FAULTS, Fault, sound_script
from fence_faults import FENCE_FAULTS, WORKER_FAULTS
from hypothesis import HealthCheck, Phase, settings
from machine import BusyWorkerMachine, Machine, run_machine
from sessions import Session

pytestmark = pytest.mark.slow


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


def is_caught_by_call(net: Callable[[str], None], dsn: str) -> bool:
    try:
        net(dsn)
    except (AssertionError, psycopg.Error, BaseExceptionGroup) as error:
        return not is_from_time_limit(error)
    return False


def is_from_time_limit(error: BaseException | None) -> bool:
    """Hypothesis reports the interruption by pytest's time limit as a failure of its own."""
    if error is None or isinstance(error, pytest.fail.Exception):
        return error is not None
    causes = (error.__context__, getattr(error, "exception", None))
    return any(map(is_from_time_limit, (*causes, *getattr(error, "exceptions", ()))))


def is_caught_by_checker(script: str, with_grants: bool) -> bool:
    """The search ends after a number of calls, since a busy machine makes few in each run."""
    seed = calls = 0
    while calls < CALLS_TO_CATCH:
        seed += 1
        try:
            done = free_run(
                10,
                seed,
                with_crashes=False,
                with_grants=with_grants,
                install_into=lambda dsn: install_script(dsn, script),
            )
        except AssertionError:
            return True  # the tables are not sound at the end
        if broken_rules(done.history):
            return True
        calls += len(done.history.calls)
    return False


def is_caught(fault: Fault, make_database: Callable[[], str]) -> bool:
    script = fault.planted(sound_script())
    if fault.net.startswith("free_run"):
        return is_caught_by_checker(script, with_grants=fault.net == "free_run")
    dsn = make_database()
    install_script(dsn, script)
    return is_caught_by_call(partial(search if fault.net in MACHINES else play, fault.net), dsn)


QUICK = (
    "the token of complete_job is not checked",
    "producers of a key do not wait for each other",
    "producers of a key do not wait for each other on the fast path",
    "the fast path of enqueue overtakes the waiting jobs of a key without a holder",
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
    assert is_caught(fault, make_database)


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
