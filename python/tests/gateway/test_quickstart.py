"""docs/quickstart.md, followed with the package from a wheel."""

import re
import shlex
import subprocess
import sys
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

import pytest
from browser import opened
from playwright.sync_api import expect
from serving import serving
from wheel_site import use_wheel

from pgbaton import Client, _assemble

ROOT = _assemble.source_root()
PAGE = (ROOT / "docs" / "quickstart.md").read_text("utf-8")
EVENTS = ["created", "paid", "packed", "shipped"]
PROGRAMS = {
    "python": [sys.executable],
    "pgbaton": [sys.executable, "-m", "pgbaton.cli"],
    "grep": ["grep"],
}


def blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)


class Receiver(SimpleHTTPRequestHandler):
    """That of `python -m http.server`, with its log in the file that the page names."""

    def do_GET(self):
        query = dict(parse_qsl(urlsplit(self.path).query))
        self.server.events.setdefault(int(query["order"]), []).append(query["event"])
        if self.server.is_busy:
            self.send_error(429)
        else:
            super().do_GET()

    def log_message(self, text, *values):
        with self.server.log.open("a") as log:
            log.write(text % values + "\n")


class Server(ThreadingHTTPServer):
    request_queue_size = 64


@pytest.fixture
def receiver(tmp_path, monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with Server(("127.0.0.1", 0), Receiver) as server:
        server.events, server.is_busy, server.log = {}, False, tmp_path / "receiver.log"
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.fixture
def installed(tmp_path, monkeypatch):
    use_wheel(tmp_path, monkeypatch)


def run(line):
    program, *arguments = shlex.split(line)
    command = [*PROGRAMS[program], *arguments]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


@pytest.mark.slow
@pytest.mark.usefixtures("installed")
def test_events_are_in_order_at_the_receiver_in_key_show_and_on_the_key_page(
    empty_dsn, receiver, browser, tmp_path, monkeypatch
):
    monkeypatch.setenv("PGBATON_DSN", empty_dsn)
    for name, code in zip(re.findall(r"Save this as `(.*?)`", PAGE), blocks("python"), strict=True):
        (tmp_path / name).write_text(code.replace(":9000", f":{receiver.server_port}"))
    lines = "".join(blocks("sh")).splitlines()
    *_, logged = [run(line) for line in lines if not line.startswith("pip install")]
    key_show = run(re.search(r"`(pgbaton key show .*?)`", PAGE)[1])

    assert [logged] == blocks("text")
    assert receiver.events == dict.fromkeys(range(1, 21), EVENTS)
    ids = [int(job_id) for job_id in re.findall(r"^ *(\d+) +completed", key_show, re.MULTILINE)]
    assert ids != sorted(ids)
    with Client(empty_dsn) as client:
        assert [client.get_job(job_id).payload["event"] for job_id in ids] == EVENTS
    with serving(empty_dsn) as served:
        for page in opened(browser, served):
            page.goto(f"{served.url}/#key/orders/order-7")
            expect(page.locator("#key .entry code")).to_contain_text(EVENTS)
            expect(page.locator("#key .entry > a")).to_have_text([str(job_id) for job_id in ids])
            page.screenshot(path=tmp_path / "key.png")


@pytest.mark.slow
def test_an_error_is_retried_while_the_later_events_of_its_order_wait(
    dsn, receiver, tmp_path, monkeypatch
):
    monkeypatch.setenv("PGBATON_DSN", dsn)
    monkeypatch.chdir(tmp_path)
    receiver.is_busy = True
    shop, _ = blocks("python")
    (tmp_path / "shop.py").write_text(shop.replace(":9000", f":{receiver.server_port}"))
    with Client(dsn) as client:
        client.create_fifo_queue("orders", backoff_schedule=["1 hour"])
        ids = [
            client.enqueue_job(
                "orders", {"order": 1, "event": event}, job_type="notify", singleton_key="order-1"
            )
            for event in EVENTS[:2]
        ]
        run("pgbaton worker run shop:worker --burst")
        assert [client.get_job(job_id).state for job_id in ids] == ["retry", "waiting"]
    assert receiver.events == {1: EVENTS[:1]}
