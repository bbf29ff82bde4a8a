"""Payloads and results in the Worker of `process`. These tests need no JVM."""

import json
import math
import threading
from collections import Counter
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Any
from uuid import UUID

import numpy as np
import pandas as pd
import pytest
from pydantic import BaseModel
from pyspark.sql import types as T

from pgbaton import Client, Retry, Worker, task
from pgbaton._serde.json_text import JsonText
from pgbaton.spark._work.values.payloads import Mismatch, typed
from pgbaton.spark._work.values.results import frame_as_dict, result_text
from pgbaton.spark._work.values.worker import SparkWorker

AMOUNT = Decimal("12.345678901234567891")
PAYMENT = T.StructType().add("amount", T.DecimalType(38, 18)).add("day", T.DateType())
PAYMENT_JSON = f'{{"amount": {AMOUNT}, "day": "2024-02-29"}}'
MODES = ["thread", "async", "batch", "async batch", "task", "async task"]
CIRCLE = []
CIRCLE.append(CIRCLE)
UNSTORABLE = [object(), {"a": [1j]}, "a\0b", "\ud800", CIRCLE, {(1, 2): 3}, 10**5000]
TOO_LARGE_FOR_THE_SERVER = JsonText("1e200000")


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        client.create_queue("mail", retry_delay=timedelta(hours=1))
        yield client


def register(worker, mode, function):
    """A handler of that mode, which returns function(payload["value"])."""

    def of_task(value: Any):
        return function(value)

    async def of_async_task(value: Any):
        return function(value)

    def handle(given):
        if "batch" in mode:
            return {job.id: function(job.payload["value"]) for job in given}
        return function(given.payload["value"])

    async def handle_async(given):
        return handle(given)

    if "task" in mode:
        worker.add(task("mail", "t")(of_async_task if "async" in mode else of_task))
    else:
        add = worker.batch_handler if "batch" in mode else worker.handler
        add("mail")(handle_async if "async" in mode else handle)


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("kind", [SparkWorker, Worker])
def test_an_unstorable_result_is_never_retried(dsn, client, kind, mode):
    huge = Decimal("1e200000") if kind is SparkWorker else TOO_LARGE_FOR_THE_SERVER
    results = ["fine", *UNSTORABLE, *([] if "task" in mode else [huge])]
    calls = []
    worker = kind(dsn)
    register(worker, mode, lambda n: calls.append(n) or results[n])
    ids = [client.enqueue_job("mail", {"value": n}, job_type="t") for n in range(len(results))]
    worker.run(burst=True)
    fine, *others = map(client.get_job, ids)
    assert Counter(calls) == Counter(range(len(results)))
    assert fine.result == "fine"
    for job in others:
        assert job.state == "failed"
        assert "the handler's work was done" in job.error_message


@pytest.mark.parametrize("returned", [object(), [1, 2], {-1: "no such job"}])
@pytest.mark.parametrize("kind", [SparkWorker, Worker])
def test_a_batch_handler_that_returns_no_dict_of_its_jobs(dsn, client, kind, returned):
    worker = kind(dsn)
    worker.batch_handler("mail", rules={Exception: Retry()})(lambda jobs: returned)
    ids = client.enqueue_batch("mail", [1, 2])
    counts = worker.run(burst=True)
    assert counts.failed == 2
    assert "the handler's work was done" in client.get_job(ids[0]).error_message


@pytest.mark.parametrize("kind", [SparkWorker, Worker])
def test_an_encoder_that_raises(dsn, client, kind):
    worker = kind(dsn, encode=lambda value: 1 / value)
    worker.handler("mail")(lambda job: job.payload)
    ids = client.enqueue_batch("mail", [2, 0])
    worker.run(burst=True)
    good, bad = map(client.get_job, ids)
    assert good.result == 0.5
    assert bad.state == "failed"
    assert "division by zero" in bad.error_message
    assert "the handler's work was done" in bad.error_message


@pytest.mark.parametrize("mode", ["thread", "async", "batch"])
def test_a_refused_result_ends_its_key_batch(dsn, client, mode):
    results = {
        "large": "x" * 2**24,
        "deep": json.loads("[" * 502 + "]" * 502),
        "long": 10**4000,
        "exponent": Decimal("1e4000"),
        "accepted": "x" * 2**20,
    }
    client.update_queue("mail", policy="fifo")
    for key in results:
        client.enqueue_batch("mail", [{"value": key}, {"value": f"after {key}"}], [key, key])
    calls, worker = [], SparkWorker(dsn, key_batch_size=10)
    register(worker, mode, lambda name: calls.append(name) or results.get(name))
    assert worker.run(burst=True).failed == 4
    assert sorted(calls) == sorted([*results, "after accepted"])


def test_a_retry_keeps_the_traceback_of_its_cause(dsn, client):
    worker = SparkWorker(dsn)

    @worker.handler("mail")
    def send(job):
        try:
            raise ConnectionError("reset")
        except ConnectionError as error:
            raise Retry("down") from (error if job.payload else None)

    ids = client.enqueue_batch("mail", [True, False])
    worker.run(burst=True)
    caused, plain = (client.job_attempts(job)[0].error_stack for job in ids)
    assert "ConnectionError: reset" in caused
    assert ", in send" in caused
    assert plain is None


def test_a_shutdown_does_not_release_a_job_whose_work_was_done(dsn, client):
    worker = SparkWorker(dsn)

    @worker.handler("mail")
    def handle(job):
        job._run.cancel("shutdown")
        return threading.Lock()

    client.enqueue_job("mail", 1)
    counts = worker.run(burst=True)
    assert (counts.failed, counts.given_back) == (1, 0)


def test_a_plain_worker_says_once_that_nan_is_no_json(dsn, client):
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: math.nan)
    job_id = client.enqueue_job("mail", 1)
    worker.run(burst=True)
    assert client.get_job(job_id).error_message.count("not a JSON value") == 1


@pytest.mark.parametrize("mode", MODES)
def test_every_handler_gets_typed_payloads_and_may_return_data_values(dsn, client, mode):
    seen = []
    result = [np.int64(1), np.float64("nan"), np.arange(2), pd.Timestamp("2024-02-29"), pd.NaT]
    worker = SparkWorker(dsn, payload_type=T.StructType().add("value", PAYMENT))
    register(worker, mode, lambda value: seen.append(value) or result)
    good = client.enqueue_job("mail", JsonText(f'{{"value": {PAYMENT_JSON}}}'), job_type="t")
    bad = client.enqueue_job("mail", {"value": {"day": "secret"}}, job_type="t")
    assert worker.run(burst=True).failed == 1
    assert seen == [{"amount": AMOUNT, "day": date(2024, 2, 29)}]
    assert client.get_job(good).result == [1, "NaN", [0, 1], "2024-02-29T00:00:00", None]
    assert client.get_job(bad).error_message == (
        "payload.value.day is a string that cannot be read as date:"
        " correct payload_schema, and retry the job"
    )


class Payment(BaseModel):
    amount: Decimal
    day: date


class Refund(BaseModel):
    reason: str


@dataclass
class Receipt:
    amount: Decimal
    number: int


def test_a_task_keeps_its_annotations_and_its_codec(dsn, client):
    @task("mail")
    def pay(event: Payment | Refund, fee: Decimal) -> Receipt:
        return Receipt(event.amount + fee, np.int32(7))

    schema = T.StructType().add("event", PAYMENT).add("fee", T.DecimalType(38, 18))
    worker = SparkWorker(dsn, payload_type=schema)
    worker.add(pay)
    handle = pay.submit(client, Payment(amount=AMOUNT, day=date(2024, 2, 29)), AMOUNT)
    worker.run(burst=True)
    assert handle.result(client) == Receipt(2 * AMOUNT, 7)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ({1: AMOUNT, None: (True,)}, f'{{"1":{AMOUNT},"null":[true]}}'),
        ([math.nan, -math.inf, Decimal("Infinity")], '["NaN","-Infinity","Infinity"]'),
        ({np.int8(1): np.bool_(True), date(1, 1, 1): pd.NA}, '{"1":true,"0001-01-01":null}'),
        ([np.float32(0.5), np.longdouble(2), np.uint64(2**63)], f"[0.5,2.0,{2**63}]"),
        ([np.array(1), np.eye(1), np.str_("é"), b"\xff"], '[1,[[1.0]],"é","/w=="]'),
        (np.array(["2024-02-29T01", "NaT"], "M8[ns]"), '["2024-02-29T01:00:00",null]'),
        (datetime(2024, 1, 1, tzinfo=timezone(timedelta(hours=1))), '"2023-12-31T23:00:00+00:00"'),
        (pd.Timestamp(1001, tz=UTC), '"1970-01-01T00:00:00.000001+00:00"'),
        (pd.Timedelta(hours=-25), "\"INTERVAL '-1 01:00:00' DAY TO SECOND\""),
        (np.timedelta64(1000, "ns"), "\"INTERVAL '0 00:00:00.000001' DAY TO SECOND\""),
        (np.ma.masked_equal([[1, 2], [3, 1]], 1), "[[null,2],[3,null]]"),
        ([np.ma.masked, np.ma.array(1, mask=True)], "[null,null]"),
        (np.ma.array([(1, 2)], "i4,i4", mask=[(0, 1)]), "[[1,null]]"),
        (np.eye(1).view(np.matrix), "[[1.0]]"),
        (UUID(int=1), '"00000000-0000-0000-0000-000000000001"'),
    ],
)
def test_the_json_of_a_result(value, text):
    assert result_text(value) == text


@pytest.mark.parametrize(
    ("value", "kind", "says"),
    [
        (Decimal("1.5"), T.LongType(), "payload is a number that cannot be read as bigint"),
        (True, T.DoubleType(), "a boolean"),
        ("ab", T.ArrayType(T.StringType()), "a string"),
        (["?"], T.ArrayType(T.BinaryType()), r"payload\[\] is a string"),
        ({"a": 1}, T.MapType(T.LongType(), T.LongType()), "map<bigint,bigint>"),
    ],
)
def test_a_payload_that_does_not_fit(value, kind, says):
    with pytest.raises(Mismatch, match=says):
        typed(value, kind, "payload")


def test_fields_in_another_case_missing_fields_and_further_ones():
    row = typed({"AMOUNT": 1, "more": [Decimal("0.1")]}, PAYMENT, "payload")
    assert repr(row) == repr({"amount": Decimal(1), "day": None, "more": [0.1]})


def test_a_missing_value_in_a_pandas_result_is_null_and_leaves_integers_whole():
    rows = [{"stars": 4, "label": "spam", "share": 0.5}, {"stars": None, "label": None, "share": 1}]
    frame = pd.DataFrame(rows, index=[7, 8])
    assert list(map(result_text, frame_as_dict(frame, [7, 8]).values())) == [
        '{"stars":4,"label":"spam","share":0.5}',
        '{"stars":null,"label":null,"share":1.0}',
    ]
    for name, first in (("stars", 4), ("label", "spam")):
        assert frame_as_dict(frame[name], [7, 8]) == {7: first, 8: None}
