"""GET /metrics: those of pgbaton.metrics, and the streams of the process."""

from __future__ import annotations

import pytest
from prometheus_client.parser import text_string_to_metric_families
from serving import Served

from pgbaton import Client

pytestmark = pytest.mark.slow


def samples(served: Served) -> dict[tuple[str, frozenset[tuple[str, str]]], float]:
    answer = served.ask("GET", "/metrics")
    assert answer.status_code == 200
    assert answer.headers["content-type"].startswith("text/plain")
    return {
        (sample.name, frozenset(sample.labels.items())): sample.value
        for family in text_string_to_metric_families(answer.text)
        for sample in family.samples
    }


def test_metrics_cover_queues_and_streams(gateway: Served, client: Client, queue: str) -> None:
    client.enqueue_batch(queue, range(3))
    with gateway.listen(f"/{queue}/api/queue/listen?capacity=2") as stream:
        assert [next(stream).name for _ in range(2)] == ["message"] * 2
        found = samples(gateway)
        assert found["pgbaton_up", frozenset()] == 1
        pending = frozenset({("queue", queue), ("state", "pending")})
        assert found["pgbaton_jobs", pending] == 1
        of_queue = frozenset({("queue", queue)})
        assert found["pgbaton_http_streams", of_queue] == 1
        assert found["pgbaton_http_held_messages", of_queue] == 2


def test_scrapes_share_the_figures_by_type(gateway: Served, client: Client, queue: str) -> None:
    def backlog() -> float:
        found = samples(gateway)
        return sum(found[key] for key in found if key[0] == "pgbaton_job_type_backlog")

    client.enqueue_job(queue)
    first = backlog()
    client.enqueue_job(queue)
    assert backlog() == first > 0


def test_metrics_use_the_callers_privileges(guarded: Served) -> None:
    assert samples(guarded.of("shop"))["pgbaton_up", frozenset()] == 1
    assert guarded.of("till").status("GET", "/metrics") == 403
