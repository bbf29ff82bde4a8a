"""`enqueue --file` leaves a line out only if it repeats the same work, or when asked to."""

from __future__ import annotations

import pytest
from commands import Command

from pgbaton import Client

FILE = ("enqueue", "reports", "--file", "-", "--jobs")


def lines(keys: list[object], more: str = "") -> str:
    return "".join(f'{{"singleton_key": "{key}"{more}}}\n' for key in keys)


@pytest.fixture(autouse=True)
def reports(client: Client) -> None:
    client.create_queue("reports", policy="exclusive")


def pending(client: Client) -> int:
    return sum(each.pending for each in client.live_stats("reports"))


@pytest.mark.parametrize(("before", "after"), [(1, 1), (1, 1200), (1200, 0)])
def test_a_rejected_line_fails_the_file(run: Command, client: Client, before: int, after: int):
    done = run(*FILE, input=lines([*range(before), 0, *range(before, before + after)]))
    assert (done.exit_code, done.stdout, pending(client)) == (1, "", 0)
    assert f"line {before + 1:,}: " in done.stderr
    assert "exclusive" in done.stderr
    assert "--skip-duplicates" in done.stderr


def test_a_replacement_that_is_rejected_fails_the_file(run: Command, client: Client):
    client.enqueue_job("reports", singleton_key="a")
    client.claim_job_batch("w", ["reports"])
    done = run(*FILE, "--replace-duplicates", input=lines(["b", "a"]))
    assert (done.exit_code, pending(client)) == (1, 0)


@pytest.mark.parametrize(
    ("options", "more"), [(["--skip-duplicates"], ""), ([], ', "on_duplicate": "skip"')]
)
def test_rejected_lines_are_skipped_on_request(
    run: Command, client: Client, options: list[str], more: str
):
    done = run(*FILE, *options, input=lines(["a", "a", "b"], more))
    assert (done.exit_code, pending(client)) == (0, 2)
    assert [bool(line) for line in done.stdout.splitlines()] == [True, False, True]


def test_a_repeated_id_is_skipped_unless_it_is_of_another_type(run: Command, client: Client):
    done = run(*FILE, input=lines(["a", "a"], ', "dedup_id": "d"'))
    first, second = done.stdout.split()
    assert (done.exit_code, first) == (0, second)

    other = lines(["b"]) + lines(["c"], ', "dedup_id": "d", "job_type": "other"')
    done = run(*FILE, "--skip-duplicates", input=other)
    assert (done.exit_code, pending(client)) == (1, 1)
    assert "line 2: " in done.stderr

    client.cancel_jobs(job_ids=[int(first)])
    assert (run(*FILE, input=other).exit_code, pending(client)) == (0, 2)
