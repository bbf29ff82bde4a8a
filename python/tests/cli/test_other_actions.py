"""A command that has no effect names the one that has, and doctor says first what it found."""

import re
import shlex

import pytest
from commands import fail_one

from pgbaton.cli._hints import in_commands

pytestmark = pytest.mark.slow

TAG = "it's -a tag"


@pytest.fixture(autouse=True)
def labels(client):
    client.set_fifo_mode("mail", False)


def named(result):
    """The words of the first command in a hint."""
    return shlex.split(re.findall(r"hint: .*?`pgbaton ([^`]*)`", result.stderr)[0])


def job_in(client, state, queue="mail", **options):
    options = {"tags": [TAG], "max_attempts": 5, "singleton_key": "k"} | options
    job_id = client.enqueue_job(queue, {"n": 1}, **options)
    if state != "pending":
        [job] = client.claim_job_batch("w", [queue])
    if state == "completed":
        client.complete_job(job.id, None, job.lease_token)
    elif state == "snoozed":
        client.release_jobs([job.id], job.lease_token, "1 hour")
    elif state == "retry":
        client.fail_job(job.id, "down", job.lease_token, retry_in="1 hour")
    elif state == "failed":
        client.fail_job(job.id, "bad", job.lease_token, retryable=False)
    return job_id


@pytest.mark.parametrize(
    ("command", "state", "instead"),
    [
        ("job retry", "retry", "reschedule"),
        ("job retry --dry-run", "snoozed", "reschedule"),
        ("dlq requeue", "retry", "reschedule"),
        ("job skip", "retry", "cancel"),
        ("job skip --yes --state pending", "pending", "cancel"),
        ("job cancel", "failed", "skip"),
        ("job reschedule", "failed", "retry"),
        ("job priority --to 1", "failed", "retry"),
        ("job delete", "active", "cancel"),
        ("job delete", "completed", "delete"),
        ("job delete --for-good", "pending", "cancel"),
    ],
)
def test_an_empty_action_names_a_command_that_applies(run, client, command, state, instead):
    job_in(client, state)
    client.enqueue_job("mail", delay="1 day")
    options = ["--tag", TAG, "--key", "k", "--payload", "n=1", "--created-after", "2020-01-01"]
    empty = run(*command.split(), *options)
    assert (empty.exit_code, named(empty)[:2]) == (0, ["job", instead])
    assert run.json(*named(empty), "--dry-run") == {"jobs": 1}


def test_jobs_that_are_well_get_no_advice(run, client):
    client.enqueue_job("mail", delay="1 day")
    assert run("job", "retry", "--queue", "mail").stderr == "retried 0 jobs\n"
    assert run("job", "skip", "--queue", "mail").stderr == "no matching jobs\n"
    job_in(client, "retry")
    assert run.json(*named(run("job", "retry", "--queue", "mail")), "--dry-run") == {"jobs": 1}


@pytest.mark.parametrize(
    ("command", "state", "instead"),
    [
        ("skip --yes", "retry", "cancel"),
        ("retry", "retry", "reschedule"),
        ("reschedule", "failed", "retry"),
        ("cancel --yes", "failed", "skip"),
        ("delete --yes", "completed", "delete --for-good"),
    ],
)
def test_a_refused_id_names_a_command(run, client, command, state, instead):
    job_id = job_in(client, state)
    assert named(run("job", *command.split(), job_id)) == ["job", *instead.split(), str(job_id)]


def test_a_resume_names_what_still_holds_jobs(run, client):
    client.set_tenant_mode("orders")
    job_in(client, "retry", "orders", tenant="acme")
    assert "hint" not in run("queue", "resume", "orders").stderr
    client.pause_tenant("orders", "acme", "1 hour")
    assert "--resume" in named(run("queue", "resume", "orders"))
    resumed = run("queue", "tenants", "orders", "acme", "--resume")
    assert run.json(*named(resumed), "--dry-run") == {"jobs": 1}
    client.pause_key("orders", "k")
    assert named(run("queue", "resume", "orders")) == ["queue", "paused", "orders"]
    client.pause_queue("orders")
    assert named(run("queue", "resume", "orders", "--key", "k")) == ["queue", "resume", "orders"]


def test_tenants_are_listed_with_their_failures(run, client):
    client.set_tenant_mode("mail")
    for state in ("retry", "retry", "failed"):
        job_in(client, state, tenant="acme")
    assert run.out("queue", "tenants", "mail").split()[-2:] == ["2", "1"]
    [counts] = run.json("queue", "tenants", "mail")["tenants"]
    assert counts.items() >= {"name": "acme", "retrying": 2, "failed": 1, "snoozed": 0}.items()


def test_doctor_puts_the_worst_first_except_in_json(run, client):
    fail_one(client)
    client.enqueue_job("mail")
    client.pause_queue("mail")
    checks = client.health()
    shown = re.findall("(?m)^(?:critical|warning|info) +(.*)", run("doctor").stdout)
    assert shown == [finding.headline for finding in client.findings()]
    in_json = re.findall('"check_name": "(.*)"', run("doctor", "--json").stdout)
    assert in_json == [check.check_name for check in checks]


def test_the_advice_to_change_a_limit_cannot_be_run_to_remove_it():
    assert (
        in_commands("pgbaton.set_queue_limits('mail', …)") == "`pgbaton queue limit mail OPTIONS`"
    )
