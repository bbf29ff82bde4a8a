"""job types, worker stats, ready waits and locked keys."""

import re
import shlex
from datetime import UTC, datetime, timedelta

import psycopg
import pytest
from commands import fail_one
from figures import type_row
from internals import end_delay, set_created_at
from psycopg.conninfo import make_conninfo
from rich.cells import cell_len

from pgbaton import Client


def listed_by(run, said):
    words = shlex.split(re.findall("`pgbaton (job list[^`]*)`", said)[0])
    return [job["id"] for job in run.json(*words)["jobs"]]


@pytest.mark.parametrize("command", ["job types", "worker stats"])
def test_figures_name_their_periods_and_lead_to_their_jobs(run, client, command):
    fail_one(client)
    ids = client.enqueue_batch("mail", range(3), job_type="it's mail")
    bad, *good = client.claim_job_batch("host 1", ["mail"])
    client.fail_job(bad.id, "no", bad.lease_token)
    client.complete_jobs([job.id for job in good], bad.lease_token)
    words = [*command.split(), "--queue", "mail", "--period", "2 hours", "--earlier-by", "1 day"]
    result = run(*words)
    assert re.search(r" 2 \(0\) +1 \(0\) +0 \(0\) ", result.stdout)
    assert "the last 2 hours; in parentheses: the 2 hours that ended 1 day ago" in result.stderr
    assert sorted(listed_by(run, result.stderr)) == ids
    assert [(row["completed"], row["failed_attempts"]) for row in run.json(*words)] == [(2, 1)]
    assert "PB001" in run(*command.split(), "--queue", "typo").stderr


@pytest.mark.parametrize("width", [80, 100, 120])
def test_300_types_fit_a_terminal(run, dsn, monkeypatch, width):
    figures = {
        "backlog": 123_456,
        "completed": 1_234_567,
        "earlier_completed": 7_654_321,
        "mean_wait_seconds": 754.0,
        "mean_run_seconds": 0.0733333,
        "last_enqueued_at": datetime.now(UTC),
    }
    names = [f"shop.billing.tasks.請求書_{n:03}" for n in range(300)]
    rows = [type_row(name, is_sampled=True, **figures) for name in names]
    monkeypatch.setattr(Client, "job_type_stats", lambda *_: rows)
    monkeypatch.setenv("COLUMNS", str(width))
    page = run.out("job", "types", "--limit", 300)
    assert max(map(cell_len, page.splitlines())) <= width
    assert all(name in page for name in names)
    assert len(re.findall(r"~1,234,567 .* 12m 34s +73ms .*\n  earlier .* ~7,654,321", page)) == 300
    said = run("job", "types").stderr
    assert "30 of 300 job types are shown" in said
    assert "estimated from a sample" in said


@pytest.mark.parametrize("order", ["busiest", "failed", "lost", "wait", "run", "slower", "fewer"])
def test_sorting_finds_a_type_beyond_the_limit(run, dsn, monkeypatch, order):
    rows = [
        type_row("busiest", completed=900, earlier_completed=1000),
        type_row("failed", failed_attempts=5),
        type_row("lost", lost_leases=5),
        type_row("wait", mean_wait_seconds=5.0),
        type_row("run", mean_run_seconds=60.0, earlier_mean_run_seconds=50.0),
        type_row("slower", mean_run_seconds=1.0, earlier_mean_run_seconds=0.1),
        type_row("fewer", earlier_completed=50),
    ]
    monkeypatch.setattr(Client, "job_type_stats", lambda *_: rows)
    assert run.json("job", "types", "--sort", order, "--limit", 1)[0]["job_type"] == order


def test_a_delay_is_not_shown_as_waiting(run, client, warm):
    job = client.enqueue_job("mail", delay="1 hour")
    set_created_at(warm.get(), job, datetime.now(UTC) - timedelta(hours=51))
    end_delay(warm.get(), job)
    client.run_maintenance()
    for command in ("stats", "top", "report --out -"):
        assert "2d 3h" not in run.out(*command.split())
    assert re.search(r"ready for\s+mail .*\dm?s", run.out("stats"))
    assert run.json("stats", "mail")[0]["oldest_ready_age"] > 50 * 3600
    metrics = dict(re.findall(r'(\w+){queue="mail"} (.*)', run.out("metrics", "--once")))
    assert 0 < float(metrics["pgbaton_ready_wait_seconds"]) < 600
    assert float(metrics["pgbaton_oldest_ready_age_seconds"]) > 50 * 3600


def test_a_locked_key_is_not_called_free(run, client, dsn):
    with psycopg.connect(dsn) as producer:
        Client(connection=producer).enqueue_job("orders", singleton_key="k")
        said = run("key", "show", "orders", "k").stderr
        assert "key k is locked" in said
        assert str(producer.info.backend_pid) in said
        assert run.json("key", "show", "orders", "k")["key"]["why_locked"]
        producer.rollback()
    assert "key k is free" in run("key", "show", "orders", "k").stderr


def test_audit_shows_each_changed_setting(run, client):
    client.update_queue("mail", max_attempts=7, lease="9 minutes", retention="33 days")
    said = run.out("audit", "--limit", 1)
    assert re.search(r"max_attempts\D+1\D+7", said)
    assert "33 days" in said


@pytest.mark.slow
def test_a_monitor_can_use_the_reading_commands(run, client, dsn):
    job = fail_one(client)
    monitor = make_conninfo(dsn, options="-c role=pgbaton_monitor")
    expected = {
        "stats": "ready for",
        "top": "oldest",
        "report --out -": "ready for",
        "metrics --once": "pgbaton_up 1",
        "key show orders k": "printer on fire",
        f"job show {job}": "printer on fire",
    }
    for command, text in expected.items():
        assert text in run.out(*command.split(), "--dsn", monitor)
    assert run("doctor", "--dsn", monitor).exit_code == 3
