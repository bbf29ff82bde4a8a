"""The id of a message names one delivery, at every gateway."""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from typing import Any

import psycopg
import pytest
from internals import expire_lease
from serving import Served, messages

from pgbaton import Client


@pytest.fixture
def fifo(client: Client) -> Iterator[str]:
    """A queue with two messages of one key."""
    name = f"fifo{uuid.uuid4().hex[:8]}"
    client.create_fifo_queue(name, retry_delay="0", max_attempts=2)
    client.enqueue_batch(name, ["pay", "ship"], singleton_keys=["order"] * 2)
    yield name
    client.drop_queue(name, force=True)


def poll(gateway: Served, queue: str) -> Any:
    return gateway.get(f"/{queue}/api/queue/poll")["message"]


def send(gateway: Served, queue: str, route: str, message: dict[str, Any]) -> int:
    path = f"/{queue}/api/queue/{route}"
    return gateway.ask("POST", path, json={"id": message["id"]}).status_code


def expire(dsn: str, message: dict[str, Any]) -> None:
    with psycopg.connect(dsn, autocommit=True) as conn:
        expire_lease(conn, int(message["id"].partition("-")[0]))


@pytest.mark.parametrize("route", ["ack", "nack"])
def test_a_late_report_does_not_end_the_next_delivery(
    gateway: Served, guarded: Served, fifo: str, gateway_dsn: str, route: str
) -> None:
    other = guarded.of("shop")
    old = poll(gateway, fifo)
    expire(gateway_dsn, old)
    new = poll(gateway, fifo)
    assert new["id"].startswith(f"{old['id']}-")
    assert [send(one, fifo, route, old) for one in (gateway, other)] == [409, 409]
    assert poll(gateway, fifo) is None
    assert send(other, fifo, "ack", new) == 200
    assert send(gateway, fifo, "ack", new) == 409
    assert poll(gateway, fifo)["value"] == "ship"


def test_a_first_delivery_is_acknowledged_at_any_gateway_even_after_its_lease(
    gateway: Served, guarded: Served, client: Client, fifo: str, gateway_dsn: str
) -> None:
    first = poll(gateway, fifo)
    expire(gateway_dsn, first)
    client.recover_stale_jobs()
    assert send(guarded.of("shop"), fifo, "ack", first) == 200
    assert poll(gateway, fifo)["value"] == "ship"


def test_a_released_message_has_a_new_id_for_the_same_attempt(
    gateway: Served, client: Client, fifo: str
) -> None:
    old = poll(gateway, fifo)
    [first] = client.first_deliveries(fifo, [int(old["id"])])
    assert first.lease_token is not None
    client.release_jobs([first.job_id], first.lease_token)
    with gateway.listen(f"/{fifo}/api/queue/listen?capacity=1") as stream:
        new = next(event for event in stream if event.name == "message")
        assert (new.id, new.data["attempts"]) == (new.data["id"], 1)
        assert send(gateway, fifo, "ack", old) == 409
        assert send(gateway, fifo, "ack", new.data) == 200
        assert next(messages(stream))["value"] == "ship"


def test_the_id_of_a_repeated_delivery_names_its_job_in_other_routes(
    gateway: Served, fifo: str
) -> None:
    path = f"/{fifo}/api/queue"
    first = poll(gateway, fifo)
    assert send(gateway, fifo, "nack", first) == 200
    second = poll(gateway, fifo)
    options = {"singletonKey": "other", "after": [second["id"]]}
    gateway.post(f"{path}/enqueue", {"value": "child", "options": options})
    assert poll(gateway, fifo) is None
    assert send(gateway, fifo, "nack", second) == 200
    for route in ("dlq/", "outcomes?id="):
        assert gateway.get(f"{path}/{route}{second['id']}") == gateway.get(
            f"{path}/{route}{first['id']}"
        )
    assert gateway.post(f"{path}/dlq/{second['id']}/requeue")["newId"]


@pytest.mark.parametrize("route", ["ack", "nack"])
def test_an_id_means_a_message_of_the_queue_in_the_path(
    gateway: Served, fifo: str, queue: str, route: str
) -> None:
    for ending in ("nack", "ack"):
        message = poll(gateway, fifo)
        assert [send(gateway, other, route, message) for other in (queue, "none")] == [404, 404]
        assert send(gateway, fifo, ending, message) == 200


@pytest.mark.parametrize("suffix", ["-", "-x", "-1-1", ".1", f"-{2**63}"])
def test_a_malformed_id_names_no_message(gateway: Served, fifo: str, suffix: str) -> None:
    assert send(gateway, fifo, "ack", {"id": poll(gateway, fifo)["id"] + suffix}) == 404


def test_a_poller_has_a_worker_id_for_each_queue(
    gateway: Served, client: Client, fifo: str, queue: str
) -> None:
    client.enqueue_job(queue)
    jobs = [client.get_job(int(poll(gateway, name)["id"])) for name in (fifo, queue)]
    assert jobs[0].worker_id != jobs[1].worker_id
