"""The delays of `Snooze` and `Retry`: durations, points in time, and the text of a Retry-After."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from math import ceil

from pgbaton._runtime import timing
from pgbaton._serde.arguments import check_duration, instant, wrong_type
from pgbaton._util.text import quoted

type Delay = timedelta | datetime | str

DAY = 86400
LONGEST = 100 * 360 * DAY
"""100 years, as PostgreSQL compares intervals."""
EARLIEST_UNIX_TIME = 10**9
"""A bare number from here on is a time after 2001, and not a wait of more than 31 years."""
PASSED_DELAY = timedelta(seconds=timing.PASSED_DELAY)
SHORTEST_SNOOZE = timedelta(seconds=timing.SHORTEST_SNOOZE)
FORMS = "a timedelta, an aware datetime, RetryAfter(header), or text as '90 seconds'"

UNITS = {
    name: seconds
    for seconds, names in {
        1e-3: "ms millisecond milliseconds",
        1: "s sec secs second seconds",
        60: "m min mins minute minutes",
        3600: "h hr hrs hour hours",
        DAY: "d day days",
        7 * DAY: "w week weeks",
    }.items()
    for name in names.split()
}
NUMBER = r"(?:\d++(?:\.\d*+)?|\.\d++)"
AMOUNT = re.compile(rf"\s*+(-?{NUMBER})\s*+([a-z]++)\s*+")


def seconds_of(delay: Delay, most: float = LONGEST) -> float:
    """How long it is from now; negative if it has passed.

    Raises:
        TypeError, ValueError: it is no delay, or longer than the server accepts.
    """
    found = _parsed(delay)
    if isinstance(found, datetime):
        found = (found - datetime.now(UTC)).total_seconds()
    if not found <= most:
        raise ValueError("the delay is too long: pass at most 100 years")
    return found


def seconds_until(unix_time: float) -> float:
    """Also for a time that is beyond the range of a datetime."""
    return unix_time - datetime.now(UTC).timestamp()


def snooze_interval(delay: Delay) -> timedelta | None:
    """What to send for a Snooze; None if it is so short that the worker would spin."""
    return None if seconds_of(delay) < timing.SHORTEST_SNOOZE else _interval(delay)


def is_own_duration(delay: Delay) -> bool:
    """Whether the handler chose the wait: it has not passed, and is no form of a Retry-After."""
    if isinstance(delay, str) and re.fullmatch(NUMBER, delay.strip()):
        return False
    found = _parsed(delay)
    return not isinstance(found, datetime) and found >= 0


def retry_interval(delay: Delay) -> timedelta:
    """What to send for a Retry. Zero means at once, since attempts bound the repetitions."""
    return PASSED_DELAY if seconds_of(delay) < 0 else _interval(delay)


def _interval(delay: Delay) -> timedelta:
    if isinstance(delay, timedelta):
        return delay
    if not isinstance(found := _parsed(delay), datetime):
        return timedelta(seconds=found)
    # Rounded, so that the server can treat the jobs of a list together.
    return timedelta(seconds=max(1, ceil(seconds_of(delay) * 10)) / 10)


def _parsed(delay: Delay) -> float | datetime:
    """Seconds, or an aware datetime."""
    if isinstance(delay, timedelta):
        return delay.total_seconds()
    if isinstance(delay, datetime):
        instant(delay)  # raises if it is naive
        return delay
    if not isinstance(delay, str):
        if type(delay) in (int, float) and abs(delay) < EARLIEST_UNIX_TIME:
            check_duration(delay)  # says how to write it
        raise wrong_type(delay, "a delay", FORMS)
    for parse in (_number, _duration, _http_date, _iso_instant):
        with suppress(ValueError, LookupError, OverflowError, OSError):
            return parse(delay)
    raise ValueError(f"{quoted(delay)} is not a delay: pass {FORMS}")


def _number(text: str) -> float | datetime:
    """As in a Retry-After: seconds, or the Unix time that some servers send."""
    if not re.fullmatch(f"-?{NUMBER}", text.strip()):
        raise ValueError
    number = float(text)
    return number if number < EARLIEST_UNIX_TIME else datetime.fromtimestamp(number, UTC)


def _duration(text: str) -> float:
    """Numbers with their units, such as "1h 30min"."""
    if not re.fullmatch(f"(?:{AMOUNT.pattern})+", text):
        raise ValueError
    return sum(float(number) * UNITS[unit] for number, unit in AMOUNT.findall(text))


def _http_date(text: str) -> datetime:
    """One without a zone is in UTC, as HTTP prescribes."""
    found = parsedate_to_datetime(text)
    return found if found.tzinfo else found.replace(tzinfo=UTC)


def _iso_instant(text: str) -> datetime:
    found = datetime.fromisoformat(text)
    instant(found)  # raises if it is naive
    return found
