"""The client passes on why the server advises a wait."""

import psycopg
import pytest

from pgbaton import Client
from pgbaton._client.calls import JsonbLoader, JsonTextLoader

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("loader", [JsonbLoader, JsonTextLoader])
def test_an_empty_queue_is_idle_and_a_locked_job_is_busy(
    dsn: str, client: Client, loader: type[JsonbLoader]
) -> None:
    def reason_for(caller: Client, worker_id: str) -> str | None:
        return caller.report_and_claim([], worker_id, [("mail", None)], batch_size=1).wait_reason

    client._jsonb_loader = loader
    assert reason_for(client, "first") == "idle"
    client.enqueue_job("mail")
    with psycopg.connect(dsn) as uncommitted:
        assert reason_for(Client(connection=uncommitted), "second") is None
        assert reason_for(client, "first") == "busy"
