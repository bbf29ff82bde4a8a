"""The examples of the client's guides run, one after the other, and do what the pages say."""

from __future__ import annotations

import asyncio
import re
from typing import Any

import pytest

from pgbaton import ClaimedJob, Client, JobState, _assemble

pytestmark = pytest.mark.slow

DOCS = _assemble.source_root() / "docs"


@pytest.fixture(autouse=True)
def environment(dsn: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PGBATON_DSN", dsn)


def examples(page: str) -> list[str]:
    return re.findall(r"```python\n(.*?)```", (DOCS / page).read_text("utf-8"), re.DOTALL)


def test_the_stream_is_drained(dsn: str) -> None:
    names: dict[str, Any] = {}
    _, stream = examples("protocol.md")
    exec(stream, names)  # noqa: S102
    with Client(dsn) as client:
        client.create_queue("mail")
        ids = client.enqueue_batch("mail", range(12), tags=["import"])
        asyncio.run(names["work_off"](12))
        assert [client.get_job(job_id).result for job_id in ids] == [{"rows": n} for n in range(12)]


def test_the_examples_run(dsn: str, capsys: pytest.CaptureFixture[str]) -> None:
    names: dict[str, Any] = {}
    *before, last = examples("python.md")
    for example in before + examples("protocol.md"):
        exec(example, names)  # noqa: S102
    said = capsys.readouterr().out
    assert "Pass the entity whose jobs must stay in order" in said
    assert "1 cancelled" in said

    with Client(dsn) as client:
        seen = work_until_only_failed_are_left(client, names["work"])
        assert seen == [
            ("order 17", "reserve"),
            ("order 18", "ship"),
            ("order 19", "reserve"),
            ("order 16", "ship"),
            ("order 17", "charge"),
        ]
        [blocked] = client.blocked_keys("orders")
        exec(last, names)  # noqa: S102
        said = capsys.readouterr().out
        assert "order 17 ValueError('no funds') 1 jobs wait" in said
        assert f"pgbaton.retry_job(queue => 'orders', job_id => {blocked.job_id})" in said
        assert client.get_job(blocked.job_id).state is JobState.RETRY


def work_until_only_failed_are_left(client: Client, work: Any) -> list[tuple[str | None, str]]:
    seen: list[tuple[str | None, str]] = []

    def handle(job: ClaimedJob) -> dict[str, bool]:
        seen.append((job.singleton_key, job.payload["step"]))
        if job.payload["step"] == "charge":
            raise ValueError("no funds")
        return {"fine": True}

    work(client, "worker", handle, lambda: client.queue_stats("orders")[0].pending == 0)
    return seen
