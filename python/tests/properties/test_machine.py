"""Any sequence of calls against a small model of jobs: see machine.py."""

from __future__ import annotations

from typing import Any

import psycopg
import pytest
from hypothesis import settings
from machine import run_machine
from sampling import IS_PROOF

pytestmark = pytest.mark.slow


@pytest.mark.timeout(1200)  # a failure is made as short as possible first, for five minutes at most
def test_random_calls_agree_with_the_model(shared: psycopg.Connection[Any]) -> None:
    how = settings(max_examples=400 if IS_PROOF else 20, stateful_step_count=50)
    assert run_machine(shared, how) > 0
