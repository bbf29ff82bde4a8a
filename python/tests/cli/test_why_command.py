"""`job why` and `key show` print the rows of wait_causes, and what they suggest can be pasted."""

import re
import shlex

import pytest
from commands import fail_one

from pgbaton.cli._app import COMMANDS, GROUPS, PANEL_OF


def commands_in(text):
    return [shlex.split(one) for one in re.findall("`pgbaton ([^`]+)`", text)]


def fail_with(client, error, **options):
    client.enqueue_job("mail", max_attempts=5)
    [job] = client.claim_job_batch("w", ["mail"])
    client.fail_job(job.id, error, job.lease_token, **options)
    return job.id


def test_every_cause_has_its_commands(run, client):
    dead = fail_one(client)
    key = client.get_job(dead).singleton_key
    behind = client.enqueue_job("orders", singleton_key=key)
    client.pause_queue("orders")
    wanted = [
        ["job", "retry", str(dead)], ["job", "skip", str(dead)], ["queue", "resume", "orders"],
    ]  # fmt: skip
    assert commands_in(run.out("job", "why", behind)) == wanted
    assert commands_in(run("key", "show", "orders", key).stderr) == wanted


def test_a_call_in_an_error_stays_text(run, client):
    job = fail_with(client, "see pgbaton.resume_queue('mail')", retryable=False)
    assert "  Error: see pgbaton.resume_queue('mail')\n" in run.out("job", "why", job)


def test_the_parent_is_explained_with_its_priority(run, client):
    client.set_queue_limits("mail", max_running=1)
    client.enqueue_batch("mail", [1, 2])
    parent = client.enqueue_job("mail", priority=30)
    child = client.enqueue_job("orders", singleton_key="k", after=[parent])
    client.claim_job_batch("w", ["mail"])
    said = run.out("job", "why", child)
    assert f"Job {parent} has priority 30" in said
    limit, priority = commands_in(said.replace("COUNT", "2").replace("PRIORITY", "500"))
    run.out(*limit)
    run.out(*priority)
    assert [job.id for job in client.claim_job_batch("w", ["mail"])] == [parent]


def test_a_payload_is_corrected(run, client):
    job = client.enqueue_job("orders", singleton_key="k")
    [claimed] = client.claim_job_batch("w", ["orders"])
    client.fail_job(job, "KeyError: 'to'", claimed.lease_token, retryable=False)
    run.out(*commands_in(run.out("job", "why", job).replace("PAYLOAD", "7"))[-1])
    assert client.get_job(job).payload == 7


def test_json_has_the_rows_only_on_request(run, client):
    job = fail_one(client)
    assert run.json("job", "why", job) == {"job_id": job, "why": client.why_not_running(job)}
    [cause] = run.json("job", "why", job, "--causes")["causes"]
    assert cause["action"] == "retry_job"
    assert cause["arguments"] == {"queue": "orders", "job_id": job}


@pytest.mark.parametrize(("error", "is_overload"), [("HTTP 503", True), ("order 429 gone", False)])
def test_commands_agree_on_overload(run, client, error, is_overload):
    job = fail_with(client, error, retry_in="2 hours")
    for said in (run.out("job", "why", job), run("job", "retry", "--queue", "mail").output):
        assert ("pgbaton queue limit" in said) is is_overload
        assert ("pgbaton job reschedule" in said) is not is_overload


def test_a_long_cause_selects_its_jobs(run, client):
    fail_with(client, "HTTPError: 503 " + "Service Unavailable " * 8 + "at last", retryable=False)
    [cause] = re.findall("HTTPError.*at last", run.out("dlq", "causes"))
    assert run.json("job", "retry", "--cause", cause, "--dry-run") == {"jobs": 1}


def test_help_groups_all_commands_and_says_where_to_start(run):
    assert PANEL_OF.keys() == {*COMMANDS, *GROUPS}
    said = run.out("--help")
    assert said.index("PGBATON_DSN") < said.index("For operators") < said.index("spark-zip")
    assert "bool" not in said + run.out("job", "--help") + run.out("job", "why", "--help")
