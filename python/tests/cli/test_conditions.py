"""No command ignores or widens a condition that it was given."""

import pytest
import typer.main

from pgbaton.cli import app
from pgbaton.cli._app import MAY_BE_EMPTY


def commands(command=None, words=()):
    command = command or typer.main.get_command(app)
    if not hasattr(command, "commands"):
        yield words, command
    for name, child in getattr(command, "commands", {}).items():
        yield from commands(child, (*words, name))


def refusal(command, words):
    """Only parses, so that a command that takes the words does not run."""
    with pytest.raises(typer.BadParameter) as refused:
        command.make_context("command", words)
    return refused.value.param, refused.value.message


def test_each_option_refuses_an_empty_value_and_is_combined_or_refused_when_repeated():
    options = [
        (command, one)
        for _, command in commands()
        for one in command.params
        if one.param_type_name == "option" and not one.is_flag
    ]
    assert len(options) > 300
    for command, one in options:
        if one.name not in MAY_BE_EMPTY:
            assert refusal(command, [one.opts[0], ""]) == (one, "it is empty")
        if not one.multiple:
            repeated = [one.opts[0], "1", one.opts[-1], "2"]
            assert refusal(command, repeated) == (one, "it is given more than once")


@pytest.mark.parametrize(
    "words",
    [
        ["dlq", "purge", "", "--yes"],
        ["queue", "pause", "mail", "--key", ""],
        ["queue", "update", "mail", "--fifo", "--no-fifo"],
        ["job", "cancel", "--yes", "--tag", "a", "--tag", ""],
        ["job", "cancel", "--yes", "--payload", "a=1", "--payload", "a=2"],
        ["job", "cancel", "--yes", "--payload", '{"a": 1}', "--payload", '{"b": 2}'],
        ["job", "cancel", "--yes", "--type", "a", "--untyped"],
    ],
)
def test_an_empty_argument_or_a_contradiction_is_a_usage_error(run, client, words):
    assert run(*words).exit_code == 2


@pytest.mark.parametrize("payload", ["a=", "=1", "{}", "[]", '""', "null", "a={}"])
def test_an_empty_payload_condition_cancels_nothing(run, client, payload):
    jobs = client.enqueue_batch("mail", [{"a": ""}, {"": 1}, [], "", None, {"a": {"b": 1}}])
    assert run("job", "cancel", "--queue", "mail", "--payload", payload, "--yes").exit_code == 1
    assert {job.state for job in client.list_jobs(jobs)} == {"pending"}


def test_repeated_payload_conditions_must_all_match(run, client):
    payloads = [{"shop": shop, "kind": kind} for shop in (1, "1", 2) for kind in ("mail", "refund")]
    jobs = client.enqueue_batch("mail", payloads)
    for kind, cancelled in (("kind=refund", jobs[1:4:2]), ('{"kind": "mail"}', jobs[:4])):
        assert run("job", "cancel", "--payload", "shop=1", "--payload", kind, "-y").exit_code == 0
        assert [job for job in jobs if client.get_job(job).state != "pending"] == cancelled


def test_a_hint_keeps_all_conditions(run, client):
    job = client.enqueue_job("mail", {"a": 1, "b": "x"})
    client.cancel_jobs(job_ids=[job])
    said = run("job", "delete", "--untyped", "--payload", "a=1", "--payload", "b=x", "-y").stderr
    assert "--untyped --payload a=1 --payload b=x" in said


def test_an_extra_argument_is_refused_without_its_password(run):
    done = run("install", "postgresql://shop:hunter2@db/shop")
    assert done.exit_code == 2
    assert "hunter2" not in done.output
