"""A new column of live jobs, or a new policy, is not forgotten where it has to be named."""

from __future__ import annotations

import re

import pytest

from pgbaton import _assemble

ROOT = _assemble.source_root()
SCHEMA = (ROOT / "sql" / "schema" / "22_spans.sql").read_text("utf-8")
INSERT = re.compile(r"insert into (pgbaton\.(?:ready_|leased_)?span)(?: as \w+)? \(([\w\s,]+)\)")

LEASE = {"lease_token", "lease_until", "worker_id"}
RAN = {"attempt", "changed_at", "claimed_at", "extra_attempts", "started_at"}
KEY = {"held_key", "key_position", "policy", "slot"}
# Who writes a new row of live jobs, and the columns that its jobs never have. A new column is
# either written there or added to the line, after a thought.
NEVER = {
    "_add_job": LEASE | RAN | KEY,
    "_add_job, in a FIFO queue": LEASE | RAN | {"policy"},
    "_insert_job_span": LEASE | RAN,
    "_fail": LEASE - {"worker_id"} | {"held_key", "run_at", "slot"},
    "_lease_spans, of jobs enqueued one by one": KEY | RAN - {"attempt", "claimed_at"}
    | {"run_at", "singleton_key"},
    "_insert_keyed_spans": LEASE | RAN,
    "_insert_plain_spans": LEASE | RAN | KEY,
    "_separate_jobs": LEASE | RAN | KEY,
    "_make_due": KEY | {"lease_until"},
    "_split_rest": LEASE - {"lease_token"} | RAN | {"held_key", "slot"},
}  # fmt: skip


def columns_of_span() -> set[str]:
    [body] = re.findall(r"create table pgbaton\.span \((.*?)^\)", SCHEMA, re.MULTILINE | re.DOTALL)
    return set(re.findall(r"^    (\w+) ", body, re.MULTILINE))


def left_out() -> dict[str, set[frozenset[str]]]:
    found: dict[str, set[frozenset[str]]] = {}
    for file in _assemble.function_files(ROOT):
        for _, names in INSERT.findall(file.read_text("utf-8")):
            missing = columns_of_span() - set(re.findall(r"\w+", names))
            found.setdefault(file.stem, set()).add(frozenset(missing))
    return found


def test_writers_of_live_jobs_name_every_column_or_give_a_reason() -> None:
    wanted: dict[str, set[frozenset[str]]] = {}
    for name, columns in NEVER.items():
        wanted.setdefault(name.split(",")[0], set()).add(frozenset(columns))
    assert left_out() == wanted


@pytest.mark.slow
def test_copies_of_a_span_name_every_column() -> None:
    fields = columns_of_span() - {"position"} | {"lane_position"}
    partial = {
        file.stem
        for file in _assemble.function_files(ROOT)
        for call in file.read_text("utf-8").split("pgbaton._make_span(")[1:]
        if fields - set(re.findall(r"(\w+) =>", call.partition(";")[0]))
    }
    assert partial == {
        "_make_span",
        "_requeue_spans",
        "_complete_fifo",
        "_complete_late",
    }


def test_every_policy_has_a_scenario() -> None:
    types = (ROOT / "sql" / "schema" / "10_types.sql").read_text("utf-8")
    [body] = re.findall(r"create type pgbaton\.queue_policy as enum \((.*?)\)", types, re.DOTALL)
    policies = set(re.findall(r"'(\w+)'", body)) - {"standard", "fifo"}
    files = {path.stem for path in (ROOT / "pgtap" / "scenarios").glob("policy_*.pg")}
    assert files == {f"policy_{name}" for name in policies}
