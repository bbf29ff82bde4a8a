"""The series by job type are bounded, stable between scrapes, and cached."""

from math import isnan
from unittest.mock import Mock

import psycopg
import pytest
from figures import type_row

from pgbaton import Client
from pgbaton.metrics import Collector, JobTypeSeries, mean_of


def backlogs(collector):
    [family] = [one for one in collector.collect() if one.name == "pgbaton_job_type_backlog"]
    return {(s.labels["queue"], s.labels["job_type"]): s.value for s in family.samples}


def test_types_beyond_the_bound_are_summed_over_all_queues(client):
    for job_type, jobs in {"other": 5, "b": 4, "c": 2}.items():
        client.enqueue_batch("mail", range(jobs), job_type=job_type)
    client.enqueue_job("orders", singleton_key="k")
    collector = Collector(client, job_types=2)
    assert backlogs(collector) == {("mail", "other"): 5, ("mail", "b"): 4, ("", ""): 3}
    assert backlogs(Collector(client, job_types=0)) == {}
    client.drop_queue("mail", force=True)
    assert backlogs(collector) == {("orders", ""): 1, ("", ""): 0}


def test_series_change_hands_only_hourly_and_for_a_much_busier_type(monkeypatch):
    series, client = JobTypeSeries(2), Mock()

    def named(at, **backlog):
        monkeypatch.setattr("pgbaton.metrics.monotonic", lambda: at)
        client.job_type_stats.return_value = [type_row(t, backlog=n) for t, n in backlog.items()]
        return {job_type for queue, job_type in series.read(client, {"mail"}) if queue}

    assert named(0, a=1) == named(59, b=1) == {"a"}
    assert client.job_type_stats.call_count == 1
    assert named(60, b=2, c=1) == {"a", "b"}
    assert named(120, c=1000) == {"a", "b"}
    assert named(3600, a=10, b=10, c=15) == {"a", "b"}
    assert named(7200, a=10, b=20, c=25) == {"b", "c"}


def test_a_timeout_omits_the_series_and_is_not_repeated_at_once():
    series, client = JobTypeSeries(), Mock()
    client.job_type_stats.side_effect = psycopg.errors.QueryCanceled
    assert series.read(client, {"mail"}) == series.read(client, {"mail"}) == {}
    assert client.job_type_stats.call_count == 1


def test_a_timeout_does_not_abort_the_callers_transaction(client, dsn, monkeypatch):
    with psycopg.connect(dsn) as conn:

        def time_out(*args, **kwargs):
            conn.execute("set local statement_timeout = 1")
            conn.execute("select pg_sleep(10)")

        monkeypatch.setattr(Client, "job_type_stats", time_out)
        reading = Collector(Client(connection=conn)).read()
    assert (len(reading.live), reading.job_types) == (2, {})


def test_the_mean_of_several_types_is_weighted():
    fast = type_row("fast", completed=9, mean_run_seconds=1.0)
    slow = type_row("slow", completed=1, mean_run_seconds=11.0)
    assert mean_of([fast, slow, type_row("idle")], "mean_run_seconds") == 2
    assert isnan(mean_of([type_row("idle")], "mean_run_seconds"))


def test_a_negative_bound_is_refused():
    with pytest.raises(ValueError, match="job_types must be 0 or more"):
        Collector(Mock(), job_types=-1)


def test_the_last_enqueue_is_a_timestamp(client):
    job = client.get_job(client.enqueue_job("mail", job_type="nightly"))
    name = "pgbaton_job_type_last_enqueue_timestamp_seconds"
    [family] = [one for one in Collector(client).collect() if one.name == name]
    found = {sample.labels["job_type"]: sample.value for sample in family.samples}
    assert found["nightly"] == job.created_at.timestamp()
