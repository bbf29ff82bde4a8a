"""A payload that is certain to be too large is refused without asking the server."""

import json

import pytest
from typer.testing import CliRunner

from pgbaton import Client, PayloadTooLarge
from pgbaton._client import payload_size
from pgbaton.cli import app

NUMBERS = [1] * 400
CALLS = {
    "enqueue_job": lambda client: client.enqueue_job("q", NUMBERS),
    "enqueue_jobs": lambda client: client.enqueue_jobs("q", [{}, {"payload": NUMBERS}]),
    "enqueue_batch": lambda client: client.enqueue_batch("q", [1, "😀" * 260]),
    "publish": lambda client: client.publish("news", NUMBERS),
}


@pytest.fixture(autouse=True)
def small_limit(monkeypatch):
    monkeypatch.setattr(payload_size, "MAX_BYTES", 1000)


@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
def test_a_client_sends_nothing(call):
    with pytest.raises(PayloadTooLarge, match=r"of \d+ bytes is above 16 MB") as caught:
        call(Client("host=/nowhere"))
    assert (caught.value.diag.sqlstate, caught.value.hint) == ("PB011", payload_size.HINT)


@pytest.mark.parametrize(
    "text", [json.dumps([1] * 300, indent=8), json.dumps("é" * 400), '"' + "\\/" * 900 + '"']
)
def test_indentation_and_escapes_do_not_count(text):
    assert len(text) > 1000
    assert payload_size.fitting(text) is text


def test_the_command_names_the_line(dsn):
    with Client(dsn) as client:
        client.create_queue("q")
        command = ["enqueue", "q", "--dsn", dsn, "--lines", "-"]
        done = CliRunner().invoke(app, command, input=f"1\n{NUMBERS}\n")
        assert client.queue_stats("q")[0].total == 0
    assert done.exit_code == 1
    assert "line 2: payload of 1200 bytes is above 16 MB (PB011)" in done.stderr
