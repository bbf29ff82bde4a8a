"""Classes of the driver's script reach a worker whole, and a Row returns by field name."""

import dataclasses
import enum
import json
import pickle
import subprocess
import sys
from decimal import Decimal
from pathlib import Path

import msgspec
import pydantic
import pytest
from pyspark.sql import Row

from pgbaton import Client, task
from pgbaton.spark import enqueue, outcomes, process
from pgbaton.spark._work.shared.shipping import Pickled
from pgbaton.spark._work.values.results import result_text
from pgbaton.spark._work.values.worker import TaskCall

SCRIPT = Path(__file__).with_name("script_classes.py").read_text("utf-8")
# Pickled before anything has run, since a first use completes some classes.
DRIVER = """
import pickle, sys
from pgbaton.spark._work.shared.shipping import Pickled
sent = {name: Pickled.of(case).data for name, case in CASES.items()}
pickle.dump((sent, {name: repr(case()) for name, case in CASES.items()}), sys.stdout.buffer)
"""
# Twice, as a process does that serves several tasks.
EXECUTOR = """
import pickle, sys, traceback
def seen(data):
    try:
        first, second = pickle.loads(data), pickle.loads(data)
        first()
        return repr(second())
    except Exception:
        return traceback.format_exc()
sent = pickle.load(sys.stdin.buffer)
pickle.dump({name: seen(data) for name, data in sent.items()}, sys.stdout.buffer)
"""


def run(program, given=None):
    command = [sys.executable, "-c", program]
    done = subprocess.run(command, input=pickle.dumps(given), capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode()
    return pickle.loads(done.stdout)  # noqa: S301


@pytest.mark.parametrize("head", ["", "from __future__ import annotations\n"])
def test_classes_of_a_script_behave_the_same_in_another_process(head):
    sent, expected = run(head + SCRIPT + DRIVER)
    assert run(EXECUTOR, sent) == expected


def test_a_class_that_cannot_arrive_whole_is_refused():
    class Unit(str, enum.Enum):  # noqa: UP042
        METRE = ("m", 1)

        def __new__(cls, symbol, number):
            member = str.__new__(cls, symbol)
            member._value_ = number
            return member

    class Order(msgspec.Struct):
        customer: Unknown  # noqa: F821

    for kind in (Unit, Order):
        with pytest.raises(pickle.PicklingError, match=f"{kind.__name__}.*module that you ship"):
            Pickled.of(lambda job, kind=kind: kind)


@dataclasses.dataclass(frozen=True, slots=True)
class Answer:
    row: object


class Reply(msgspec.Struct, frozen=True, rename="upper"):
    row: object


class Envelope(pydantic.BaseModel, frozen=True, extra="allow"):
    row: object


@pytest.mark.parametrize(
    ("value", "stored"),
    [
        (Row(b=1, a="x"), {"b": 1, "a": "x"}),
        (Row("b", "a")(1, [Row(c=None)]), {"b": 1, "a": [{"c": None}]}),
        ({"rows": [(Row(a=Row(b=1)), 2)]}, {"rows": [[{"a": {"b": 1}}, 2]]}),
        ([Row(a=b"\0", b=Row(c=1))], [{"a": "AA==", "b": {"c": 1}}]),
        ([Row(1, 2), (3, 4)], [[1, 2], [3, 4]]),
    ],
)
def test_a_row_is_stored_by_field_name(value, stored):
    assert json.loads(result_text(value)) == stored
    assert json.loads(result_text(encoded_by_a_task(value))) == stored


def encoded_by_a_task(value):
    return TaskCall(task("q", "t")(lambda: None))._encoded(value)


def test_a_row_inside_a_result_of_a_task_keeps_its_names():
    answer = Answer(Reply(Row(a=1)))
    assert encoded_by_a_task(answer) == {"row": {"ROW": {"a": 1}}}
    assert isinstance(answer.row.row, Row)
    envelope = Envelope(row=Row(a=1), more=[Row(b=2)])
    assert encoded_by_a_task(envelope) == {"row": {"a": 1}, "more": [{"b": 2}]}


def test_a_row_with_two_fields_of_one_name_is_refused():
    with pytest.raises(ValueError, match="two fields 'a'"):
        result_text([Row("a", "a")(1, 2)])


def test_structs_go_in_and_rows_come_out(spark, dsn, queues, caplog):
    class Order(msgspec.Struct):
        amount: Decimal

    def price(order):
        return Row(total=order.amount * 2, parts=[Row(n=1)])

    price.__annotations__ = {"order": Order}
    price = task("mail", "price")(price)
    run = enqueue(spark.sql("select struct('1.25' as amount) as order"), dsn, "mail", partitions=1)
    assert process(spark, dsn, "mail", price).completed == 0
    assert "Pass job_type=lit('price') to enqueue, or job_type='' to process" in caplog.text
    assert process(spark, dsn, "mail", price, job_type="", tasks=1).completed == 1
    read = outcomes(spark, dsn, run, result_schema="total string, parts array<struct<n int>>")
    assert read.first().result.asDict(recursive=True) == {"total": "2.50", "parts": [{"n": 1}]}

    with Client(dsn) as client:
        job = client.enqueue_job("mail", 3)
        process(
            spark, dsn, "mail", lambda jobs: {j.id: Row(n=j.payload) for j in jobs}, max_size=10
        )
        assert client.get_job(job).result == {"n": 3}
