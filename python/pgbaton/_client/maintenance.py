"""When to call run_maintenance again."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

MIN_PAUSE = 1.0
"""Seconds between two calls while work is left."""
CATCH_UP = 45.0
"""For how many seconds a program that runs maintenance only once continues unfinished steps."""


def seconds_to_next_call(done: Mapping[str, Any], took: float, usual: float) -> float:
    """Soon if the call left work, but a backlog keeps the server busy at most half of the time."""
    return min(usual, max(MIN_PAUSE, took)) if done.get("unfinished") else usual
