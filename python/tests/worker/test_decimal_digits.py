"""A Decimal gets the digits of a JSON number, and everything else a plain float."""

import asyncio
import copy
import gc
import json
import pickle
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import Annotated, Any, Literal, NamedTuple, NewType, TypedDict

import attrs
import decimal_tasks
import msgspec
import psycopg
import pydantic
import pytest
import sqlalchemy
from decimal_tasks import book, unwrapped

from pgbaton import AsyncClient, BadArguments, Client, Codec, Worker, task
from pgbaton._serde import digits
from pgbaton._serde.json_text import JsonText
from pgbaton.testing import run_jobs

LONG = "1234.567890123456789010"
NUMBERS = [LONG, "12.50", "100.0", "19.99", "98765432109876.54", "-0.10", "9" * 400 + ".25", "7"]
ARGUMENTS = f'{{"amount": {LONG}, "rate": {LONG}, "note": {LONG}}}'
BOOKED = repr((Decimal(LONG), float, float))


def taking(hint):
    def take(value): ...

    take.__annotations__["value"] = hint
    return task("mail")(take)


def claimed(client, text, job_type="take"):
    client.enqueue_job("mail", JsonText(text), job_type=job_type)
    [job] = client.claim_job_batch("worker", ["mail"])
    return job


def arriving(client, hint, text):
    declared = taking(hint)
    job = claimed(client, f'{{"value": {text}}}')
    return declared.arguments(job.payload, job.headers)["value"]


@pytest.mark.parametrize("number", NUMBERS, ids=lambda number: number[:25])
def test_a_number_keeps_its_digits(client, number):
    assert str(arriving(client, Decimal, number)) == number


class Price(Decimal):
    pass


type Amounts = list[Decimal]


class Pair(NamedTuple):
    amount: Decimal
    rate: float


@pytest.mark.parametrize(
    ("hint", "text", "pick"),
    [
        (Decimal | None, "N", lambda value: value),
        (int | Decimal, "N", lambda value: value),
        (Annotated[Decimal, "euros"], "N", lambda value: value),
        (NewType("Euros", Decimal), "N", lambda value: value),
        (Price, "N", lambda value: value),
        (Amounts, "[1, N]", lambda value: value[1]),
        (set[Decimal], "[N]", lambda value: value.pop()),
        (tuple[float, Decimal], "[N, N]", lambda value: value[1]),
        (Pair, "[N, N]", lambda value: value.amount),
        (dict[int, list[Decimal]], '{"1": [N]}', lambda value: value[1][0]),
    ],
)
def test_a_decimal_inside_another_annotation(client, hint, text, pick):
    amount = pick(arriving(client, hint, text.replace("N", LONG)))
    assert isinstance(amount, Decimal)
    assert str(amount) == LONG


@dataclass
class Plain:
    amount: Decimal
    rate: float
    note: Any
    day: date


@dataclass
class Generic[T]:
    amount: T
    rate: float
    note: Any
    day: date


@attrs.define
class Attrs:
    amount: Decimal
    rate: float
    note: Any
    day: date


class Struct(msgspec.Struct):
    amount: Decimal
    rate: float
    note: Any
    day: date


class Typed(TypedDict):
    amount: Decimal
    rate: float
    note: Any
    day: date


class Model(pydantic.BaseModel):
    amount: Decimal
    rate: float
    note: Any
    day: date


class Strict(Model, strict=True, frozen=True):
    pass


class Extra(pydantic.BaseModel, extra="allow"):
    amount: Decimal | str
    day: date


class Other(pydantic.BaseModel):
    kind: Literal["other"]


@pytest.mark.parametrize(
    "hint",
    [
        *(Plain, Generic[Decimal], Attrs, Struct, Typed, Model, Strict, Extra),
        *(Other | Model, Other | Strict, Other | Plain),
    ],
    ids=str,
)
def test_each_field_gets_what_its_annotation_asks_for(client, hint):
    text = '[{"amount": N, "rate": N, "note": {"all": [N]}, "day": "2030-01-02"}]'
    [value] = arriving(client, list[hint], text.replace("N", LONG))
    fields = [
        value[name] if hint is Typed else getattr(value, name) for name in Typed.__annotations__
    ]
    assert repr(fields) == repr(
        [Decimal(LONG), float(LONG), {"all": [float(LONG)]}, date(2030, 1, 2)]
    )
    assert type(fields[1]) is type(fields[2]["all"][0]) is float


def test_a_validator_sees_the_digits(client):
    class Cents(pydantic.BaseModel):
        amount: Decimal = pydantic.Field(decimal_places=2, validation_alias="sum")

    value = arriving(client, Cents, '{"sum": 4200000000000000.25}')
    assert str(value.amount) == "4200000000000000.25"
    with pytest.raises(BadArguments, match="2 decimal places"):
        arriving(client, Cents, '{"sum": 4200000000000000.251}')


@pytest.mark.parametrize("hint", [Plain, Model, Strict, Other | Strict])
def test_digits_make_no_wrong_value_fit(client, hint):
    with pytest.raises(BadArguments, match="day"):
        arriving(client, hint, '{"amount": 12.50, "rate": 1, "note": 1, "day": 86400.00001}')


def test_equal_floats_keep_their_own_digits_also_in_a_copy(client):
    declared, numbers = taking(list[Decimal]), ["1.1", "1.10", "1.1000000000000000000001"]
    payload = claimed(client, f'{{"value": [{", ".join(numbers)}]}}').payload
    copies = [copy.deepcopy(payload), pickle.loads(pickle.dumps(payload))]  # noqa: S301
    del payload
    for one in copies:
        assert one == {"value": [1.1] * 3}
        assert list(map(str, declared.arguments(one)["value"])) == numbers


def test_digits_are_freed_with_their_payload(client):
    payload = claimed(client, ARGUMENTS, "book").payload
    amount = payload["amount"]
    assert digits.are_kept_in(amount)
    del payload
    gc.collect()
    assert not digits.are_kept_in(amount)


def test_a_task_without_a_decimal_is_parsed_once(client, monkeypatch):
    @task("mail")
    def measure(rate: float): ...

    monkeypatch.delattr(digits, "parse")
    assert claimed(client, '{"rate": 12.50}', measure.name).payload == {"rate": 12.5}


def test_an_unresolved_annotation_fails_no_claim(client):
    @task("mail")
    def broken(amount: Unknown): ...  # noqa: F821

    assert claimed(client, '{"amount": 12.50}', broken.name).payload == {"amount": 12.5}


@pytest.mark.parametrize("decode", [None, unwrapped])
def test_every_kind_of_task_in_a_worker(dsn, client, decode):
    worker = Worker(dsn, decode=decode)
    worker.add(decimal_tasks)
    payload = JsonText(f'{{"data": {ARGUMENTS}}}' if decode else ARGUMENTS)
    names = ["book", "book_async", "book_in_process", "book_elsewhere"]
    ids = [client.enqueue_job("mail", payload, job_type=name) for name in names]
    worker.run(burst=True)
    assert [client.get_job(job_id).result for job_id in ids] == [BOOKED] * 4


def test_a_handler_beside_it_gets_plain_json(dsn, client):
    worker, seen = Worker(dsn), []
    worker.add(book)
    worker.handler("mail")(lambda job: seen.append(job.payload))
    ids = [client.enqueue_job("mail", JsonText(ARGUMENTS), job_type=name) for name in ("book", "x")]
    worker.run(burst=True)
    assert client.get_job(ids[0]).result == BOOKED
    assert seen == [json.loads(ARGUMENTS)]
    assert (type(seen[0]), type(seen[0]["amount"])) == (dict, float)


@pytest.mark.parametrize("is_list", [False, True])
def test_a_decoder_gives_a_handler_the_digits(dsn, client, is_list):
    worker, seen = Worker(dsn, decode=lambda job: Codec().decode(job.payload, Pair)), []
    if is_list:
        worker.batch_handler("mail")(lambda jobs: seen.extend(job.payload for job in jobs))
    else:
        worker.handler("mail", "pair")(lambda job: seen.append(job.payload))
    client.enqueue_job("mail", JsonText(f"[{LONG}, {LONG}]"), job_type="pair")
    worker.run(burst=True)
    assert repr(seen) == repr([Pair(Decimal(LONG), float(LONG))])


@pytest.fixture(params=["psycopg", "sqlalchemy"])
def connection(request, dsn):
    if request.param == "psycopg":
        with psycopg.connect(dsn) as conn:
            yield conn
    else:
        engine = sqlalchemy.create_engine(
            "postgresql+psycopg://", creator=lambda: psycopg.connect(dsn)
        )
        with engine.connect() as conn:
            yield conn
        engine.dispose()


def test_run_jobs(dsn, client, connection):
    (worker := Worker(dsn)).add(book)
    job_id = client.enqueue_job("mail", JsonText(ARGUMENTS), job_type="book")
    run_jobs(connection, worker)
    assert Client(connection=connection).get_job(job_id).result == BOOKED


@pytest.mark.parametrize(
    ("hint", "text", "expected"),
    [
        (Decimal, LONG, Decimal(LONG)),
        (Pair, f"[{LONG}, 1.50]", Pair(Decimal(LONG), 1.5)),
        (Any, "[1.50]", [1.5]),
    ],
)
def test_a_result_that_another_program_stored(dsn, client, connection, hint, text, expected):
    def total(): ...

    total.__annotations__["return"] = hint
    handle = task("mail")(total).submit(client)
    [job] = client.claim_job_batch("worker", ["mail"])
    client.complete_job(job, JsonText(text))

    async def awaited():
        async with AsyncClient(dsn) as other:
            return await handle.result(other)

    for result in (handle.result(Client(connection=connection)), asyncio.run(awaited())):
        assert (type(result), repr(result)) == (type(expected), repr(expected))
