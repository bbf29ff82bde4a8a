"""`pgbaton worker list` marks a silent worker, and `pgbaton worker release` recovers its jobs."""

import re

import psycopg
import pytest
from internals import age_heartbeats

from pgbaton import JobState

pytestmark = pytest.mark.slow


@pytest.fixture
def held(client):
    job_id = client.enqueue_job("mail", max_attempts=2)
    client.worker_heartbeat("killed")
    client.claim_job_batch("killed", ["mail"], lease="1 hour")
    return job_id


def silence(dsn):
    with psycopg.connect(dsn) as conn:
        age_heartbeats(conn, ["killed"], "3 minutes")


def test_only_a_silent_worker_is_marked(run, client, dsn, held):
    assert run("worker", "list").stderr == ""
    silence(dsn)
    client.worker_heartbeat("well")
    listed = run("worker", "list")
    assert re.findall(r"^(\w+) .* silent *$", listed.stdout, re.MULTILINE) == ["killed"]
    assert "`pgbaton worker release WORKER`" in listed.stderr
    assert [row["is_silent"] for row in run.json("worker", "list")] == [True, False]
    assert "`pgbaton worker release killed`" in run("doctor").stdout


def test_a_release_asks_first_and_names_the_risk(run, client, dsn, held, monkeypatch):
    unasked = run("worker", "release", "killed")
    assert unasked.exit_code == 2
    assert re.search("holds 1 job and seems alive.*run twice", unasked.stderr)
    silence(dsn)
    monkeypatch.setattr("pgbaton.cli._io._is_asked", lambda: True)
    refused = run("worker", "release", "killed", input="n\n")
    assert (refused.exit_code, "is silent" in refused.stderr) == (1, True)
    assert client.get_job(held).state is JobState.ACTIVE
    assert "released 1 job" in run("worker", "release", "killed", input="y\n").stderr
    assert [job.id for job in client.claim_job_batch("next", ["mail"])] == [held]


def test_a_script_releases_with_yes(run, held):
    missed = run("worker", "release", "kiled", "--yes")
    assert (missed.exit_code, "`pgbaton worker list`" in missed.stderr) == (0, True)
    done = run.json("worker", "release", "killed", "--yes")
    assert done == {"worker_id": "killed", "released": 1}


def test_a_worker_that_is_busy_elsewhere_is_listed_for_its_queue(run, client, dsn):
    client.create_queue("exports")
    pairs = [("exports", None), ("mail", "welcome"), ("mail", "digest")]
    for name in ("busy", "killed"):
        client.worker_heartbeat(name, subscriptions=pairs)
    client.worker_heartbeat("other", subscriptions=pairs[:1])
    silence(dsn)
    assert [row["worker_id"] for row in run.json("worker", "list", "mail")] == ["busy"]
    assert "exports, mail (welcome, digest)" in run.out("worker", "list", "mail")
