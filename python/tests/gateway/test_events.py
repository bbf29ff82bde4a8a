"""Every way in which an event stream ends closes its generator, under any server."""

import asyncio
import signal
import socket
import subprocess
import sys

import httpx
import pytest
from serving import Served, messages

from pgbaton import JobState
from pgbaton.http import _events

APP = """
from fastapi import FastAPI
from pgbaton.http import Settings, gateway

inner = gateway(Settings({dsn!r}))
app = FastAPI(lifespan=lambda _: inner.router.lifespan_context(inner))
app.mount("", inner)
"""


@pytest.mark.parametrize("cause", ["disconnect", "timeout", "shutdown", "error"])
def test_a_stream_that_is_stuck_in_a_write_ends(cause, monkeypatch):
    monkeypatch.setattr(_events, "SEND_TIMEOUT", 0 if cause == "timeout" else None)
    monkeypatch.setattr(_events, "SHUTDOWN_GRACE", 0)
    gone, stopping, closed = asyncio.Event(), asyncio.Event(), asyncio.Event()

    async def events():
        try:
            yield b"data: 1\n\n"
        finally:
            closed.set()

    async def receive():
        await gone.wait()
        return {"type": "http.disconnect"}

    async def send(message):
        if message["type"] == "http.response.body":
            if cause == "error":
                raise LookupError
            if trigger := {"disconnect": gone, "shutdown": stopping}.get(cause):
                trigger.set()
            await asyncio.Future()

    async def respond():
        response = _events.Events(events(), stopping)
        [outcome] = await asyncio.gather(response({}, receive, send), return_exceptions=True)
        assert isinstance(outcome, LookupError) if cause == "error" else outcome is None
        assert closed.is_set()
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(respond())


@pytest.mark.slow
@pytest.mark.parametrize("stop", [signal.SIGTERM, signal.SIGINT])
def test_streams_work_and_end_in_a_fastapi_application(stop, client, gateway_dsn, queue, tmp_path):
    (tmp_path / "shop.py").write_text(APP.format(dsn=gateway_dsn))
    job_id = client.enqueue_job(queue, 1)
    with socket.create_server(("127.0.0.1", 0)) as port, httpx.Client(timeout=60) as http:
        command = [sys.executable, "-m", "uvicorn", "shop:app", "--fd", str(port.fileno())]
        with subprocess.Popen(command, cwd=tmp_path, pass_fds=[port.fileno()]) as process:
            try:
                served = Served(f"http://127.0.0.1:{port.getsockname()[1]}", process, http)
                with served.listen(f"/{queue}/api/queue/listen") as stream:
                    assert next(messages(stream))["id"] == str(job_id)
                    process.send_signal(stop)
                    assert list(messages(stream)) == []
                process.wait(60)
            finally:
                process.kill()
    assert client.get_job(job_id).state == JobState.ACTIVE
