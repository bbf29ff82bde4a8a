"""The delays of `Snooze` and `Retry`: durations, points in time, and the text of a Retry-After."""

from __future__ import annotations

import re
import reprlib
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from math import ceil

from pgbaton._runtime import timing
from pgbaton._serde.arguments import Interval, check_duration, instant, interval, wrong_type

type Delay = timedelta | datetime | str

DAY = 86400
YEAR = 360 * DAY
"""As PostgreSQL compares intervals."""
LONGEST = 100 * YEAR
EARLIEST_UNIX_TIME = 10**9
"""A bare number from here on is a time after 2001, and not a wait of more than 31 years."""
PASSED_DELAY = timedelta(seconds=timing.PASSED_DELAY)
SHORTEST_SNOOZE = timedelta(seconds=timing.SHORTEST_SNOOZE)
FORMS = "a timedelta, an aware datetime, RetryAfter(header), or text as '90 seconds'"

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
FIELD = re.compile(
    r"(?P<word>[a-z]++)(?![./-])|(?:(?P<sign>[+-])\s*)?(?:(?P<clock>\d+:[\d:.]*)"
    r"|(?P<months>\d+-(?:\d++(?!-)|(?![\da-z-])))|(?P<number>\d+\.?\d*|\.\d*))"
    r"|(?P<stray>[a-z+-]|[^\s!-~])",
    re.ASCII,
)
"""A field of an interval. PostgreSQL skips the spaces and punctuation between them."""
CLOCK = re.compile(r"(\d+):(\d*)(?::(\d*))?(\.\d*)?")
ISO_NUMBER = rf"(-?{NUMBER}(?:[eE][+-]?\d+)?)"
ISO_DATE = {"Y": YEAR, "M": 30 * DAY, "D": DAY, "W": 7 * DAY}
ISO_TIME = {"H": 3600, "M": 60, "S": 1}


def seconds_of(delay: Delay, most: float = LONGEST) -> float:
    """How long it is from now; negative if it has passed.

    Raises:
        TypeError, ValueError: it is no delay, or longer than the server accepts.
    """
    found = _parsed(delay)
    if isinstance(found, datetime):
        found = (found - datetime.now(UTC)).total_seconds()
    if not found <= most:
        raise ValueError(f"the delay {delay!s:.100} is too long: pass at most 100 years")
    return found


def seconds_until(unix_time: float) -> float:
    """Also for a time that is beyond the range of a datetime."""
    return unix_time - datetime.now(UTC).timestamp()


def snooze_interval(delay: Delay) -> Interval | None:
    """What to send for a Snooze; None if it is so short that the worker would spin."""
    return None if seconds_of(delay) < timing.SHORTEST_SNOOZE else _interval(delay)


def is_own_duration(delay: Delay) -> bool:
    """Whether the handler chose the wait: it has not passed, and is no form of a Retry-After."""
    if isinstance(delay, str) and re.fullmatch(NUMBER, delay.strip()):
        return False
    found = _parsed(delay)
    return not isinstance(found, datetime) and found >= 0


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
    """The seconds of an interval in PostgreSQL's own syntax, which includes a bare number.

    It is read from the right, as the server does. The server refuses some odd texts that pass here.
    """
    amounts: dict[float, float] = {}
    unit, direction = UNITS["s"], 1
    for field in reversed(list(FIELD.finditer(text.lower()))):
        if field["stray"]:
            raise ValueError(text)
        if field["word"] == "ago":
            direction = -1
            continue
        if field["word"]:
            unit = UNITS[field["word"][:10]]
            continue
        if field["clock"]:
            unit, amount = UNITS["s"], _clock(field["clock"])
        elif field["months"]:
            years, months = (float(part or 0) for part in field["months"].split("-"))
            if months >= 12:
                raise ValueError(text)
            unit, amount = UNITS["mon"], years * 12 + months
        else:
            amount = float("0" + field["number"])
        if unit in amounts:
            raise ValueError(text)
        amounts[unit] = -amount if field["sign"] == "-" else amount
        if field["clock"] or unit == UNITS["h"]:  # a bare number before a time is days
            unit = UNITS["d"]
    if not amounts:
        raise ValueError(text)
    return direction * sum(unit * amount for unit, amount in amounts.items())


def _clock(text: str) -> float:
    if (found := CLOCK.fullmatch(text)) is None:
        raise ValueError(text)
    hours, minutes, seconds, fraction = (float("0" + part) for part in found.groups(""))
    if found[3] is None and found[4]:  # two fields with a fraction are minutes and seconds
        hours, minutes, seconds = 0, hours, minutes
    if minutes >= 60 or seconds > 60:
        raise ValueError(text)
    return hours * 3600 + minutes * 60 + seconds + fraction


def _iso_duration(text: str) -> float:
    if not text.startswith("P") or text == "P":
        raise ValueError(text)
    date, *times = text[1:].split("T")
    seconds = _iso_part(date, ISO_DATE, r"(\d{4})(\d\d)(\d\d)(?:\.\d*)?", "-")
    return seconds + sum(
        _iso_part(t, ISO_TIME, r"(\d\d)(\d\d)(\d\d)(?:\.\d*)?", ":") for t in times
    )


def _iso_part(text: str, units: dict[str, int], compact: str, separator: str) -> float:
    """A date or a time: numbers with their letters, or up to three fields in order."""
    lettered = f"{ISO_NUMBER}([{''.join(units)}])"
    if re.fullmatch(f"(?:{lettered})*", text):
        return sum(float(number) * units[letter] for number, letter in re.findall(lettered, text))
    further = f"(?:{separator}{ISO_NUMBER})?"
    if found := re.fullmatch(compact, text) or re.fullmatch(ISO_NUMBER + 2 * further, text):
        fields = zip(found.groups("0"), units.values(), strict=False)
        return sum(float(number) * unit for number, unit in fields)
    raise ValueError(text)


def _http_date(text: str) -> datetime:
    """One without a zone is in UTC, as HTTP prescribes."""
    found = parsedate_to_datetime(text)
    return found if found.tzinfo else found.replace(tzinfo=UTC)


def _iso_instant(text: str) -> datetime:
    found = datetime.fromisoformat(text)
    instant(found)  # raises if it is naive
    return found
