"""Tables and messages say what a person needs, and JSON keeps the exact values."""

import re
import shlex
from datetime import timedelta

import pytest
from commands import fail_one
from internals import add_past_sample
from rich.console import Console

from pgbaton.cli._text import shown


@pytest.mark.parametrize(
    ("value", "text"),
    [(0.0, "0"), (22 / 300, "0.073"), (1 / 86400, "0.000012"), (1234.56, "1,234.6")],
)
def test_fractions_are_short_and_never_round_to_zero(value, text):
    assert shown(value) == text


def test_the_history_of_a_slow_queue_is_per_minute(run, client, warm):
    others = "completed failed_attempts backlog dead_letters timed_jobs wait_seconds run_seconds"
    zeros = dict.fromkeys(others.split(), 0)
    add_past_sample(warm.get(), "mail", 10, enqueued=0, **zeros)
    add_past_sample(warm.get(), "mail", 5, enqueued=22, **zeros)
    head, *_, last = run.out("queue", "history", "mail").splitlines()
    assert "in /min" in head
    assert " 4.4 " in last
    rate = run.json("queue", "history", "mail")[-1]["enqueue_rate"]
    assert rate == pytest.approx(22 / 300, rel=0.002)


def test_blocked_says_that_it_counts_from_the_last_failure(run, client):
    job_id = fail_one(client)
    assert "last failure" not in run("blocked").stderr
    client.retry_job("orders", job_id)
    [job] = client.claim_job_batch("worker", ["orders"])
    client.fail_job(job.id, "again", job.lease_token, retryable=False)
    assert "blocked since: the last failure" in run("blocked").stderr


def test_job_list_shows_run_time_worker_priority_and_due_time(run, client):
    fail_one(client)
    client.enqueue_job("mail", priority=77, delay="150 minutes 30 seconds")
    _, delayed, failed = run.out("job", "list").splitlines()
    assert re.search(r" 77 .* in 2h 30m *$", delayed)
    assert re.search(r"ago +[\d.]+m?s +worker +printer on fire", failed)


def test_a_narrow_job_list_continues_below_each_row(run, client, monkeypatch):
    fail_one(client)
    monkeypatch.setattr("pgbaton.cli._io.out", lambda: Console(width=80))
    *_, row, rest = run.out("job", "list").splitlines()
    assert re.search(r"orders +k +failed +1 ", row)
    assert "worker id: worker; error message: printer on fire" in rest


def test_limits_of_one_queue(run, client):
    client.set_queue_limits("mail", max_running=2)
    assert [row["max_running"] for row in run.json("queue", "limits", "mail")] == [2]
    assert run("queue", "limits", "orders").stderr == "queue orders has no limits\n"
    assert "PB001" in run("queue", "limits", "typo").stderr


def test_audit_shows_the_old_value_of_a_setting(run, client):
    client.set_queue_limits("mail", max_running=2)
    client.set_queue_limits("mail", max_running=5)
    assert "max_running from 2 to 5" in run.out("audit")
    assert run.json("audit")[0]["reason"] == "max_running from 2 to 5"


def test_doctor_does_not_advise_retries_into_a_failure_that_goes_on(run, client):
    for _ in range(2):
        client.enqueue_job("mail", max_attempts=5)
    for job in client.claim_job_batch("w", ["mail"]):
        client.fail_job(job.id, "timeout", job.lease_token, retry_in="1 hour")
    said = run("doctor", "--details").stdout
    assert "fix the cause first" in said
    assert "`pgbaton job reschedule" not in said


def test_audit_does_not_shorten_a_reason(run, client):
    reason = "a long reason, " * 10 + "to its end"
    client.skip_job("orders", fail_one(client), reason)
    assert reason in run.out("audit")


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "doctor",
        "job retry --queue mail",
        "dlq requeue --queue mail",
        "queue tenants mail a --resume",
    ],
)
def test_advice_for_a_429_adds_a_rate_and_keeps_other_limits(run, client, command):
    client.set_queue_limits("mail", max_running=9)
    client.set_tenant_mode("mail")
    for error in ("HTTP 429", "timeout", "timeout"):
        client.enqueue_job("mail", error, max_attempts=5, tenant="a")
    for job in client.claim_job_batch("w", ["mail"]):
        client.fail_job(job.id, job.payload, job.lease_token, retry_in="1 hour")
    said = run(*command.split()).output
    assert "reschedule" not in said
    [advice] = re.findall("`pgbaton (queue limit [^`]*)`", said)
    run.out(*shlex.split(advice.replace("COUNT", "3").replace("INTERVAL", "1min")))
    [limits] = client.list_queues(only_limited=True)
    assert (limits.max_running, limits.rate_interval) == (9, timedelta(minutes=1))
