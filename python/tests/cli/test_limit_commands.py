"""pgbaton queue limit and limits, as docs/limits.md has them."""

from __future__ import annotations

import re
import shlex

from commands import Command

from pgbaton import Client, _assemble

PAGE = _assemble.source_root() / "docs" / "limits.md"


def test_documented_limit_commands_run_and_show_the_limits(client: Client, run: Command) -> None:
    client.create_queue("webhooks")
    client.create_fifo_queue("hooks")
    change, look = re.findall(r"```sh\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)
    for line in (change + look).splitlines():
        said = run.out(*shlex.split(line)[1:])
    assert all(word in said for word in ("mail", "webhooks", "60", "1m", "10", "key rate burst"))


def test_limits_stay_until_they_are_reset(client: Client, run: Command) -> None:
    run.out("queue", "limit", "mail", "--max-running", "4")
    run.out("queue", "limit", "mail", "--rate", "6", "--per", "1 minute")
    assert run.json("queue", "limit", "mail") == run.json("queue", "limits", "mail")
    assert [(one.max_running, one.rate_count) for one in client.list_queues(only_limited=True)] == [
        (4, 6)
    ]
    assert "22023" in run("queue", "limit", "mail", "--reset", "typo").stderr
    run.out("queue", "limit", "mail", "--reset", "rate")
    assert [(one.max_running, one.rate_count) for one in client.list_queues(only_limited=True)] == [
        (4, None)
    ]
    run.out("queue", "limit", "mail", "--reset", "all")
    assert client.list_queues(only_limited=True) == []


def test_settings_are_shown_as_stored_and_can_be_reset(client: Client, run: Command) -> None:
    assert "retention 2d" in run("queue", "create", "new", "--retention", "48 hours").stderr
    before = client.list_queues()
    update = ("queue", "update", "new")
    said = run(*update, "--lease", "90 s", "--backoff", "48 h", "--max-attempts", "unlimited")
    assert "max_attempts none, backoff_schedule [2d], lease 1m 30s" in said.stderr
    said = run(*update, "--reset", "backoff", "--reset", "max-attempts", "--reset", "lease")
    assert "max_attempts 20" in said.stderr
    assert client.list_queues() == before


def test_a_refused_setting_leaves_the_mode(client: Client, run: Command) -> None:
    before = client.list_queues()
    assert run("queue", "update", "mail", "--fifo", "--max-lanes", "0").exit_code != 0
    assert client.list_queues() == before
