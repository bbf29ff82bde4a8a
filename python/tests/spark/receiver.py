"""A service with logins, for the handlers of `process`. Tests judge by its log."""

import json
import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import ProxyHandler, build_opener


@dataclass
class Request:
    action: str
    body: dict
    status: int


class Receiver(ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.log = []
        self.statuses = {}  # by action, in place of 200
        self.hold_at = None  # from this number of accepted events on, calls wait for the gate
        self.is_holding, self.gate = threading.Event(), threading.Event()
        self._lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def answer(self, action, body):
        if action == "event" and len(self.bodies("event")) >= self.hold_at:
            self.is_holding.set()
            self.gate.wait()
        with self._lock:
            status = self.statuses.get(action, 200)
            self.log.append(Request(action, body, status))
        return status

    def bodies(self, action, status=200):
        return [each.body for each in self.log if (each.action, each.status) == (action, status)]

    def client(self):
        """A function that the executors can load; it raises HTTPError unless the status is 200."""
        url = f"http://127.0.0.1:{self.server_port}"

        def post(action, **body):
            opener = build_opener(ProxyHandler({}))
            opener.open(f"{url}/{action}", json.dumps(body).encode()).close()

        return post

    def handle_error(self, request, client_address):
        """Callers get killed."""


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(self.server.answer(self.path[1:], body))
        self.end_headers()

    def log_message(self, *_):
        pass
