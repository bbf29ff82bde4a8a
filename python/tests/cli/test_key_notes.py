"""Commands say when keys order nothing, or stand in the way, and name the command that helps."""

import logging
import re
import shlex

import psycopg
import pytest

from pgbaton._client import ignored_keys

pytestmark = pytest.mark.slow

LINES = '{"id": 1}\n{"id": 2}\n'


def commands_in(text):
    return [shlex.split(command) for command in re.findall("`pgbaton ([^`]*)`", text)]


@pytest.mark.parametrize("queue", ["mail", "it's new", "-x"])
@pytest.mark.parametrize("remedy", [0, 1], ids=["order", "silence"])
def test_a_file_and_doctor_warn_until_a_named_command_is_run(run, client, queue, remedy):
    def said():
        load = run("enqueue", "--lines", "-", "--key-field", "id", "--", queue, input=LINES)
        doctor = run("doctor", "--json")
        assert load.exit_code == 0
        return load.stderr, doctor.stderr

    client.create_queue(queue, max_attempts=1)
    of_load, of_doctor = said()
    assert of_load.count(f"queue {queue} ignores keys") == 1
    assert commands_in(of_load) == commands_in(of_doctor)
    run.out(*commands_in(of_load)[remedy])
    assert said() == ("2 enqueued\n", "")


def test_the_note_does_not_fail_a_strict_doctor(run, client):
    client.enqueue_job("mail", singleton_key="a")
    client.run_maintenance()
    is_well = all(check.status == "ok" for check in client.health())
    done = run("doctor", "--strict")
    assert "queue mail ignores keys" in done.stdout
    assert done.exit_code == (0 if is_well else 3)


def test_no_note_without_keys_or_where_keys_take_effect(run, client):
    client.create_queue("one", "singleton")
    assert run("enqueue", "mail", "--lines", "-", input=LINES).stderr == "2 enqueued\n"
    assert run("enqueue", "one", "--lines", "-", "--key", "a", input=LINES).stderr == "2 enqueued\n"
    assert "ignores" not in run("doctor").output


def test_a_writer_asks_once_and_survives_a_refusal(client, dsn, caplog, monkeypatch):
    monkeypatch.setattr(ignored_keys, "_asked", set())
    with psycopg.connect(dsn) as conn, conn.transaction(force_rollback=True):
        for queue in ("mail", "orders", "mail"):
            ignored_keys.warn_once(conn, queue, logging.getLogger("pgbaton.spark"))
        conn.execute("set local role pg_monitor")
        assert not ignored_keys.are_ignored(conn, "mail")
        assert conn.execute("select 1").fetchone() == (1,)
    assert caplog.messages == [ignored_keys.warning("mail")]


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
