"""The delays of `Snooze` and `Retry`: durations, points in time, and the text of a Retry-After."""

from __future__ import annotations

import re
import reprlib
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from math import ceil
from typing import TypeAlias

from pgbaton._runtime import timing
from pgbaton._serde.arguments import Interval, check_duration, instant, interval, wrong_type

Delay: TypeAlias = timedelta | datetime | str

DAY = 86400
YEAR = 360 * DAY
"""As PostgreSQL compares intervals."""
LONGEST = 100 * YEAR
EARLIEST_UNIX_TIME = 10**9
"""A bare number from here on is a time after 2001, and not a wait of more than 31 years."""
PASSED_DELAY = timedelta(seconds=timing.PASSED_DELAY)
FORMS = "a timedelta, an aware datetime, a Retry-After header, or text as '90 seconds'"

UNITS = {
    name: seconds
    for seconds, names in {
        1e-6: "us usec usecs usecond useconds microsecon",
        1e-3: "ms msec msecs msecond mseconds millisecon",
        1: "s sec secs second seconds",
        60: "m min mins minute minutes",
        3600: "h hr hrs hour hours",
        DAY: "d day days",
        7 * DAY: "w week weeks",
        30 * DAY: "mon mons month months",
        YEAR: "y yr yrs year years",
        10 * YEAR: "dec decs decade decades",
        100 * YEAR: "c cent century centuries",
        1000 * YEAR: "mil mils millennia millennium",
    }.items()
    for name in names.split()
}
"""Seconds by the first ten letters of a unit, which are all that PostgreSQL reads."""
NUMBER = r"(?:\d+(?:\.\d*)?|\.\d+)"
PART = re.compile(
    rf"[\s,@]*(?P<sign>[+-]?)\s*(?:(?P<clock>\d+:(?:\d+:)?{NUMBER})|(?P<months>\d+-\d+)"
    rf"|(?P<number>{NUMBER})\s*(?P<unit>[a-z]*))(?![.:-])[\s,]*",
    re.ASCII,
)
ISO_FORMS = (
    re.compile("P{0}Y)?{0}M)?{0}W)?{0}D)?(?:T{0}H)?{0}M)?{0}S)?)?".format(f"(?:(-?{NUMBER})")),
    re.compile(r"P(\d{4})-?(\d\d)-?()(\d\d)(?:T(\d\d):?(\d\d):?(\d\d(?:\.\d+)?))?"),
)
ISO_UNITS = (YEAR, 30 * DAY, 7 * DAY, DAY, 3600, 60, 1)


def seconds_of(delay: Delay) -> float:
    """How long it is from now; negative if it has passed.

    Raises:
        TypeError, ValueError: it is no delay, or longer than the server accepts.
    """
    found = _parsed(delay)
    if isinstance(found, datetime):
        found = (found - datetime.now(UTC)).total_seconds()
    if not found <= LONGEST:
        raise ValueError(f"the delay {delay!s:.100} is too long: pass at most 100 years")
    return found


def snooze_interval(delay: Delay) -> Interval | None:
    """What to send for a Snooze; None if it is so short that the worker would spin."""
    return None if seconds_of(delay) < timing.SHORTEST_SNOOZE else _interval(delay)


def retry_interval(delay: Delay) -> Interval:
    """What to send for a Retry. Zero means at once, since attempts bound the repetitions."""
    return PASSED_DELAY if seconds_of(delay) < 0 else _interval(delay)


def _interval(delay: Delay) -> Interval:
    """A duration stays as it is: only the server knows how long a month will be."""
    if not isinstance(delay, datetime) and not isinstance(_parsed(delay), datetime):
        return delay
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
    interval(delay)  # raises if it is ambiguous
    for parse in (_unix_time, _iso_duration, _duration, _http_date, _iso_instant):
        with suppress(ValueError, LookupError, OverflowError, OSError):
            return parse(delay)
    raise ValueError(f"{reprlib.repr(delay)} is not a delay: pass {FORMS}")


def _unix_time(text: str) -> datetime:
    """Some servers send one as their Retry-After."""
    if not re.fullmatch(NUMBER, text.strip()) or float(text) < EARLIEST_UNIX_TIME:
        raise ValueError(text)
    return datetime.fromtimestamp(float(text), UTC)


def _duration(text: str) -> float:
    """The seconds of an interval in PostgreSQL's own syntax, which includes a bare number."""
    text, ago, rest = text.lower().partition("ago")
    amounts: dict[float, float] = {}
    position = 0
    while part := PART.match(text, position):
        position = part.end()
        if part["clock"]:
            fields = [float(field) for field in part["clock"].split(":")]
            if len(fields) == 2:  # with a fraction they are minutes and seconds
                fields.insert(0 if "." in part["clock"] else 2, 0)
            if fields[1] >= 60 or fields[2] >= 61:
                raise ValueError(text)
            unit, amount = UNITS["s"], fields[0] * 3600 + fields[1] * 60 + fields[2]
        elif part["months"]:
            years, months = map(float, part["months"].split("-"))
            if months >= 12:
                raise ValueError(text)
            unit, amount = UNITS["mon"], years * 12 + months
        else:
            is_before_time = re.match(r"[+-]?[\d.]+\s*[:h]", text[position:])
            unit = UNITS[part["unit"][:10] or ("d" if is_before_time else "s")]
            amount = float(part["number"])
        if unit in amounts:
            raise ValueError(text)
        amounts[unit] = -amount if part["sign"] == "-" else amount
    if not amounts or position < len(text) or rest.strip():
        raise ValueError(text)
    return sum(unit * amount for unit, amount in amounts.items()) * (-1 if ago else 1)


def _iso_duration(text: str) -> float:
    for form in ISO_FORMS:
        if (found := form.fullmatch(text)) and any(found.groups()):
            return sum(float(n or 0) * u for n, u in zip(found.groups(), ISO_UNITS, strict=True))
    raise ValueError(text)


def _http_date(text: str) -> datetime:
    """One without a zone is in UTC, as HTTP prescribes."""
    found = parsedate_to_datetime(text)
    return found if found.tzinfo else found.replace(tzinfo=UTC)


def _iso_instant(text: str) -> datetime:
    found = datetime.fromisoformat(text)
    instant(found)  # raises if it is naive
    return found
