"""Every command prints users' text as text, and none prints the password of a bad DSN."""

import re

import pytest
from typer.main import get_command

from pgbaton.cli import app

pytestmark = pytest.mark.slow


TEXT = "[bold]:email:\x1b[31m\x9b\u202e\r\nforged"
QUEUE = "app:email:send"
# These print no data, or run until they are stopped.
WITHOUT_DATA = {"install", "upgrade", "serve", "worker run"}


def commands(group, prefix=""):
    for name, command in group.commands.items():
        if hasattr(command, "commands"):
            yield from commands(command, f"{name} ")
        elif any(parameter.name == "dsn" for parameter in command.params):
            yield prefix + name, command


COMMANDS = dict(commands(get_command(app)))


def words_for(name, queue, job):
    values = {"queue": queue, "name": queue, "cron": "0 0 * * *", "job": job, "jobs": job}
    options = {"--yes": [], "--once": [], "--key": [TEXT], "--out": ["-"]}
    words = name.split()
    if words[0] in ("job", "dlq") and "list" not in words:
        del options["--key"]  # a filter excludes ids
    for parameter in COMMANDS[name].params:
        if parameter.param_type_name == "argument":
            if parameter.required or parameter.name in values:
                words.append(values.get(parameter.name, 1))
        elif parameter.required:
            words += [parameter.opts[0], 1]
        elif parameter.opts[0] in options:
            words += [parameter.opts[0], *options[parameter.opts[0]]]
    return words


@pytest.mark.parametrize("name", sorted(COMMANDS.keys() - WITHOUT_DATA))
def test_text_stays_text(run, client, name):
    client.create_fifo_queue(QUEUE, max_attempts=1)
    client.create_schedule(QUEUE, QUEUE, "0 0 1 1 *", singleton_key=TEXT)
    client.enqueue_job(QUEUE, TEXT, singleton_key=TEXT, dedup_id=TEXT, headers={"h": TEXT})
    [job] = client.claim_job_batch(":email:[bold]", [QUEUE])
    client.fail_job(job.id, TEXT, job.lease_token)
    good = words_for(name, QUEUE, job.id)
    for words in (words_for(name, TEXT, job.id), good, [*good, "--json"]):
        result = run(*words)
        assert isinstance(result.exception, SystemExit | None)
        # Piped metrics are in Prometheus's format, and HTML may have line breaks.
        text = result.stderr + ("" if name == "metrics" else result.stdout)
        assert not re.search("[\x1b\x9b\u202e\r✉📧]", text), text
        assert name == "report" or "\nforged" not in text
        assert text.count(":email:\\") == text.count("[bold]:email:\\")


def test_json_keeps_the_value(run, client):
    job = client.enqueue_job("orders", TEXT, singleton_key=TEXT)
    shown = run.json("job", "show", job)
    assert shown["payload"] == shown["singleton_key"] == TEXT


@pytest.mark.parametrize("name", sorted(COMMANDS))
def test_a_bad_dsn_is_not_quoted(run, name):
    result = run(*words_for(name, "mail", 1), "--dsn", "mysql://app:hunter@db/shop")
    assert "invalid connection string" in result.stderr
    assert "hunter" not in result.output
