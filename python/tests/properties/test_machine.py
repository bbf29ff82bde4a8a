"""Any sequence of calls against a small model of jobs: see machine.py."""

from __future__ import annotations

from typing import Any

import psycopg
import pytest
from hypothesis import settings
from machine import (
    PATHS_OF_A_WORKER,
    SHORT_CALLS,
    BusyWorkerMachine,
    IdleWorkerMachine,
    run_machine,
)
from sampling import IS_PROOF


@pytest.mark.timeout(1200)  # a failure is made as short as possible first, for five minutes at most
def test_random_calls_agree_with_the_model(shared: psycopg.Connection[Any]) -> None:
    how = settings(max_examples=400 if IS_PROOF else 20, stateful_step_count=50)
    assert run_machine(shared, how)["claim_job_batch"] > 0


@pytest.mark.timeout(1200)
def test_random_calls_of_busy_workers_agree_with_the_model(shared: psycopg.Connection[Any]) -> None:
    how = settings(max_examples=200 if IS_PROOF else 20, stateful_step_count=10)
    reached = run_machine(shared, how, BusyWorkerMachine)
    assert [path for path in PATHS_OF_A_WORKER if not reached[path]] == []


@pytest.mark.timeout(1200)
def test_random_calls_of_idle_workers_agree_with_the_model(shared: psycopg.Connection[Any]) -> None:
    how = settings(max_examples=200 if IS_PROOF else 20, stateful_step_count=10)
    reached = run_machine(shared, how, IdleWorkerMachine)
    assert [call for call in SHORT_CALLS if not reached[call]] == []
