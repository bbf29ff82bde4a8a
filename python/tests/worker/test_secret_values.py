"""Errors and logs name the path and the type of a bad value, and never the value."""

import enum
import logging
import traceback
from dataclasses import dataclass
from typing import Annotated, Literal
from uuid import UUID

import pydantic
import pytest

from pgbaton import Worker, task
from pgbaton._util.text import quoted

SECRET = "tok-5f1c9e77d2"  # noqa: S105
DSN = f"postgresql://shop:{SECRET}@db/shop"


class Account(pydantic.BaseModel):
    token: str
    region: str


class Card(pydantic.BaseModel):
    kind: Literal["card"]


class Cash(pydantic.BaseModel):
    kind: Literal["cash"]


class Region(enum.Enum):
    EU = "eu"


@dataclass
class Order:
    account: Account


@dataclass
class Route:
    region: Region


CASES = {
    "model": (Account, {"token": SECRET}, "region"),
    "model in a dataclass": (Order, {"account": {"token": SECRET}}, "region"),
    "union of models": (Account | Card, {"token": SECRET}, "region"),
    "tagged union": (
        Annotated[Card | Cash, pydantic.Field(discriminator="kind")],
        {"kind": SECRET},
        "cash",
    ),
    "enum": (Route, {"region": SECRET}, "$.region"),
    "literal": (list[Literal["a"]], [SECRET], "$[0]"),
    "uuid": (UUID, SECRET, "UUID"),
}


def told(client, worker, payload, caplog):
    """All that is logged and stored about a job that fails."""
    caplog.set_level(logging.DEBUG, "pgbaton")
    job_id = client.enqueue_job("mail", payload, job_type="sync", max_attempts=1)
    worker.run(burst=True)
    job = client.get_job(job_id)
    assert job.state == "failed"
    return f"{caplog.text} {client.job_attempts(job_id)}"


@pytest.mark.parametrize("case", CASES)
def test_an_argument_that_cannot_be_decoded(dsn, client, caplog, case):
    hint, value, names = CASES[case]

    def sync(given): ...

    sync.__annotations__ = {"given": hint}
    worker = Worker(dsn)
    worker.add(task("mail", "sync")(sync))
    words = told(client, worker, {"given": value}, caplog)
    assert names in words
    assert SECRET not in words


def test_a_payload_that_is_no_object(dsn, client, caplog):
    worker = Worker(dsn)
    worker.add(task("mail", "sync")(lambda: None))
    assert SECRET not in told(client, worker, [SECRET], caplog)


def test_a_payload_that_the_workers_decoder_refuses(dsn, client, caplog):
    worker = Worker(dsn, decode=lambda job: Account.model_validate(job.payload))
    worker.handler("mail", "sync")(lambda job: None)
    words = told(client, worker, {"token": SECRET}, caplog)
    assert "region" in words
    assert SECRET not in words


def test_the_result_of_a_list_that_does_not_fit(dsn, client, caplog):
    worker = Worker(dsn)
    worker.batch_handler("mail", "sync")(lambda jobs: [SECRET])
    assert SECRET not in told(client, worker, {}, caplog)


@pytest.mark.parametrize(
    "call",
    [
        lambda client: client.enqueue_job("mail", {"token": SECRET + "\0"}),
        lambda client: client.enqueue_job("mail", singleton_key=SECRET + "\0"),
        lambda client: client.enqueue_job("mail", priority=DSN),
        lambda client: client.enqueue_job("mail", job_type={"token": SECRET}),
        lambda client: client.enqueue_job("mail", delay=DSN),
        lambda client: client.enqueue_job(DSN),
        lambda client: client.enqueue_jobs("mail", {"payload": SECRET}),
        lambda client: client.enqueue_batch("mail", SECRET),
        lambda client: task("mail", "sync")(lambda: None).enqueue(DSN),
        lambda client: task("mail", "sync", key=lambda a: [a])(lambda a: None).enqueue(
            client, SECRET
        ),
    ],
)
def test_a_value_in_the_wrong_place(client, call):
    with pytest.raises(Exception) as refused:  # noqa: PT011
        call(client)
    assert SECRET not in "".join(traceback.format_exception(refused.value))


def test_a_name_is_quoted_and_cut():
    given = ["a\n", "b" * 1_000_000, 17, None, [SECRET], DSN, f"host=db password={SECRET}"]
    assert [quoted(one) for one in given] == [
        "'a\\n'",
        repr("b" * 60 + "…"),
        "17",
        "None",
        "a value of type list",
        *["a text with a password"] * 2,
    ]
