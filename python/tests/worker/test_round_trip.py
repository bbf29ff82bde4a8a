"""Typed arguments come back from jsonb as they went in."""

import json
from dataclasses import dataclass, is_dataclass
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import Annotated, Literal, NamedTuple
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from pydantic import BaseModel, Field, computed_field

from pgbaton import BadArguments, Client, Worker, task

pytestmark = pytest.mark.slow


BERLIN, TOKYO = ZoneInfo("Europe/Berlin"), ZoneInfo("Asia/Tokyo")
NINE = datetime(2030, 3, 30, 9, tzinfo=BERLIN)


class Patch(BaseModel):
    kind: Literal["patch"] = "patch"
    id: UUID = Field(default_factory=uuid4)
    at: datetime | None = None


class Strict(BaseModel, strict=True, extra="forbid"):
    kind: Literal["strict"] = "strict"
    day: date

    @computed_field
    def year(self) -> int:
        return self.day.year


class Aliased(BaseModel):
    a: int = Field(0, alias="A")
    b: int = Field(0, serialization_alias="B")
    c: int = Field(0, validation_alias="C")


Event = Annotated[Patch | Strict, Field(discriminator="kind")]


@dataclass(frozen=True, slots=True)
class Envelope:
    event: Event
    at: datetime


class Stop(NamedTuple):
    at: datetime


INSTANTS = st.datetimes(
    datetime(1990, 1, 1),
    datetime(2100, 1, 1),
    timezones=st.sampled_from([None, UTC, BERLIN, TOKYO]),
) | st.sampled_from(
    [
        datetime(2030, m, d, 2, 30, fold=f, tzinfo=BERLIN)
        for m, d in ((3, 31), (10, 27))
        for f in (0, 1)
    ]
)
PATCHES = st.fixed_dictionaries({}, optional={"at": st.none() | INSTANTS}).map(Patch.model_validate)
EVENTS = PATCHES | st.dates().map(lambda day: Strict(day=day))
ZONED = st.builds(NINE.replace, day=st.integers(1, 31), tzinfo=st.sampled_from([BERLIN, TOKYO]))
KINDS = {
    "float": (float, st.floats(allow_nan=False, allow_infinity=False).filter(bool)),
    "decimal": (Decimal, st.decimals(allow_nan=False)),
    "datetime": (datetime, INSTANTS),
    "set": (frozenset[datetime], st.frozensets(ZONED, max_size=3)),
    "keys": (dict[datetime, Stop], st.dictionaries(ZONED, INSTANTS.map(Stop), max_size=3)),
    "partial": (Patch, PATCHES),
    "aliases": (
        Aliased,
        st.dictionaries(st.sampled_from("AbC"), st.integers()).map(Aliased.model_validate),
    ),
    "union": (Event, EVENTS),
    "nested": (Envelope, st.builds(Envelope, EVENTS, INSTANTS)),
}


def taking(hint, **options):
    def take(value):
        return str(described(value))

    take.__annotations__["value"] = hint
    return task("values", **options)(take)


def described(value):
    """Everything that a task can tell about a value, but the order of keys."""
    if isinstance(value, datetime):
        return value.isoformat(), getattr(value.tzinfo, "key", None)
    if isinstance(value, BaseModel):
        return type(value), sorted(value.model_fields_set), described(dict(value))
    if is_dataclass(value):
        return type(value), [described(getattr(value, name)) for name in value.__slots__]
    if isinstance(value, dict | frozenset):
        items = value.items() if isinstance(value, dict) else value
        return type(value), sorted(map(described, items), key=str)
    if isinstance(value, list | tuple):
        return type(value), [described(item) for item in value]
    return repr(value)


@pytest.mark.parametrize("kind", KINDS)
@settings(derandomize=True, deadline=None, max_examples=25, suppress_health_check=list(HealthCheck))
@given(data=st.data())
def test_typed_values_round_trip(conn, kind, data):
    hint, values = KINDS[kind]
    nested = st.dictionaries(st.sampled_from(["b", "aa", "c"]), st.lists(values, max_size=2))
    for annotation, value in (
        (hint, data.draw(values)),
        (dict[str, list[hint]], data.draw(nested)),
    ):
        take, before = taking(annotation), described(value)
        take.check()
        [(job,)] = conn.execute("select %s::jsonb", [json.dumps(take.job(value))])
        back = take.arguments(job["payload"], job.get("headers"))["value"]
        assert described(back) == described(value) == before


def test_a_worker_restores_types_and_keeps_other_headers(dsn):
    take, value = taking(list[Patch], headers={"a": "b"}), [Patch(at=NINE), Patch()]
    worker = Worker(dsn)
    worker.add(take)
    with Client(dsn) as client:
        client.create_queue("values")
        job_id = take.enqueue(client, value)
        worker.run(burst=True)
        job = client.get_job(job_id)
    assert (job.result, job.headers["a"]) == (take(value), "b")


def test_the_payload_is_that_of_earlier_versions():
    take, id = taking(Patch), UUID(int=1)
    payload = {"value": {"kind": "patch", "id": str(id), "at": "2030-03-30T09:00:00+01:00"}}
    assert take.job(Patch(id=id, at=NINE))["payload"] == payload
    assert take.arguments(payload)["value"].at == NINE


def test_long_lists_come_back_or_are_refused():
    for hint, value in ((datetime, [NINE] * 4000), (Aliased, [Aliased(), Aliased(A=1)] * 2000)):
        take = taking(list[hint])
        job = take.job(value)
        assert take(**take.arguments(job["payload"], job["headers"])) == take(value)
    with pytest.raises(BadArguments, match="too many time zones"):
        taking(list[datetime]).job([NINE, NINE.astimezone(TOKYO)] * 2000)


def test_forwarded_headers_do_not_change_another_value():
    headers = taking(datetime).job(NINE)["headers"]
    take = taking(datetime, headers=headers)
    job = take.job(NINE.astimezone(UTC))
    assert take.arguments(job["payload"], job["headers"])["value"].tzinfo is UTC


def test_a_dedup_id_scoped_to_the_task():
    jobs = [taking(int, name=name, task_dedup_id=lambda value: value).job(17) for name in "ab"]
    assert [job["dedup_id"] for job in jobs] == ['"a":17', '"b":17']


@pytest.mark.parametrize("blank", ["", " ", "\t\n"])
def test_a_blank_dedup_id_of_a_task_is_refused(blank):
    take = taking(str | None, task_dedup_id=lambda value: value)
    with pytest.raises(BadArguments, match="task_dedup_id of take is blank"):
        take.job(blank)
    assert take.job(None)["dedup_id"] is None
