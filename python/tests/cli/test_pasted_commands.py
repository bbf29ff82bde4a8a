"""A suggested command works when it is pasted into a shell, whatever the names in it are."""

import re
import shutil
import subprocess

import psycopg
import pytest
from commands import fail_one

from pgbaton._util.text import printable, shell_word
from pgbaton.cli._hints import in_commands

NAMES = [
    "Baker's Shop",
    "Moulin\u00a0SA",
    "青空\u3000商店",
    "-\u200d%s\\n'\"!$HOME`id`",
    "-x",
    "--",
    "a`b",
    "back\\slash\\u0041",
    "two  spaces ",
    "force => true",
    "…",
    "=ls",
    "\U000e0041*",
]
WITH_CONTROLS = ["\x1b[31m\r\nforged\t\x9b", "ends\n\n", "\n"]
AWKWARD = "-it's\u00a0`a` \\"
"""For the cases that start many commands."""


def words_of(line, shell="sh"):
    """The arguments that a shell makes of a command line."""
    done = subprocess.run([shell, "-c", f"printf '%s\\0' {line}"], capture_output=True, check=True)
    return done.stdout.decode().split("\0")[:-1]


def pasted(output, start):
    """The words of the first suggested command that starts with these."""
    assert all(line.isprintable() for line in output.split("\n"))
    return words_of(re.search(f"`pgbaton ({start}[^`\n]*)`", output)[1])


@pytest.mark.parametrize("shell", ["sh", "bash"])
def test_a_shell_reads_each_word_back(shell):
    names = [*NAMES, *WITH_CONTROLS, "", *map(chr, range(1, 256))]
    line = " ".join(map(shell_word, names))
    assert line.isprintable()
    assert "`" not in line
    assert words_of(line, shutil.which(shell)) == names


@pytest.mark.slow
@pytest.mark.parametrize("name", [*NAMES, *WITH_CONTROLS])
def test_a_tenant_is_resumed(run, client, name):
    client.set_tenant_mode("mail")
    job = client.enqueue_job("mail", tenant=name)
    client.pause_tenant("mail", name, "1 hour")
    assert "is resumed" in run(*pasted(run.out("job", "why", job), "queue tenants")).stderr
    assert len(client.claim_job_batch("w")) == 1


@pytest.mark.slow
@pytest.mark.parametrize("key", [AWKWARD + "\n", "\x01" * 1024, "\\" * 1024], ids=range(3))
@pytest.mark.parametrize("queue", ["orders", AWKWARD])
def test_a_key_is_resumed(run, client, queue, key):
    client.create_fifo_queue(queue, max_attempts=1)
    job = client.enqueue_job(queue, singleton_key=key)
    client.pause_key(queue, key)
    run.out(*pasted(run.out("job", "why", job), "queue resume"))
    assert len(client.claim_job_batch("w")) == 1


def test_a_worker_is_released(run, client):
    job = client.enqueue_job("orders", singleton_key="k")
    client.claim_job_batch(AWKWARD + "\n")
    refused = run("job", "reschedule", job).stderr
    worker, release, *rest = pasted(refused, "worker release")
    assert run(worker, release, "--yes", *rest).stderr == "released 1 job\n"


@pytest.mark.slow
def test_the_notes_on_a_queue(run, client):
    client.create_queue(AWKWARD)
    enqueue = ("enqueue", "--key", "k", "--tenant", "a", "--", AWKWARD)
    run.out(*pasted(run(*enqueue).stderr, "queue tenants --on"))
    run.out(*pasted(run(*enqueue).stderr, "queue update --fifo"))
    job = int(run.out(*enqueue))
    [claimed] = client.claim_job_batch("w")
    client.fail_job(job, "down", claimed.lease_token, retry_in="1 hour")
    client.pause_queue(AWKWARD)
    notes = run("doctor").stdout
    run.out(*pasted(notes, "job reschedule"), "--yes")
    run.out(*pasted(run.out("job", "why", job), "queue resume"))
    assert client.get_queue(AWKWARD).has_tenants
    assert len(client.claim_job_batch("w")) == 1


def test_the_hints_after_a_resume(run, client):
    client.set_tenant_mode("orders")
    client.pause_tenant("orders", AWKWARD, "1 hour")
    fail_one(client, key=AWKWARD)
    run.out(*pasted(run("queue", "resume", "orders").stderr, "queue tenants"))
    assert client.list_tenants("orders", tenant=AWKWARD) == []
    resumed = run("queue", "resume", "orders", "--key", AWKWARD)
    assert run.json(*pasted(resumed.stderr, "job retry"))["retried"] == 1


def test_the_next_page_of_tenants(run, client):
    client.set_tenant_mode("mail")
    client.enqueue_jobs("mail", [{"tenant": "a\u00a0"}, {"tenant": "a\u00a1"}])
    more = re.search("pass (--after .*)", run("queue", "tenants", "mail", "--limit", 1).stderr)[1]
    [row] = run.json("queue", "tenants", "mail", *words_of(more))["tenants"]
    assert row["name"] == "a\u00a1"


def test_advice_that_stays_sql_keeps_its_names(dsn):
    with psycopg.connect(dsn) as conn:
        for name in [*NAMES, *WITH_CONTROLS]:
            [(literal,)] = conn.execute("select quote_literal(%s::text)", [name])
            shown = printable(in_commands(f"pgbaton.grant_queue({literal})"))
            assert conn.execute("select " + re.search("E?'.*'", shown)[0]).fetchone() == (name,)


def test_advice_without_names_shows_what_must_be_added():
    assert in_commands("pgbaton.set_queue_limits()") == "`pgbaton queue limit OPTIONS`"


@pytest.mark.slow
def test_doctor_wraps_no_command(run, client, monkeypatch):
    fail_one(client)
    commands = re.findall("`.*?`", run("doctor").stdout)
    monkeypatch.setenv("COLUMNS", "40")
    monkeypatch.setenv("TTY_COMPATIBLE", "1")
    narrow = run("doctor").stdout
    assert max(len(line) for line in narrow.splitlines() if "blocked by" in line) <= 40
    assert re.findall("`.*?`", narrow) == commands != []
