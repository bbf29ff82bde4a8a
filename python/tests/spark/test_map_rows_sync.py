"""With on_changed_row="sync", a receiver has the table's values for each completed row."""

import os
from contextlib import suppress
from datetime import timedelta
from itertools import product

import psycopg
import pytest
from psycopg.conninfo import make_conninfo
from sampling import seeded
from test_map_rows import client  # noqa: F401

from pgbaton import Client, Fail, Retry, Snooze, install
from pgbaton.spark import map_rows
from pgbaton.spark._map import map_rows as module
from pgbaton.spark._map.ids import edited_id
from pgbaton.testing import advance_clock

DAY, QUICK = timedelta(days=1), timedelta(milliseconds=10)


class Crm:
    """A log of the updates that have had their effect."""

    def __init__(self, spark, dsn, log):
        self.spark, self.dsn, self.log, self.seen = spark, dsn, log, 0
        log.touch()

    def sync(self, table, trouble=None, **options):
        """Returns the state of each row. `trouble` says what goes wrong for a plan."""
        log, trouble = self.log, trouble or {}

        def update(job):
            row, plan = job.payload["id"], job.payload["plan"]
            fate = trouble.get(plan)
            if fate == "refused":
                raise Fail("refused")
            if fate == "snoozed":
                raise Snooze(2 * timedelta(hours=1))
            with log.open("a") as file:
                file.write(f"{row} {plan}\n")
            if fate == "lost reply" and job.attempt == 1:
                raise Retry("timeout", after=timedelta(milliseconds=10))
            if fate == "crash" and not (mark := log.with_name(f"crashed {job.id}")).exists():
                mark.touch()
                os._exit(1)
            return plan

        values = ", ".join(f"({row}, '{plan}')" for row, plan in table.items())
        df = self.spark.sql(f"from values {values} as t(id, plan) select *, id % 3 as customer")
        usual = {"id": "id", "key": "customer", "on_changed_row": "sync", "tasks": 1}
        usual |= {"partitions": 1, "result_schema": "string"}
        rows = map_rows(df, self.dsn, "crm", update, **usual | options).collect()
        assert all(row.result == row.plan for row in rows if row.state == "completed")
        return {row.id: row.state for row in rows}

    def updates(self):
        return [(int(row), plan) for row, plan in map(str.split, self.log.read_text().splitlines())]

    def news(self):
        """The plans that have arrived since the last look."""
        new, self.seen = self.updates()[self.seen :], len(self.updates())
        return [plan for _, plan in new]


@pytest.fixture
def crm(spark, dsn, tmp_path):
    return Crm(spark, dsn, tmp_path / "updates")


def test_a_value_that_returns_is_sent_again_in_order(crm, client):  # noqa: F811
    for plan, news in [("on", ["on"]), ("off", ["off"]), ("on", ["on"]), ("on", [])]:
        assert (crm.sync({1: plan}), crm.news()) == ({1: "completed"}, news)
    client.pause_queue("crm")
    for plan in ("off", "on"):
        assert crm.sync({1: plan})[1] != "completed"
    client.resume_queue("crm")
    assert (crm.sync({1: "on"}), crm.news()) == ({1: "completed"}, ["off", "on"])


def test_it_takes_over_from_rerun_and_sends_only_what_is_out_of_step(crm):
    for table in ({1: "a", 2: "a", 3: "a"}, {1: "a", 2: "b", 3: "b"}):
        crm.sync(table, on_changed_row="rerun")
    crm.news()
    assert set(crm.sync({1: "a", 2: "b", 3: "a"}).values()) == {"completed"}
    assert crm.updates()[-1:] == [(3, *crm.news())] == [(3, "a")]


def test_an_edit_replaces_a_job_that_fails_before_or_during_the_call(crm, client):  # noqa: F811
    assert crm.sync({1: "bad", 2: "slow"}, {"bad": "refused", "slow": "snoozed"})[1] == "failed"
    advance_clock(client, DAY)
    states = crm.sync({1: "good", 2: "good"}, {"slow": "refused"}, retry_failed=True)
    assert (states, crm.news()) == ({1: "completed", 2: "completed"}, ["good", "good"])


@pytest.mark.proof
def test_without_a_key_a_row_is_sent_again_after_its_earlier_job(crm, client, capfd):  # noqa: F811
    crm.sync({1: "old"}, {"old": "snoozed"}, key=None)
    assert (crm.sync({1: "new"}, key=None), crm.news()) == ({1: "completed"}, ["new"])
    advance_clock(client, DAY)
    assert (crm.sync({1: "new"}, key=None), crm.news()) == ({1: "completed"}, ["old", "new"])
    assert "1 row again, since earlier values ran after them" in capfd.readouterr().err


@pytest.mark.proof
def test_the_table_outranks_a_correction(crm, client):  # noqa: F811
    crm.sync({1: "a"}, {"a": "refused"})
    client.retry_with_payload("crm", client.job_id_of("crm", "1"), {"id": 1, "plan": "b"})
    assert (crm.sync({1: "a"}), crm.news()) == ({1: "completed"}, ["b", "a"])


def test_the_error_for_a_changed_row_says_which_mode_suits(crm):
    crm.sync({1: "a"})
    with pytest.raises(ValueError, match=r'"sync" if the handler has effects.*"rerun".*a model'):
        crm.sync({1: "b"}, on_changed_row="fail")


@pytest.mark.proof
@pytest.mark.parametrize("locale", ["en", "da", "cy", "et", "en-u-kn-ka-shifted"])
def test_the_latest_job_is_found_in_each_collation(dsn, locale):
    name = f"collated_{os.getpid()}"
    with psycopg.connect(dsn, autocommit=True) as admin:
        admin.execute(
            f"create database {name} template template0 encoding 'UTF8'"
            f" locale_provider icu icu_locale '{locale}'"
        )
        try:
            install.install(own := make_conninfo(dsn, dbname=name))
            with psycopg.connect(own, autocommit=True) as connection:
                client = Client(connection=connection)
                client.create_queue("q")
                for row, pair in enumerate(map("".join, product("09adf", repeat=2))):
                    sent = edited_id(str(row), "")[:-64] + 32 * pair
                    client.enqueue_job("q", dedup_id=sent)
                    latest = "select latest_id from pgbaton.spark_latest('q', %s)"
                    assert connection.execute(latest, [[str(row)]]).fetchall() == [(sent,)]
        finally:
            admin.execute(f"drop database {name} with (force)")


class DriverCrash(Exception):
    pass


@pytest.mark.proof
@pytest.mark.parametrize("on_exhausted", ["block", "continue"])
def test_a_month_of_edits(crm, client, monkeypatch, on_exhausted):  # noqa: F811
    """The month outlasts the retention, and each day's input may leave rows out."""
    chance = seeded(f"a month of edits, {on_exhausted}")
    client.create_fifo_queue("crm", on_exhausted, max_attempts=3, retry_delay=QUICK)
    plans = ["active", "paused", "ended"]
    table, checked = dict.fromkeys(range(9), "active"), 0

    def crash(*_, **__):
        raise DriverCrash

    for _ in range(30):
        table |= {row: chance.choice(plans) for row in chance.sample(sorted(table), 4)}
        fates = ["refused", "snoozed", "lost reply", "crash", None]
        trouble = {chance.choice(plans): chance.choice(fates)}
        window = dict(chance.sample(sorted(table.items()), chance.choice([5, 9])))
        with monkeypatch.context() as patch, suppress(DriverCrash):
            if step := chance.choice(["enqueue", "process", *[None] * 6]):
                patch.setattr(module, step, crash)
            states = crm.sync(window, trouble, retry_failed=chance.random() < 0.5)
            completed = [row for row, state in states.items() if state == "completed"]
            in_crm = dict(crm.updates())
            assert [in_crm[row] for row in completed] == [table[row] for row in completed]
            checked += len(completed)
        advance_clock(client, DAY)
        client.run_maintenance()

    assert checked > 30
    assert set(crm.sync(table, retry_failed=True).values()) == {"completed"}
    assert dict(crm.updates()) == table
    crm.news()
    crm.sync(table)
    assert crm.news() == []
