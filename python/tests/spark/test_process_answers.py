"""Each job gets its own values and its own answer. These tests need no JVM."""

import json
from decimal import Decimal

import pandas as pd
import pytest
from pyspark.sql import types as T

from pgbaton import Client, task
from pgbaton._serde.json_text import JsonText
from pgbaton.spark._map.strict_results import fault_of
from pgbaton.spark._work.values.worker import REMOVED, Rows, SparkWorker

AMOUNT = "1.234567890123456789"
FORMS = {
    "dict": lambda keys, values: dict(zip(keys, values, strict=True)),
    "through JSON": lambda keys, values: dict(
        json.loads(json.dumps([*zip(keys, values, strict=True)]))
    ),
    "series": lambda keys, values: pd.Series(values, index=keys),
}


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        client.create_fifo_queue("q", max_attempts=1, on_exhausted="continue")
        yield client


def run(dsn, client, order, handler, **options):
    """The rows have the numbers of their jobs as ids, in this order. Returns the jobs."""
    first = client.enqueue_job("q", singleton_key="gone") + 1
    client.cancel_jobs(job_ids=[first - 1])
    rows = [{"row": {"id": first + n}, "text": str(first + n), "n": f"#{n}"} for n in order]
    ids = client.enqueue_batch("q", rows, [f"k{n}" for n in order])
    assert ids[0] == first
    worker = SparkWorker(dsn, **options)
    worker.batch_handler("q", max_size=10)(handler)
    worker.run(burst=True)
    return list(map(client.get_job, ids))


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("order", [(3, 2, 1, 0), (1, 0, 2, 3), (1, 0, 3, 2), (0, 1, 2, 3)])
def test_row_ids_that_look_like_job_ids_swap_no_answers(dsn, client, form, order):
    def handler(key):
        def answer(jobs):
            calls.append(len(jobs))
            return FORMS[form](list(map(key, jobs)), [job.payload["n"] for job in jobs])

        return answer

    calls, expected = [], [f"#{n}" for n in order]
    assert [job.result for job in run(dsn, client, order, handler(lambda job: job.id))] == expected
    assert sum(calls) == 4
    assert (calls == [4]) == (order == (0, 1, 2, 3))
    for key in (lambda job: job.payload["row"]["id"], lambda job: int(job.payload["text"])):
        for job, own in zip(run(dsn, client, order, handler(key)), expected, strict=True):
            assert job.result == own or "job.id" in job.error_message


def test_a_dict_that_lacks_rows_is_taken_only_if_its_keys_are_surely_the_jobs(dsn, client):
    def by_row(jobs):
        return {job.payload["row"]["id"]: job.payload["n"] for job in jobs[1:]}

    def by_job(jobs):
        return {job.id: job.payload["n"] for job in jobs[:-1]}

    assert [job.result for job in run(dsn, client, (-1, 0, 1), by_row)] == [None] * 3
    assert [job.result for job in run(dsn, client, (-1, 0, 1), by_job)] == ["#-1", "#0", None]


def test_for_map_rows_a_dict_must_cover_its_list_and_none_need_not(dsn, client):
    first, second = run(dsn, client, (0, 1), lambda jobs: {jobs[0].id: None}, rows=Rows())
    assert (first.error_message, "left the row out" in second.error_message) == (None, True)
    jobs = run(dsn, client, (0, 1), lambda jobs: None, rows=Rows())
    assert [(job.attempt, job.error_message) for job in jobs] == [(1, None)] * 2


def test_a_removal_has_its_own_schema_and_no_check(dsn, client):
    rows = Rows(lambda _: "refused", removed_type=T.StructType().add("id", T.DateType()))
    worker = SparkWorker(dsn, payload_type=T.StructType().add("id", T.StringType()), rows=rows)
    worker.handler("q")(lambda job: type(job.payload["id"]).__name__)
    row, removal = (
        client.enqueue_job("q", {"id": "2024-02-29"}, singleton_key="a", job_type=kind)
        for kind in ("", REMOVED)
    )
    worker.run(burst=True)
    assert (client.get_job(row).error_message, client.get_job(removal).result) == (
        "refused",
        "date",
    )


@pytest.mark.parametrize(
    ("result", "is_answer"),
    [
        ({"stars": None, "other": 1}, False),
        ({"stars": None, "label": None, "other": 1}, False),
        ({"stars": 4, "lable": "good"}, False),
        ({"Star": 4, "label": "good"}, False),
        ({"stars": 4}, True),
        ({"stars": 4, "label": None, "labels": []}, True),
        ({"STARS": 4, "tokens": 7}, True),
    ],
)
def test_a_null_or_misspelt_answer_is_none(result, is_answer):
    schema = T.StructType().add("stars", T.IntegerType()).add("label", T.StringType())
    assert (fault_of(schema, json.dumps(result)) is None) == is_answer


@pytest.mark.parametrize("schema", [None, T.StructType().add("other", T.StringType())])
@pytest.mark.parametrize("in_lists", [False, True])
def test_a_number_is_a_float_unless_that_would_lose_digits(dsn, conn, client, schema, in_lists):
    def echo(job):
        seen.append(job.payload["values"])
        return seen[0][0]

    seen, worker = [], SparkWorker(dsn, payload_type=schema)
    if in_lists:
        worker.batch_handler("q")(lambda jobs: {job.id: echo(job) for job in jobs})
    else:
        worker.handler("q")(echo)
    values = f'[{{"a": [{AMOUNT}]}}, 12.500000000000000000, 0.30000000000000004, 1e-30, 7]'
    client.enqueue_job("q", JsonText(f'{{"values": {values}}}'), singleton_key="a")
    worker.run(burst=True)
    assert repr(seen) == repr([[{"a": [Decimal(AMOUNT)]}, 12.5, 0.1 + 0.2, 1e-30, 7]])
    stored = conn.execute("select result::text from pgbaton.finished_jobs").fetchone()
    assert stored == (f'{{"a": [{AMOUNT}]}}',)


@task("q")
def kinds(exact: Decimal, rough: float) -> str:
    return repr((exact, rough))


@task("q")
def rough_only(rough: float) -> str:
    return repr(rough)


def test_a_task_gets_numbers_as_it_annotates_them(dsn, client):
    worker = SparkWorker(dsn)
    worker.add(kinds, rough_only)
    payloads = {
        kinds: f'{{"exact": {AMOUNT}, "rough": {AMOUNT}}}',
        rough_only: f'{{"rough": {AMOUNT}}}',
    }
    jobs = [
        client.enqueue_job("q", JsonText(text), singleton_key="a", job_type=each.name)
        for each, text in payloads.items()
    ]
    worker.run(burst=True)
    expected = [(Decimal(AMOUNT), float(AMOUNT)), float(AMOUNT)]
    assert [client.get_job(job).result for job in jobs] == list(map(repr, expected))
