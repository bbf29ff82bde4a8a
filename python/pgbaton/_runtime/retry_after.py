"""A receiver's Retry-After header, which may say anything."""

from __future__ import annotations

import logging
import re
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from functools import lru_cache
from math import ceil

from pgbaton._runtime import timing
from pgbaton._runtime.delays import EARLIEST_UNIX_TIME, LONGEST, NUMBER, seconds_of, seconds_until
from pgbaton._serde.arguments import argument, check_duration, required, wrong_type
from pgbaton._util.safe_log import SafeLog
from pgbaton._util.text import quoted

log = SafeLog(logging.getLogger("pgbaton.worker"))

MAX_LENGTH = 1000
WEEKDAY = re.compile(r"\b(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,", re.IGNORECASE)
"""The comma of a date, which does not separate two values."""


class RetryAfter:
    """A Retry-After header as the delay of a `Retry` or `Snooze`. No text makes it raise.

    It means "not before": a `Retry` waits at least for its usual delay, and a `Snooze` at least for
    a second. A value that is missing, unreadable or above the maximum is logged as a warning.

    Args:
        header (str | bytes | float | Sequence[str] | None): seconds, a date, or a Unix time in
            seconds or milliseconds. Of several values, the latest counts.
        default (timedelta): the wait if it is missing or unreadable. Default: the usual delay for a
            `Retry`, and 30 seconds for a `Snooze`.
        maximum (timedelta): the longest wait that it can ask for; default an hour.

    Attributes:
        delay (timedelta): the wait that it asks for, up to the maximum; otherwise `default`.

    Raises:
        TypeError: an argument is of another type.
        ValueError: `default` or `maximum` is negative, or longer than 100 years.
    """

    def __init__(
        self,
        header: str | bytes | float | Sequence[str] | None,
        *,
        default: timedelta | None = None,
        maximum: timedelta = timedelta(hours=1),
    ) -> None:
        _check_bound("maximum", maximum)
        if default is not None:
            _check_bound("default", default)
        self._maximum = maximum
        self.delay = None if default is None else min(default, maximum)
        text = _text_of(header)
        if (seconds := _latest(text)) is None:
            problem = "missing" if header is None else f"unreadable ({quoted(text)})"
            _warn(problem, "the default delay")
        elif seconds > maximum.total_seconds():
            _warn(f"too far ahead ({quoted(text)})", f"the maximum of {maximum}")
            self.delay = maximum
        else:  # rounded, so that the server can treat the jobs of a list together
            self.delay = min(timedelta(seconds=ceil(max(0, seconds))), maximum)

    def __repr__(self) -> str:
        return f"RetryAfter({None if self.delay is None else self.delay.total_seconds()})"


def snooze_delay(header: RetryAfter) -> timedelta:
    """No attempt bounds the repetitions of a Snooze, so it never returns at once."""
    wait = timedelta(seconds=timing.DEFAULT_RETRY_AFTER) if header.delay is None else header.delay
    return min(max(wait, timedelta(seconds=timing.SHORTEST_RETRY_AFTER)), header._maximum)


def _check_bound(name: str, value: timedelta) -> None:
    with argument(name):
        check_duration(required(value, "a duration", "a timedelta"))
    if not 0 <= value.total_seconds() <= LONGEST:
        raise ValueError(f"{name} is {value}: pass a duration from 0 to 100 years")


def _text_of(header: object) -> str:
    if isinstance(header, list | tuple):
        return ",".join(map(_text_of, header))
    if isinstance(header, bytes):
        return header.decode("latin-1")
    if isinstance(header, bool) or not isinstance(header, str | int | float | None):
        raise wrong_type(header, "a header", 'its value, as response.headers.get("Retry-After")')
    return "" if header is None else str(header)


def _latest(text: str) -> float | None:
    """Seconds from now; None if no value is readable."""
    found = []
    for value in WEEKDAY.sub("", text[:MAX_LENGTH]).split(","):
        with suppress(ValueError):
            found.append(_seconds(value.strip()))
    return max(found, default=None)


def _seconds(value: str) -> float:
    if not re.fullmatch(NUMBER, value):
        return seconds_of(value, most=float("inf"))
    if (number := float(value)) < EARLIEST_UNIX_TIME:
        return number
    return seconds_until(number if number < 1000 * EARLIEST_UNIX_TIME else number / 1000)


def _warn(problem: str, instead: str) -> None:
    _warn_once(problem, instead, time.monotonic() // timing.RETRY_AFTER_LOG_INTERVAL)


@lru_cache
def _warn_once(problem: str, instead: str, period: float) -> None:
    extra = {"pgbaton_event": "retry after"}
    log.warning("a Retry-After header is %s: using %s", problem, instead, extra=extra)
