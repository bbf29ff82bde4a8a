"""People read one set of names for job states, and programs keep those of SQL."""

import re
from datetime import timedelta

import pytest
from rich.text import Text

from pgbaton import _assemble
from pgbaton.cli._states import STATE_NAMES, state_name
from pgbaton.models import JobState

ROOT = _assemble.source_root()


@pytest.fixture
def at_terminal(run, monkeypatch):
    """Runs a command as in a wide terminal, and returns its output without styles."""

    def out(*command):
        with monkeypatch.context() as patch:
            patch.setenv("TTY_COMPATIBLE", "1")
            patch.setenv("COLUMNS", "200")
            return Text.from_ansi(run.out(*command)).plain

    return out


def test_the_commands_the_dashboard_and_the_manual_agree():
    script = (ROOT / "python/pgbaton/http/static/states.js").read_text("utf-8")
    assert dict(re.findall(r'(?m)^  (\w+): "(.*)",$', script)) == STATE_NAMES
    assert STATE_NAMES.keys() == {*JobState, "given_up", "expired"}
    table = (ROOT / "docs/states.md").read_text("utf-8").split("## Names")[1].split("\n## ")[0]
    mapped = dict(re.findall(r"(?m)^\| ([a-z, ]+?)(?: \(\w+\))? \| `(\w+)`", table))
    assert mapped.keys() == set(STATE_NAMES.values())
    assert [mapped[STATE_NAMES[state]] for state in JobState] == list(JobState)


@pytest.mark.parametrize(
    ("state", "resolution", "name"),
    [
        ("failed", "skipped", "failed, skipped"),
        ("unscheduled", "replaced", "cancelled, replaced"),
        ("stopped", "expired", "expired"),
        ("failed", "expired", "failed, past retention"),
        ("of_a_later_version", None, "of_a_later_version"),
    ],
)
def test_a_name_includes_the_resolution(state, resolution, name):
    assert state_name(state, resolution) == name


def test_a_terminal_gets_the_names_and_programs_those_of_sql(run, at_terminal, client):
    job_id = client.enqueue_job("orders", singleton_key="a")
    client.enqueue_job("orders", singleton_key="a")
    client.claim_job_batch("w", ["orders"])
    for command in (
        ["job", "list"],
        ["job", "show", job_id],
        ["key", "show", "orders", "a"],
        ["key", "busiest", "orders"],
        ["blocked", "--busy"],
        ["stats", "--keys"],
    ):
        assert {"running", "active"} & {*at_terminal(*command).split()} == {"running"}, command
        assert {"running", "active"} & {*run.out(*command).split()} == {"active"}, command
        assert '"active"' in run.out(*command, "--json"), command


@pytest.mark.parametrize("command", [["top", "--once"], ["blocked"]])
def test_a_piped_blocked_key_has_the_state_of_sql(run, at_terminal, client, monkeypatch, command):
    monkeypatch.setenv("COLUMNS", "200")
    client.enqueue_job("orders", singleton_key="a", max_attempts=2, retry_delay=timedelta(hours=1))
    [job] = client.claim_job_batch("w", ["orders"])
    client.fail_job(job.id, "refused", job.lease_token)
    for show, name in (run.out, "retry"), (at_terminal, "retrying"):
        [row] = [line for line in show(*command).splitlines() if "refused" in line]
        assert {"retry", "retrying"} & {*row.split()} == {name}


def test_a_pipe_gets_the_resolution_apart_from_the_state(run, at_terminal, client):
    parent = client.enqueue_job("orders", singleton_key="a")
    child = client.enqueue_job("mail", after=[parent])
    client.delete_job("orders", parent)
    for command in ["job", "show", parent], ["key", "show", "orders", "a"]:
        assert {"resolution", "unscheduled", "deleted"} <= {*run.out(*command).split()}
        assert "cancelled, deleted" in at_terminal(*command)
        assert "resolution" not in at_terminal(*command)
    assert f"job {parent} (orders, deleted)" in run.out("job", "show", child)
    assert f"job {parent} (orders, cancelled, deleted)" in at_terminal("job", "show", child)


def test_a_filter_takes_the_name_that_a_table_prints(run, client):
    running, cancelled = client.enqueue_batch("mail", range(2))
    client.claim_job_batch("w", ["mail"], batch_size=1)
    client.cancel_jobs(job_ids=[cancelled])
    for name, found in ("running", [running]), ("cancelled", [cancelled]), ("retrying", []):
        assert [job["id"] for job in run.json("job", "list", "--state", name)["jobs"]] == found


def test_stats_names_its_counts_like_top(run, at_terminal, client):
    client.enqueue_batch("mail", range(3))
    client.claim_job_batch("w", ["mail"], batch_size=1)
    head, row = (line.split() for line in at_terminal("stats", "mail").splitlines())
    assert head[1:7] == ["ready", "scheduled", "waiting", "running", "retrying", "failed"]
    assert row[1:7] == ["2", "0", "0", "1", "0", "0"]
    piped = run.out("stats", "mail").split()
    assert piped[1:7] == ["pending", "scheduled", "waiting", "processing", "retrying", "dlq"]
    [counts] = run.json("stats", "mail")
    assert (counts["pending"], counts["processing"], counts["dlq"]) == (2, 1, 0)


def test_headlines_name_each_state_as_the_tables_do(conn):
    named = conn.execute(
        "select s::text, pgbaton._state_name(s) from unnest(enum_range(null::pgbaton.job_state)) s"
    ).fetchall()
    assert dict(named) == {state: STATE_NAMES[state].partition(",")[0] for state in JobState}


def test_job_why_has_the_names(run, client):
    parent = client.enqueue_job("mail")
    child = client.enqueue_job("mail", after=[parent])
    client.claim_job_batch("w", ["mail"])
    assert f"waits for job {parent}, which is running." in run.out("job", "why", child)
    client.cancel_jobs(job_ids=[child])
    assert f"Job {child} has finished: cancelled" in run.out("job", "why", child)
