"""Polls with backoff, so that a waiting test leaves the CPU to what it waits for."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any


def poll(condition: Callable[[], Any], seconds: float, what: str = "") -> Any:
    """Returns the first true value of `condition`, or fails after `seconds`."""
    started = time.monotonic()
    while not (value := condition()):
        waited = time.monotonic() - started
        assert waited < seconds, f"still waiting after {seconds} s {what}"
        time.sleep(min(0.01 + waited / 5, 0.05))
    return value
