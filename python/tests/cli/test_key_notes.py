"""Commands say when keys stand in the way, and name the command that helps."""

import re
import shlex

import pytest

pytestmark = pytest.mark.slow

LINES = '{"id": 1}\n{"id": 2}\n'


def commands_in(text):
    return [shlex.split(command) for command in re.findall("`pgbaton ([^`]*)`", text)]


def test_creating_a_standard_queue_again_as_fifo(run, client):
    client.create_queue("hooks")
    refused = run("queue", "create", "hooks", "--policy", "fifo")
    assert commands_in(refused.stderr) == [["queue", "update", "--fifo", "hooks"]]
    run.out("queue", "update", "--fifo", "hooks")
    run.out("queue", "create", "hooks", "--policy", "fifo")


def test_a_purge_says_what_it_kept(run, client):
    assert run("dlq", "purge", "--yes").stderr == "0 purged\n"
    client.enqueue_job("orders", singleton_key="a")
    client.enqueue_job("mail")
    for job in client.claim_job_batch("w"):
        client.fail_job(job.id, "no", job.lease_token)
    for purged in (1, 0):
        said = run("dlq", "purge", "--yes").stderr
        assert said.startswith(f"{purged} purged; 1 kept, because they hold keys")
        assert "--force" in said
    assert run("dlq", "purge", "--yes", "--force").stderr == "1 purged\n"
