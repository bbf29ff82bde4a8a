"""Python values as arguments of SQL functions.

Every argument travels as text without a type: a pgbaton function has one signature, so the server
knows what to read it as. Only lists of JSON values go in binary form: in the text of an array
every quote of theirs would be escaped. A value that PostgreSQL cannot hold is refused here, before
anything is sent: a statement that fails in the middle would break the caller's transaction.
"""

from __future__ import annotations

import json
import operator
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime, timedelta
from enum import Enum
from typing import Any, Final, TypedDict
from uuid import UUID

from pgbaton._serde.json_text import JsonText, write
from pgbaton._util.text import quoted
from pgbaton.models import _tenants

# Public, so no type statements: programs may inspect them at run time.
Json = Any
Interval = timedelta | str
Name = str | int | UUID
"""A key, a tenant or a deduplication id. An integer or a UUID stands for its text."""


class JsonList(list["str | None"]):
    """JSON texts that travel as one jsonb[]."""


type Argument = str | JsonList | None


class Default(Enum):
    """Type of `DEFAULT`."""

    DEFAULT = "DEFAULT"

    def __repr__(self) -> str:
        return self.value


DEFAULT: Final = Default.DEFAULT
"""Stands for an argument that is left out where None is a value of its own."""


class SharedOptions(TypedDict, total=False):
    """The job options that `enqueue_job` and both task decorators take in the same form.

    A new option belongs here.
    """

    delay: Interval | None
    retry_delay: Interval | None
    retry_backoff: bool | None
    backoff_schedule: Iterable[Interval] | None
    keys_if_undelivered: Iterable[Iterable[str]] | None
    on_failed: str
    debounce: Interval | None
    max_wait: Interval | None


class OptionsWithoutHeaders(SharedOptions, total=False):
    """Adds those that have another form in Django. Tasks have their own form of `headers`."""

    priority: int
    singleton_key: Name | None
    tags: Iterable[str]
    run_at: datetime | None
    max_attempts: int | None
    dedup_id: Name | None
    on_duplicate: str
    after: Iterable[int]
    expires_at: datetime | None
    expires_in: Interval | None


class JobOptions(OptionsWithoutHeaders, total=False):
    """The job options of `enqueue_job`. Omitted ones take the server's defaults."""

    headers: Mapping[str, str] | None


class SingleJob(JobOptions, total=False):
    """The arguments of `enqueue_job` other than the queue."""

    payload: Json
    job_type: str
    tenant: Name | None


class NewJob(SingleJob, total=False):
    """One job of `enqueue_jobs`; the keys mean what the parameters of `enqueue_job` mean."""

    after_ordinals: Iterable[int]
    """Positions, from 1, of earlier jobs in the same call that this job also waits for."""


class JobSearch(TypedDict, total=False):
    """The filter of `find_jobs` and `act_on_jobs`. A job must match all given keys."""

    ids: Iterable[int]
    queue: str
    states: Iterable[str]
    """Any of these: the states of JobState (failed is a dead letter), given_up and expired."""
    job_type: str
    tags: Iterable[str]
    """All of them."""
    singleton_key: Name
    worker_id: str
    """The worker that claimed it last."""
    error: str
    """Part of the last error, ignoring case."""
    cause: str
    """A cause from `failure_causes`."""
    text: str
    """Part of the key, type, last error or payload, ignoring case."""
    holds_key: bool
    min_attempts: int
    """It has had at least this many attempts."""
    lost_lease: bool
    """One of its attempts was taken from its worker."""
    payload: Json
    """JSON that the payload contains, in the sense of jsonb's @>."""
    fields: Mapping[str, str]
    """Texts by dotted path in the payload: {"order.id": "17"} matches the text and the number."""
    created_after: datetime
    created_before: datetime
    ended_after: datetime
    """A dead letter ended when it failed."""
    ended_before: datetime
    extra_attempts: int
    """Not a condition: attempts that the action retry grants to each; default 1."""


class JobFilter(TypedDict, total=False):
    """The filter of `retry_jobs`. A failed job must match all given keys."""

    job_type: str
    tags: Iterable[str]
    """All of them."""
    singleton_key: Name
    error: str
    """Part of the last error."""
    failed_after: datetime
    failed_before: datetime
    payload: Json
    """JSON that the payload contains, in the sense of jsonb's @>."""
    extra_attempts: int
    """Not a condition: attempts to grant to each beyond its limit; default 1."""


@contextmanager
def argument(name: str) -> Iterator[None]:
    """Adds the argument's name to an error raised in this block."""
    try:
        yield
    except TypeError as error:
        raise TypeError(f"{name}: {error}") from None
    except ValueError as error:
        raise ValueError(f"{name}: {error}") from None


def text(value: str | None) -> str | None:
    if value is None:
        return None
    if not isinstance(value, str):
        raise wrong_type(value, "a string", "a str")
    # psycopg would ask an enum's own dumper.
    return _storable(str.__str__(value))


def integer(value: int | None) -> str | None:
    if value is None:
        return None
    try:
        return format(operator.index(value), "d")
    except TypeError:
        raise wrong_type(value, "an integer", "an int") from None


def wrong_type(value: object, wanted: str, way: str) -> TypeError:
    return TypeError(f"{quoted(value)} is not {wanted}: pass {way}")


def required(value: Any, wanted: str, way: str) -> Any:
    """The value, which must not be None."""
    if value is None:
        raise wrong_type(value, wanted, way)
    return value


def required_text(value: Any) -> str:
    """A required string."""
    return str(text(required(value, "a string", "a str")))


def check_function(value: object, way: str) -> None:
    """Raises TypeError unless it can be called."""
    if not callable(value):
        raise wrong_type(value, "a function", way)


def check_duration(value: object, other_way: str = "") -> None:
    """Raises TypeError unless it is a timedelta or None."""
    if value is None or isinstance(value, timedelta):
        return
    is_number = isinstance(value, int | float)
    way = f"timedelta(seconds={value!r})" if is_number else "a timedelta"
    raise wrong_type(value, "a duration", way + (other_way and f" or {other_way}"))


def check_boolean(value: object) -> None:
    """Raises TypeError unless it is a boolean; None is rejected too."""
    if value is None:
        raise wrong_type(value, "a boolean", "True or False")
    boolean(value)  # type: ignore[arg-type]


def boolean(value: bool | None) -> Argument:
    if value is None:
        return None
    if value not in (True, False):  # NumPy's booleans compare equal to these
        raise wrong_type(value, "a boolean", "True or False")
    return str(bool(value))


def instant(value: datetime | None) -> Argument:
    if value is None:
        return None
    if not isinstance(value, datetime):
        raise wrong_type(value, "an instant", "an aware datetime, as datetime.now(UTC) is")
    if value.utcoffset() is None:
        raise ValueError("the datetime has no time zone: pass an aware datetime")
    return value.isoformat()


# PostgreSQL reads "14" as seconds, "1h30" as an hour and 30 seconds, "10 000 hours" as ten days,
# "1:30" as 90 minutes and "3M" as three minutes.
_CLOCK = re.compile(r"\d++:\d\d:\d\d(\.\d+)?(?![\d:.])|\A\s*[+-]?0+\s*\Z")
_AMBIGUOUS = re.compile(r"[\d.](?![\d.]|\s*[a-zA-Z])|\A\s*,|\A[^P]*\d\s*M\b")
MAX_DURATION_LENGTH = 100


def interval(value: Interval | None) -> str | None:
    """A timedelta in seconds, since a day of an interval has 23 or 25 hours twice a year.

    In text, each number needs a unit, except for zero and a time such as 01:30:00.
    """
    if isinstance(value, str) and (
        len(value) > MAX_DURATION_LENGTH or _AMBIGUOUS.search(_CLOCK.sub("", value))
    ):
        raise ValueError(
            f"the duration {quoted(value)} is ambiguous: give each number a unit,"
            " as in '14 days', '1.5h' or '1h 30min'"
        )
    if value is None or isinstance(value, str):
        return text(value)
    check_duration(value, "text as '90 seconds'")
    microseconds = value // timedelta(microseconds=1)
    seconds, rest = divmod(abs(microseconds), 1_000_000)
    return f"{'-' if microseconds < 0 else ''}{seconds}.{rest:06d} seconds"


_ENCODER = json.JSONEncoder(allow_nan=False, ensure_ascii=False, separators=(",", ":"))
_NUL = re.compile(r"(?<!\\)(?:\\\\)*\\u0000")


def json_value(value: Json | Default) -> str | None:
    """JSON text; None is the JSON null."""
    if value is DEFAULT:
        return None
    try:
        dumped = value if isinstance(value, JsonText) else _ENCODER.encode(value)
    except ValueError as error:  # NaN, Infinity, or a circular reference
        raise ValueError(f"not a JSON value: {error}") from error
    except TypeError as error:  # a type that JSON lacks
        raise TypeError(f"{error}: convert it, or pass encode=Codec().encode") from error
    if "\\u0000" in dumped and _NUL.search(dumped):
        raise ValueError("a string in a JSON value holds a NUL character, which jsonb cannot store")
    return _storable(str(dumped))


def header_texts(values: Mapping[str, str] | None) -> Argument:
    return None if values is None else json_value(_headers(values))


def result_value(value: Json) -> str | None:
    """JSON text; None is no result."""
    return None if value is None else json_value(value)


def texts(values: Iterable[str | None] | None) -> Argument:
    return None if values is None else array(map(text, checked_iterable(values)))


def id_as_text(value: Any) -> Any:
    """The text of an integer or a UUID; any other value as it is."""
    return str(value) if isinstance(value, int | UUID) and not isinstance(value, bool) else value


def name_text(value: Name | None) -> str | None:
    given = value if isinstance(value, str) else id_as_text(value)
    if given is not None and not isinstance(given, str):
        raise wrong_type(value, "a string", "a str, an int or a UUID")
    return text(given)


def name_texts(values: Iterable[Name | None] | None) -> Argument:
    return None if values is None else array(map(name_text, checked_iterable(values)))


def with_tenant(tags: Iterable[str] | None, tenant: Name | None) -> Iterable[str] | None:
    """The tags, and the one that stands for the tenant if there is one."""
    if tenant is None:
        return tags
    given = [] if tags is None else list(checked_iterable(tags))
    with argument("tenant"):
        own = _tenants.tag_of(str(name_text(tenant)))
        for tag in given:
            if isinstance(tag, str) and tag.startswith(_tenants.PREFIX) and tag != own:
                raise ValueError(f"it contradicts the tag {quoted(tag)}: pass only one")
    return [*given, own]


def integers(values: Iterable[int] | None) -> Argument:
    if type(values) is list and set(map(type, values)) == {int}:  # the same, ten times as fast
        return f"{{{str(values)[1:-1]}}}"
    return None if values is None else array(map(integer, checked_ids(values)))


def intervals(values: Iterable[Interval] | None) -> Argument:
    return None if values is None else array(map(interval, checked_iterable(values)))


def json_values(values: Iterable[Json] | None) -> Argument:
    return None if values is None else JsonList(map(json_value, checked_iterable(values)))


def result_values(values: Iterable[Json] | None) -> Argument:
    return None if values is None else JsonList(map(result_value, checked_iterable(values)))


def key_paths(values: Iterable[Iterable[str]] | None) -> Argument:
    return None if values is None else json_value(_paths(values))


def job_list(values: Iterable[NewJob] | None) -> Argument:
    if values is None:
        return None
    jobs = [_numbered(number, value) for number, value in enumerate(checked_iterable(values), 1)]
    has_text = any(isinstance(job.get("payload"), JsonText) for job in jobs)
    return json_value(JsonText(write(jobs)) if has_text else jobs)


def job_filter(value: JobFilter | JobSearch | None) -> Argument:
    if value is None:
        return None
    wanted = _converted(value, _IN_AN_OBJECT)
    is_text = isinstance(wanted.get("payload"), JsonText)
    return json_value(JsonText(write(wanted)) if is_text else wanted)


def _converted(
    value: NewJob | JobFilter | JobSearch, converters: Mapping[str, Any]
) -> dict[str, Any]:
    if not isinstance(value, Mapping):
        raise wrong_type(value, "an object", "a dict")
    found = {}
    for key, part in value.items():
        try:
            found[key] = converters.get(key, _unchanged)(part)
        except TypeError as error:
            raise TypeError(f"{key}: {error}") from None
        except ValueError as error:
            raise ValueError(f"{key}: {error}") from None
    return found


def _numbered(number: int, job: NewJob) -> dict[str, Any]:
    try:
        found = _converted(job, _IN_A_JOB)
        if (tenant := found.pop("tenant", None)) is not None:
            found["tags"] = with_tenant(found.get("tags"), tenant)
        return found
    except TypeError as error:
        raise TypeError(f"job {number}: {error}") from None
    except ValueError as error:
        raise ValueError(f"job {number}: {error}") from None


def _unchanged(value: Any) -> Any:
    return value


def _headers(values: Mapping[str, str] | None) -> dict[str, str] | None:
    if values is None:
        return None
    try:
        return dict(values)
    except TypeError, ValueError:
        raise wrong_type(values, "an object", "a dict of strings") from None


def _list_of(convert: Any) -> Any:
    return lambda values: None if values is None else [convert(v) for v in checked_iterable(values)]


def _number(value: int | None) -> int | None:
    found = integer(value)
    return None if found is None else int(found)


def _switch(value: bool | None) -> bool | None:
    return None if boolean(value) is None else bool(value)


_paths = _list_of(_list_of(_unchanged))
_IN_AN_OBJECT: Mapping[str, Any] = {
    "priority": _number,
    "max_attempts": _number,
    "extra_attempts": _number,
    "min_attempts": _number,
    "retry_backoff": _switch,
    "holds_key": _switch,
    "lost_lease": _switch,
    "cause": text,
    "text": text,
    "queue": text,
    "job_type": text,
    "singleton_key": name_text,
    "dedup_id": name_text,
    "on_duplicate": text,
    "on_failed": text,
    "worker_id": text,
    "error": text,
    "tags": _list_of(text),
    "ids": _list_of(_number),
    "states": _list_of(text),
    "run_at": instant,
    "delay": interval,
    "retry_delay": interval,
    "backoff_schedule": _list_of(interval),
    "keys_if_undelivered": _paths,
    "after": _list_of(_number),
    "debounce": interval,
    "max_wait": interval,
    "expires_at": instant,
    "expires_in": interval,
    "after_ordinals": _list_of(_number),
    "headers": _headers,
    "failed_after": instant,
    "failed_before": instant,
    "created_after": instant,
    "created_before": instant,
    "ended_after": instant,
    "ended_before": instant,
}


def _or_json(convert: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Also accepts the other JSON values."""
    return lambda v: v if isinstance(v, int | float | list | tuple | dict) else convert(v)


def _or_literal(convert: Callable[[Any], Any], pattern: str) -> Callable[[Any], Any]:
    """Also accepts a string that matches the pattern."""
    matches = re.compile(rf"\s*({pattern})\s*", re.ASCII | re.IGNORECASE).fullmatch
    return lambda value: value if isinstance(value, str) and matches(value) else convert(value)


# enqueue_jobs converts these on the server, such as the key 7 to "7".
_IN_A_JOB: Mapping[str, Any] = {
    **_IN_AN_OBJECT,
    **dict.fromkeys(["singleton_key", "dedup_id"], _or_json(name_text)),
    "job_type": _or_json(text),
    **dict.fromkeys(["priority", "max_attempts"], _or_literal(_number, r"[-+]?\d+")),
    "retry_backoff": _or_literal(_switch, "t(rue)?|f(alse)?|y(es)?|no?|on|off|1|0"),
    "tags": _list_of(lambda tag: tag if isinstance(tag, int | float | dict) else text(tag)),
}


def checked_iterable(values: Iterable[Any]) -> Iterable[Any]:
    """Rejects a single string where an iterable of strings is expected."""
    if isinstance(values, str | bytes | Mapping):
        raise TypeError(f"a {type(values).__name__} is one value: pass a list")
    if not isinstance(values, Iterable):
        raise wrong_type(values, "a list", "a list")
    return values


def checked_ids(values: Iterable[int]) -> Iterable[int]:
    """Also accepts a mapping by job id, such as the result of a call for many jobs."""
    return values.keys() if isinstance(values, Mapping) else checked_iterable(values)


def _storable(value: str) -> str:
    if "\0" in value:
        raise ValueError("a text holds a NUL character, which PostgreSQL cannot store")
    if not value.isascii():
        value.encode()  # half of a surrogate pair is a UnicodeEncodeError, a ValueError
    return value


def array(items: Iterable[str | None]) -> str:
    """An array literal."""
    return "{" + ",".join(map(_item, items)) + "}"


def _item(value: str | None) -> str:
    if value is None:
        return "NULL"
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'


_OPTIONS: Mapping[str, Any] = {
    "priority": integer,
    "singleton_key": name_text,
    "tags": texts,
    "run_at": instant,
    "delay": interval,
    "max_attempts": integer,
    "retry_delay": interval,
    "retry_backoff": boolean,
    "backoff_schedule": intervals,
    "keys_if_undelivered": key_paths,
    "dedup_id": name_text,
    "on_duplicate": text,
    "headers": header_texts,
    "after": integers,
    "on_failed": text,
    "debounce": interval,
    "max_wait": interval,
    "expires_at": instant,
    "expires_in": interval,
}


def check_options(options: Mapping[str, Any]) -> None:
    """Validates job options before any job is enqueued."""
    for name, value in options.items():
        if name not in _OPTIONS:
            raise TypeError(
                f"there is no option {quoted(name)}: pass some of {', '.join(_OPTIONS)}"
            )
        _OPTIONS[name](value)


DEADLINE: Final = frozenset({"expires_at", "expires_in"})


def overridden(defaults: Mapping[str, Any], given: Mapping[str, Any]) -> dict[str, Any]:
    """Job options with the given ones winning. Either form of a deadline replaces the other."""
    if any(given.get(name) is not None for name in DEADLINE):
        defaults = {name: value for name, value in defaults.items() if name not in DEADLINE}
    return {**defaults, **given}
