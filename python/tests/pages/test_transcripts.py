"""Recorded psql sessions print the same again. That of an incident: test_troubleshooting.py."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from psql_pages import assert_prints_what_it_shows, comparable, steps

pytestmark = pytest.mark.slow

TRANSCRIPTS = Path(__file__).with_name("transcripts")


@pytest.mark.parametrize(
    "name", ["tour", "backoff_schedule", "key_batch", "limits", "stately_queue", "workflows"]
)
def test_psql_prints_what_was_recorded(dsn: str, name: str) -> None:
    assert_prints_what_it_shows(TRANSCRIPTS / f"{name}.md", dsn)


def test_the_tour_calls_every_part_of_the_contract() -> None:
    text = "\n".join(step.statements for step in steps(TRANSCRIPTS / "tour.md"))
    called = set(re.findall(r"pgbaton\.(\w+)\(", text))
    assert {
        "create_queue", "create_fifo_queue", "update_queue", "drop_queue", "set_fifo_mode",
        "enqueue_job", "enqueue_batch", "enqueue_jobs", "claim_job_batch", "complete_job",
        "fail_job", "release_jobs", "blocked_keys", "retry_job", "skip_job", "report_progress",
        "cancel_jobs", "acknowledge_cancellation", "delete_jobs", "list_dead_jobs",
        "requeue_dead_job", "purge_dead_jobs", "kv_list", "subscribe", "publish", "list_keys",
        "create_schedule", "grant_queue", "why_not_running", "health", "run_maintenance",
        "queue_stats", "wait_for_jobs", "mark_worker_unresponsive",
    } <= called  # fmt: skip


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("at 2030-01-01 00:00:00.12+00.", "at 2031-12-31 23:59:59+02."),
        (" a  | b\n---+----\n 1  | 2", "a | b\n----+---\n1 | 2\n"),
    ],
)
def test_only_times_and_widths_are_not_compared(one: str, other: str) -> None:
    assert comparable(one) == comparable(other)
    assert comparable(one) != comparable(one + " more")
