"""Each interface refuses a key or a tenant that the queue would ignore, and names both remedies."""

from __future__ import annotations

import re
import shlex

import pytest
from commands import Command
from typer.testing import CliRunner

from pgbaton import InvalidState, task

pytestmark = pytest.mark.slow

OPTIONS = {"key": {"singletonKey": "a"}, "tenant": {"tags": ["tenant:a"]}}
SWITCHES = {"key": "set_fifo_mode", "tenant": "set_tenant_mode"}


def commands_in(text):
    return [shlex.split(command) for command in re.findall("`pgbaton ([^`]*)`", text)]


@pytest.mark.parametrize("has_effect", [True, False], ids=["on", "labels"])
@pytest.mark.parametrize("what", OPTIONS)
def test_all_refuse_until_a_named_command_is_run(
    gateway, gateway_dsn, client, queue, monkeypatch, what, has_effect
):
    monkeypatch.setenv("PGBATON_DSN", gateway_dsn)
    run = Command(CliRunner())
    given = {"singleton_key" if what == "key" else "tenant": "a"}
    named = task(queue, "named", **{what: lambda name: name})(lambda name: None)
    calls = [lambda: client.enqueue_job(queue, **given), lambda: named.enqueue(client, "a")]
    one = ("enqueue", queue, f"--{what}", "a")
    file = ("enqueue", queue, "--lines", "-", f"--{what}-field", "id")
    request = {"value": 1, "options": OPTIONS[what]}

    for call in calls:
        with pytest.raises(InvalidState, match=f"has a {what}, which queue") as refusal:
            call()
        assert refusal.value.diag.message_hint.count(f"{SWITCHES[what]}('{queue}', ") == 2
    answer = gateway.ask("POST", f"/{queue}/api/queue/enqueue", json=request)
    assert (answer.status_code, answer.json()["code"]) == (409, "PB003")
    on, off = commands_in(answer.json()["hint"])
    for done in (run(*one), run(*file, input='{"id": "a"}')):
        assert (done.exit_code, commands_in(done.stderr)) == (1, [on, off])
    assert client.queue_stats(queue)[0].total == 0

    run.out(*(on if has_effect else off))
    for call in calls:
        call()
    gateway.post(f"/{queue}/api/queue/enqueue", request)
    run.out(*one)
    run.out(*file, input='{"id": "a"}')
    assert client.queue_stats(queue)[0].total == 5
    [info] = [info for info in client.list_queues() if info.queue == queue]
    assert getattr(info, f"{what}s_are_labels") != has_effect
